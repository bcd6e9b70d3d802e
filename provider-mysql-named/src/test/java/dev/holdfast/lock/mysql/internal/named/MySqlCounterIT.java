package dev.holdfast.lock.mysql.internal.named;

import static dev.holdfast.lock.mysql.Clients.open;
import static dev.holdfast.lock.mysql.Clients.request;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Fencing;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRefusedException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.mysql.MySqlLockProvider;
import dev.holdfast.lock.mysql.TestServer;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.TokenCounter;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import java.sql.Connection;
import java.sql.Statement;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the counter table: creating it, raising it, and the values of tokens. */
class MySqlCounterIT {
    private final TestServer server = TestServer.shared();

    @BeforeEach
    void createSchema() throws Exception {
        server.run("CREATE DATABASE counters");
    }

    @AfterEach
    void dropSchema() throws Exception {
        server.run("DROP DATABASE counters", "SET GLOBAL innodb_flush_log_at_trx_commit=1");
    }

    private LockOptions.Builder options() {
        return server.options().path("counters");
    }

    private static long nextToken(LockOptions.Builder options) throws InterruptedException {
        try (LockClient client = open(options);
                Lease lease = client.acquire(request("token"))) {
            return lease.token();
        }
    }

    private static void raise(LockOptions.Builder options, long floor) throws Exception {
        LockBackend backend = new MySqlLockProvider().open(options.build(), Wait.TIME);
        try {
            ((TokenCounter) backend).raiseTokensAbove(floor, Wait.inMillis(10_000));
        } finally {
            backend.close();
        }
    }

    /** Two inserts that wait for the same uncommitted row deadlock when that row is rolled back. */
    @ParameterizedTest
    @ValueSource(strings = {"true", "lazy"})
    void clientsThatDeadlockOverTheFirstRowsAllStart(String createTable) throws Exception {
        try (Connection admin = server.admin();
                Statement blocker = admin.createStatement()) {
            for (String sql : List.of(
                    "USE counters", MySqlCounter.CREATE_TABLE, "BEGIN", "INSERT INTO holdfast_token VALUES (0, 0)")) {
                blocker.execute(sql);
            }
            List<CompletableFuture<Boolean>> starts = Stream.of("a", "b", "c")
                    .map(name -> Background.start(() -> {
                        try (LockClient client = open(
                                options().option("create-table", createTable).option("operation-timeout", "30s"))) {
                            return client.tryRun(LockRequest.of(name), lease -> {});
                        }
                    }))
                    .toList();
            Wait.until(
                    "all clients wait for the row",
                    () -> server.queryNumber(
                                    "SELECT COUNT(*) FROM performance_schema.data_locks WHERE LOCK_STATUS='WAITING'")
                            == starts.size());
            blocker.execute("ROLLBACK");
            for (CompletableFuture<Boolean> start : starts) {
                assertThat(start.get()).isTrue();
            }
        }
    }

    @Test
    void raisingCoversEverySlotAndLowersNone() throws Exception {
        open(options()).close();
        server.run("UPDATE counters.holdfast_token SET token=9000 WHERE slot=7");
        raise(options(), 5000);
        raise(options(), 10);
        assertThat(server.query("SELECT CONCAT(COUNT(*), ' at ', token) FROM counters.holdfast_token GROUP BY token"))
                .containsExactlyInAnyOrder("63 at 5000", "1 at 9000");
        assertThat(nextToken(options())).isEqualTo(5001);
    }

    @Test
    void raisingStatesItsLimits() throws Exception {
        assertThatThrownBy(() -> raise(options(), (1L << 62) + 1))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining("4611686018427387904");
        assertThatThrownBy(() -> raise(options().option("fencing", "none"), 1))
                .isInstanceOf(UnsupportedOperationException.class)
                .hasMessageContaining("fencing=none");
        raise(options(), 1L << 62);
        assertThat(nextToken(options())).isEqualTo((1L << 62) + 1);
    }

    @Test
    void smallCountersFollowTheServerClockOnlyWhereTheyAreNotDurable() throws Exception {
        assertThat(nextToken(options().option("tokens", "counter"))).isOne();
        assertThat(nextToken(options())).isEqualTo(2);
        server.run("SET GLOBAL innodb_flush_log_at_trx_commit=2");
        assertThat(nextToken(options().option("tokens", "counter"))).isEqualTo(3);

        long before = server.queryNumber("SELECT UNIX_TIMESTAMP()") * 1_000_000;
        long fromClock = nextToken(options());
        assertThat(fromClock).isBetween(before, (server.queryNumber("SELECT UNIX_TIMESTAMP()") + 1) * 1_000_000);
        assertThat(nextToken(options().option("tokens", "counter"))).isEqualTo(fromClock + 1);

        raise(options(), 2 * fromClock);
        assertThat(nextToken(options())).isEqualTo(2 * fromClock + 1);
    }

