package dev.holdfast.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.postgresql.PGConnection;
import org.postgresql.PGNotification;

/** Pins the table, sequence, functions, rows and notifications of stored formats 2 and 3. The tests' SQL stands for their clients. */
@Timeout(120)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Execution(ExecutionMode.SAME_THREAD)
class PostgresLayoutIT {

    private static final LockRequest LOCK = LockRequest.of("café").waitUpTo(Duration.ofMinutes(1));

    private static final String CATALOG = """
            SELECT concat_ws(' ', table_name, column_name, udt_name, is_nullable, column_default)
                FROM information_schema.columns WHERE table_schema = current_schema
            UNION ALL SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = 'holdfast_locks'::regclass
            UNION ALL SELECT concat_ws(' ', sequencename, data_type, increment_by, cache_size, cycle)
                FROM pg_sequences WHERE schemaname = current_schema
            UNION ALL SELECT concat_ws(' ', proname, pg_get_function_arguments(oid), pg_get_function_result(oid))
                FROM pg_proc WHERE pronamespace = current_schema::regnamespace
            """;

    @AutoClose
    private final Servers server;

    PostgresLayoutIT() throws Exception {
        server = Servers.start("postgresql");
    }

    /** Creates a schema, with the objects of a release if the name begins with "released_COMMIT", and connects to it. */
    private Connection createSchema(String schema) throws Exception {
        String url =
                "jdbc:postgresql://" + LockOptions.show(server.nodes().get(0).address()) + "/postgres";
        Connection sql = DriverManager.getConnection(url, "postgres", "test");
        query(sql, "CREATE SCHEMA " + schema + "; SET search_path = " + schema);
        if (schema.startsWith("released")) {
            query(sql, Files.readString(Path.of("released", schema.split("_", -1)[1], "postgresql-schema.sql")));
        }
        return sql;
    }

    private LockClient open(String schema) {
        return LockProviders.open(
                server.uri() + "?schema=" + schema + "&create-table=" + !schema.startsWith("released"));
    }

    private static List<String> query(Connection sql, String text) throws SQLException {
        List<String> values = new ArrayList<>();
        try (Statement statement = sql.createStatement()) {
            if (statement.execute(text)) {
                ResultSet rows = statement.getResultSet();
                while (rows.next()) {
                    values.add(rows.getString(1));
                }
            }
        }
        return values;
    }

    private static long apply(Connection sql, String operation, String argument) throws SQLException {
        String call = "SELECT holdfast_apply_v1('%s', 'holdfast', '\\x636166c3a9', 'old.1', 60000, %s)";
        return Long.parseLong(query(sql, call.formatted(operation, argument)).get(0));
    }

    @ParameterizedTest
    @CsvSource({"d6de9ce, 10", "1c57a5f, 11"})
    void aClientCreatesTheReleasedObjects(String release, int objects) throws Exception {
        try (Connection released = createSchema("released_" + release + "_objects");
                Connection created = createSchema("created_like_" + release)) {
            open("created_like_" + release).close();
            assertThat(query(created, CATALOG)).containsAll(query(released, CATALOG));
            assertThat(query(released, CATALOG)).hasSize(objects).contains("holdfast_tokens bigint 1 1 f");
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"released_d6de9ce", "released_1c57a5f", "created"})
    void bothVersionsShareRowsTokensAndNotifications(String schema) throws Exception {
        try (Connection sql = createSchema(schema);
                LockClient client = open(schema)) {
            long first = apply(sql, "acquire", "NULL");
            assertThat(apply(sql, "renew", "'" + first + "'")).isEqualTo(first);
            assertThat(client.inspect("café")
                            .orElseThrow()
                            .holder()
                            .orElseThrow()
                            .id())
                    .isEqualTo("old.1");

            CompletableFuture<Lease> waiter = Background.start(() -> client.acquire(LOCK));
            String waiters = "SELECT unnest(waiters) FROM holdfast_locks";
            Wait.until("the client is queued", () -> !query(sql, waiters).isEmpty());
            assertThat(query(sql, waiters)).singleElement().asString().matches("[^:]+:\\d+");
            assertThat(apply(sql, "release", "NULL")).isEqualTo(first);

            try (Lease lease = waiter.get()) {
                assertThat(lease.token()).isGreaterThan(first);
                query(sql, "LISTEN old");
                assertThat(apply(sql, "acquire", "'old:7'")).isNegative();
                assertThat(query(
                                sql,
                                "SELECT concat_ws(' ', namespace, name, owner, token, expires_at > now(), waiters,"
                                        + " overtaken) FROM holdfast_locks"))
                        .containsExactly("holdfast \\x636166c3a9 " + lease.id() + " " + lease.token() + " t {old:7} 0");
            }
            assertThat(sql.unwrap(PGConnection.class).getNotifications(60_000))
                    .extracting(PGNotification::getParameter)
                    .startsWith("old:7");
            assertThat(apply(sql, "acquire", "'old:7'"))
                    .isGreaterThan(waiter.get().token());
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"released_1c57a5f_readers", "created_readers"})
    void readersOfBothVersionsFormOneGroup(String schema) throws Exception {
        String call = "SELECT holdfast_shared_v1('%s', 'holdfast', '\\x636166c3a9', 'old.R1', 60000, %s)";
        String prefix = "~shared \\x0020000000000001b25fb58a4f4304a3d5783876bccfe7eeda6e97dcd714074de28f4f00794b9450";
        try (Connection sql = createSchema(schema);
                LockClient client = open(schema)) {
            query(sql, "SELECT setval('holdfast_tokens', 9007199254740992)");
            assertThat(query(sql, call.formatted("try", "NULL"))).containsExactly("9007199254740993 9007199254740993");
            try (Lease reader = client.acquire(LOCK.shared())) {
                String id = HexFormat.of().formatHex(reader.id().getBytes(StandardCharsets.UTF_8));
                assertThat(query(sql, "SELECT concat_ws(' ', namespace, name, owner, token) FROM holdfast_locks"))
                        .containsExactlyInAnyOrder(
                                "holdfast \\x636166c3a9 shared.9007199254740993 9007199254740993",
                                prefix + "6f6c642e5231 old.R1 9007199254740993",
                                prefix + id + " " + reader.id() + " 9007199254740994");
            }
            assertThat(client.tryAcquire(LOCK.waitUpTo(Duration.ZERO))).isEmpty();
            assertThat(query(sql, call.formatted("release", "'9007199254740993'")))
                    .containsExactly("9007199254740993");
            assertThat(query(sql, "SELECT owner FROM holdfast_locks")).isEmpty();
        }
    }
}
