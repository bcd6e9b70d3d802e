package dev.holdfast.lock.postgresql;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.zaxxer.hikari.HikariDataSource;
import dev.holdfast.lock.Credentials;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRefusedException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.Safety;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.Inspection;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.support.CredentialsCache;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.Statement;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.postgresql.ds.PGSimpleDataSource;

/** Tests search paths, encodings, driver parameters, assumptions and rotating passwords. */
class PostgresConfigurationIT extends SchemaPerTest {
    private static final LockRequest NOW = LOCK.waitUpTo(Duration.ZERO);

    /** Returns a search path with a new, empty schema ahead of the test's schema. */
    private String longerPath() throws Exception {
        server.run("CREATE SCHEMA shop_" + schema);
        closeLater(() -> server.run("DROP SCHEMA shop_" + schema + " CASCADE"));
        return "shop_" + schema + "," + schema;
    }

    private LockClient onDataSource(String path) {
        PGSimpleDataSource source = server.dataSource();
        source.setCurrentSchema(path);
        return closeLater(LockClient.open(
                PostgresLockProvider.on(source),
                LockOptions.builder("postgresql").build()));
    }

    @Test
    void everyRouteFindsTheSameTableOnASearchPath() throws Exception {
        String path = longerPath();
        client().acquire(LOCK);
        server.run("ALTER DATABASE postgres SET search_path = shop_" + schema);
        assertThat(onDataSource(path).tryAcquire(NOW)).isEmpty();
        assertThat(client(server.options().option("currentSchema", path)).tryAcquire(NOW))
                .isEmpty();
        assertThat(client(server.options().option("options", "-c search_path=" + path))
                        .tryAcquire(NOW))
                .isEmpty();
    }

    @Test
    void searchPathThatReachesTwoTablesIsRefused() throws Exception {
        String path = longerPath();
        client();
        SkippingTime time = new SkippingTime();
        LockBackend running = new PostgresLockProvider()
                .open(
                        PostgresUrls.normalize(
                                server.options().option("currentSchema", path).build()),
                        time);
        closeLater(running::close);
        client(server.options().option("schema", "shop_" + schema));

        assertThatThrownBy(() -> onDataSource(path))
                .isInstanceOf(LockConfigurationException.class)
                .hasMessageContaining("several lock tables");
        assertThatThrownBy(() -> client(server.options().option("currentSchema", path)))
                .hasMessageContaining("several lock tables");
        time.skip(Duration.ofSeconds(10));
        Wait.until("the running client refuses too", () -> {
            try {
                running.acquire(TestAttempt.of("x"), time.inMillis(300));
                return false;
            } catch (BackendException e) {
                return String.valueOf(e.getMessage()).contains("several lock tables");
            }
        });
    }

    /** Java encodes the yen sign as a backslash in EUC_JP and SJIS, and as a question mark in WIN1251. */
    @ParameterizedTest
    @ValueSource(
            strings = {
                "client_encoding = EUC_JP",
                "client_encoding = SJIS",
                "client_encoding = WIN1251",
                "standard_conforming_strings = off",
                "backslash_quote = off",
                "array_nulls = off"
            })
    void textStaysTextUnderTheSettingsOfAnApplicationsPool(String setting) throws Exception {
        PGSimpleDataSource source = server.dataSource();
        source.setAllowEncodingChanges(true);
        HikariDataSource pool = closeLater(new HikariDataSource());
        pool.setDataSource(source);
        pool.setMaximumPoolSize(1);
        pool.setConnectionInitSql("SET " + setting);
        LockBackend backend = PostgresLockProvider.on(pool)
                .open(LockOptions.builder("postgresql").build(), Wait.TIME);
        closeLater(backend::close);

        LockBackend other = backend();
        for (String text : List.of("' \\' \" ?, {$1} \\", "\u00a5' \uD83D\uDD12")) {
            grant(other, new TestAttempt(text, text, Duration.ofMinutes(1)));
            assertThat(backend.acquire(TestAttempt.of(text), soon())).isInstanceOf(AcquireResult.Busy.class);
            assertThat(server.query("SELECT waiters FROM holdfast_locks")).containsExactly("{}");
            assertThat(server.query("SELECT owner FROM holdfast_locks")).containsExactly(text);
            assertThat(((Inspection) backend).revoke(text, text, soon())).isTrue();
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"LATIN1", "SQL_ASCII"})
    void schemaNameStaysTextInADatabaseWithAnotherEncoding(String encoding) throws Exception {
        String database = "encoded_" + schema;
        String name = "\u00e9' \\ \" ?";
        server.run("CREATE DATABASE " + database + " TEMPLATE template0 LOCALE 'C' ENCODING " + encoding);
        PGSimpleDataSource source = TestServer.dataSource(server.node().address(), database);
        String quoted = '"' + name.replace("\"", "\"\"") + '"';
        try (Connection connection = source.getConnection();
                Statement statement = connection.createStatement()) {
            statement.execute("CREATE SCHEMA " + quoted);
        }
        Lease lease =
                client(server.options().path(database).option("schema", name)).acquire(LockRequest.of("\uD83D\uDD12"));
        assertThat(TestServer.query(source, "SELECT owner FROM " + quoted + ".holdfast_locks"))
                .containsExactly(lease.id());
    }