    @Test
    void durableStorageEarnsTheClaimAndTokensFollowTheClock() throws Exception {
        server.run("SET GLOBAL innodb_flush_log_at_trx_commit=2");
        LockOptions.Builder assuming = options().option("assume", "durable-storage");
        try (LockClient client = open(assuming)) {
            assertThat(client.guarantees().fencing()).isEqualTo(Fencing.DURABLE);
            assertThat(client.explanation().toString()).contains("durable-storage");
        }
        assertThat(nextToken(assuming)).isGreaterThan(1_000_000_000_000_000L);
        // The log is then not even handed to the storage at each commit.
        server.run("SET GLOBAL innodb_flush_log_at_trx_commit=0");
        try (LockClient client = open(assuming)) {
            assertThat(client.guarantees().fencing()).isEqualTo(Fencing.ORDERED);
        }
    }

    /** A promoted replica, or a restored backup, shows no sign that it lacks tokens. */
    @Test
    void counterThatHasFollowedTheClockKeepsDoingSoOnADurableServer() throws Exception {
        server.run("SET GLOBAL innodb_flush_log_at_trx_commit=2");
        long issued = nextToken(options());
        server.run(
                "SET GLOBAL innodb_flush_log_at_trx_commit=1",
                "UPDATE counters.holdfast_token SET token=token-1000000 WHERE token>0");
        assertThat(nextToken(options())).isGreaterThan(issued);
    }

    /** The server waits at least one second for the table, which is twice this operation timeout. */
    @Test
    void clientOpensDuringABackupAndGrantsAfterIt() throws Exception {
        open(options()).close();
        try (Connection backup = server.admin();
                Statement statement = backup.createStatement()) {
            statement.execute("LOCK TABLES counters.holdfast_token READ");
            try (LockClient client = open(options().option("operation-timeout", "500ms"))) {
                statement.execute("UNLOCK TABLES");
                assertThat(client.acquire(request("token")).token()).isPositive();
            }
        }
    }

    @Test
    void missingUpdatePrivilegeIsReportedDuringABackup() throws Exception {
        open(options()).close();
        server.run(
                "CREATE USER reader IDENTIFIED BY '" + TestServer.PASSWORD + "'",
                "GRANT SELECT ON counters.holdfast_token TO reader");
        try (Connection backup = server.admin();
                Statement statement = backup.createStatement()) {
            statement.execute("LOCK TABLES counters.holdfast_token READ");
            assertThatThrownBy(() -> open(options().user("reader")))
                    .isInstanceOf(LockRefusedException.class)
                    .hasMessageContaining("UPDATE command denied");
        } finally {
            server.run("DROP USER reader");
        }
    }

    @Test
    void droppedTableIsCreatedAgainAndItsTokensStillRise() throws Exception {
        long earlier = nextToken(options());
        server.run("DROP TABLE counters.holdfast_token");
        assertThat(nextToken(options())).isGreaterThan(earlier);
        assertThat(server.queryNumber("SELECT COUNT(*) FROM counters.holdfast_token"))
                .isEqualTo(64);
    }

    @Test
    void lazyClientCreatesNothingBeforeItsFirstGrant() throws Exception {
        try (LockClient client = open(options().option("create-table", "lazy"))) {
            assertThat(client.inspect("token").orElseThrow().holder()).isEmpty();
            assertThat(client.guarantees().fencing()).isEqualTo(Fencing.DURABLE);
            assertThat(server.query("SHOW TABLES IN counters")).isEmpty();
            assertThat(client.acquire(request("token")).token()).isPositive();
        }
    }

    @Test
    void fencingNoneOnlyMarksTheSchema() throws Exception {
        for (String schema : new String[] {"", "counters"}) {
            try (LockClient client = open(server.options().path(schema).option("fencing", "none"));
                    Lease held = client.acquire(request("plain"))) {
                assertThat(held.findToken()).isEmpty();
                assertThat(client.guarantees().fencing()).isEqualTo(Fencing.NONE);
                assertThat(client.guarantees().tokenOrder()).isEmpty();
            }
        }
        assertThat(server.query("SELECT token FROM counters.holdfast_token")).isEmpty();
        assertThatThrownBy(() -> open(options().removeOption("lease-table")))
                .hasMessageContaining("set lease-table=false");
        assertThat(nextToken(options())).isPositive();
    }

    @Test
    void unusedSlotsOfASmallCounterStaySmall() throws Exception {
        open(options()).close();
        server.run("UPDATE counters.holdfast_token SET token=5 WHERE slot=7");
        assertThat(nextToken(options())).isOne();
    }
}