    /** A pooler or a routing data source can change the database while the server process stays the same. */
    @Test
    void anotherDatabaseOfTheSameServerGrantsNothingAndEndsNoLease() throws Exception {
        String database = "other_" + schema;
        server.run("CREATE DATABASE " + database);
        client(server.options().path(database));
        PGSimpleDataSource source = server.dataSource();
        LockBackend backend = PostgresLockProvider.on(source)
                .open(LockOptions.builder("postgresql").build(), Wait.TIME);
        closeLater(backend::close);
        Hold held = grant(backend, TestAttempt.of("x"));
        PGSimpleDataSource other = TestServer.dataSource(server.node().address(), database);
        try (Connection connection = other.getConnection();
                Statement statement = connection.createStatement()) {
            statement.execute("ALTER SCHEMA public RENAME TO " + schema);
        }

        source.setDatabaseName(database);
        assertThat(Wait.untilFailureContains(
                        "another database", () -> backend.acquire(TestAttempt.of("x"), Wait.inMillis(1500))))
                .hasMessageContaining("another database");
        assertThatThrownBy(() -> held.check(Wait.inMillis(300))).isInstanceOf(BackendException.class);
        source.setDatabaseName("postgres");
        assertThat(held.check(soon())).isInstanceOf(HoldState.Held.class);
    }

    @Test
    void lazyClientChangesNothingBeforeItsFirstAcquire() throws Exception {
        String objects = "SELECT count(*) FROM pg_class WHERE relnamespace = '" + schema + "'::regnamespace";
        imitateAurora();
        LockClient early = client(server.options().option("create-table", "lazy"));
        assertThat(early.heldLocks().orElseThrow()).isEmpty();
        assertThat(early.inspect("x").orElseThrow().holder()).isEmpty();
        assertThat(server.number(objects)).isZero();

        Lease lease = client(server.options().option("create-table", "lazy")).acquire(LOCK);
        assertThat(early.heldLocks().orElseThrow()).hasSize(1);
        LockClient late = client(server.options().option("create-table", "lazy"));
        assertThat(late.revoke("x", lease.id())).isTrue();
        assertThat(server.number("SELECT last_value FROM holdfast_tokens")).isEqualTo(lease.token());
        assertThat(early.acquire(LOCK).token()).isGreaterThan(lease.token());
    }

    private void imitateAurora() throws Exception {
        server.run("CREATE FUNCTION aurora_version() RETURNS text LANGUAGE sql AS 'SELECT ''17'''");
    }

    @Test
    void tokensFollowTheClockWhateverIsAssumedUnlessTheyAreCounted() throws Exception {
        imitateAurora();
        assertThat(client(server.options().option("tokens", "counter"))
                        .guarantees()
                        .safety())
                .isEqualTo(Safety.EFFICIENCY);
        LockClient counting =
                client(server.options().option("assume", "no-failover").option("tokens", "counter"));
        assertThat(counting.call(LOCK, Lease::token)).isEqualTo(1);
        long clock = client(server.options().option("assume", "no-failover")).call(LOCK, Lease::token);
        assertThat(clock).isGreaterThan(1_000_000_000_000_000L);
        assertThat(counting.call(LOCK, Lease::token)).isEqualTo(clock + 1);
    }

    @Test
    void losslessFailoverNeedsASynchronousStandbyOrAurora() throws Exception {
        LockOptions.Builder options = server.options().option("assume", "lossless-failover");
        LockClient alone = client(options);
        assertThat(alone.guarantees().safety()).isEqualTo(Safety.EFFICIENCY);
        assertThatThrownBy(() -> alone.tryAcquire(NOW))
                .isInstanceOf(LockUnavailableException.class)
                .hasMessageContaining("synchronous_standby_names is empty");
        imitateAurora();
        LockClient onAurora = client(options.option("require", "correctness"));
        assertThat(onAurora.tryAcquire(NOW)).isPresent();
        assertThat(onAurora.assumptions()).anyMatch(each -> each.contains("global database"));
    }

    @Test
    void assumptionsAreListedTogether() {
        assertThat(client(server.options().option("assume", "no-failover,lossless-failover,durable-storage"))
                        .assumptions())
                .hasSize(3);
    }

    @ParameterizedTest
    @ValueSource(strings = {"no-failover", "lossless-failover", "durable-storage"})
    void assumptionIsListedEvenIfNothingDependsOnIt(String assumption) {
        assertThat(client(server.options().option("assume", assumption)).assumptions())
                .singleElement()
                .asString()
                .contains(assumption);
    }

    @Test
    void parametersThatRestrictTheConnectionAreHonoured() {
        LockOptions.Builder harmless = server.options()
                .option("gssEncMode", "disable")
                .option("logServerErrorDetail", "false")
                .option("sslnegotiation", "postgres");
        assertThat(client(harmless.option("require_auth", "scram-sha-256,md5"))
                        .guarantees()
                        .safety())
                .isEqualTo(Safety.CORRECTNESS);
        assertThatThrownBy(() -> client(server.options().option("require_auth", "gss")))
                .isInstanceOf(LockRefusedException.class);
        assertThatThrownBy(() -> client(server.options().option("gssEncMode", "require")))
                .hasMessageContaining("GSS");
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void leaseSurvivesAPasswordRotationWithResetConnections(boolean fromFile, @TempDir Path directory)
            throws Exception {
        server.run("CREATE ROLE " + schema + " LOGIN SUPERUSER PASSWORD 'first'");
        Path file = Files.writeString(directory.resolve("password"), "first\n");
        AtomicReference<String> password = new AtomicReference<>("first");
        LockOptions.Builder options = LockOptions.builder("postgresql")
                .hosts(List.of(server.node().address()))
                .path("postgres");
        LockClient client = client(
                fromFile
                        ? options.user(schema).option("password-file", file.toString())
                        : options.credentials(() -> new Credentials(schema, password.get())));
        Lease lease = client.acquire(LOCK.lease(Duration.ofSeconds(3)));

        server.run("ALTER ROLE " + schema + " PASSWORD 'second'");
        Files.writeString(file, "second\n");
        password.set("second");
        server.resetConnectionsOf(schema);
        assertThat(client.acquire(LockRequest.of("y")).isHeld()).isTrue();
        server.awaitRenewal("x");
        assertThat(lease.isHeld()).isTrue();

        server.run("ALTER ROLE " + schema + " PASSWORD 'unknown'");
        server.resetConnectionsOf(schema);
        assertThatThrownBy(() -> client.acquire(LockRequest.of("z").waitForever()))
                .isInstanceOf(LockRefusedException.class)
                .hasMessageNotContaining("second");
    }

    /** A secret store issues a new role and later drops the previous one, whose connections stay open. */
    @Test
    void leaseSurvivesTheDropOfThePreviousUser() throws Exception {
        client().close();
        String blue = schema + "_blue";
        String green = schema + "_green";
        for (String role : List.of(blue, green)) {
            server.run("CREATE ROLE " + role + " LOGIN PASSWORD 'x' IN ROLE pg_read_all_data, pg_write_all_data");
        }
        // The test takes the place of the client's periodic refresh.
        class Login implements CredentialsCache, Supplier<Credentials> {
            volatile String user = blue;

            @Override
            public Credentials current() {
                return new Credentials(user, "x");
            }

            @Override
            public Credentials get() {
                return current();
            }
        }
        Login login = new Login();
        LockBackend backend = backend(server.options().credentials(login));
        TestAttempt attempt = TestAttempt.of("x");
        Hold hold = grant(backend, attempt);

        login.user = green;
        server.run("DROP ROLE " + blue);

        assertThat(hold.renew(attempt.lease(), soon())).isInstanceOf(HoldState.Held.class);
        assertThat(grant(backend, TestAttempt.of("y")).release(soon())).isEqualTo(ReleaseOutcome.RELEASED);
        Wait.until(
                "the dropped role has no connection",
                () -> server.number(
                                "SELECT count(*) FROM pg_stat_activity WHERE usesysid IS NOT NULL AND usename IS NULL")
                        == 0);
    }
}
