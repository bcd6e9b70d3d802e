package dev.holdfast.lock.postgresql;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.Safety;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.JdbcPool;
import dev.holdfast.lock.testing.Wait;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests each connection pool, with the least privileges that the backend page lists. */
@Tag("full")
class PostgresPoolsIT extends SchemaPerTest {
    private LockClient rival;

    @BeforeEach
    void grantLeastPrivileges() throws SQLException {
        rival = client();
        newRole();
        server.run(
                "GRANT SELECT, INSERT, UPDATE, DELETE ON holdfast_locks TO " + schema,
                "GRANT UPDATE ON SEQUENCE holdfast_tokens TO " + schema);
    }

    private JdbcPool.Open openPool(JdbcPool kind) throws SQLException {
        return closeLater(kind.open(server.dataSource().getUrl(), schema, "x"));
    }

    private static LockClient open(JdbcPool.Open pool) {
        return LockClient.open(
                PostgresLockProvider.on(pool.source()),
                LockOptions.builder("postgresql")
                        .option("create-table", "false")
                        .build());
    }

    private List<String> processes(String condition) throws SQLException {
        return server.query("SELECT pid FROM pg_stat_activity WHERE usename = '" + schema + "' AND " + condition);
    }

    @ParameterizedTest
    @EnumSource
    void expectedErrorsEndNoSession(JdbcPool kind) throws Exception {
        JdbcPool.Open pool = openPool(kind);
        // The probe expects an error from this function.
        server.run("REVOKE EXECUTE ON FUNCTION pg_control_system FROM PUBLIC");
        closeLater(() -> server.run("GRANT EXECUTE ON FUNCTION pg_control_system TO PUBLIC"));
        pool.source().getConnection().close();
        List<String> before = processes("true");

        try (LockClient client = open(pool)) {
            assertThat(client.guarantees().safety()).isEqualTo(Safety.CORRECTNESS);
            Lease held = client.acquire(LockRequest.of("held"));
            assertThat(client.inspect("held").orElseThrow().holder()).isPresent();
            assertThat(client.acquire(LOCK.shared()).release()).isEqualTo(ReleaseOutcome.RELEASED);

            Lease busy = rival.acquire(LOCK);
            Connection blocker = transaction("SELECT FROM holdfast_locks WHERE name = 'x' FOR UPDATE");
            CompletableFuture<Lease> waiter = Background.start(() -> client.acquire(LOCK));
            Wait.until(
                    "a request waits for the row",
                    () -> !processes("wait_event_type = 'Lock'").isEmpty());
            Wait.until(
                    "its lock timeout has passed",
                    () -> processes("wait_event_type = 'Lock'").isEmpty());
            blocker.rollback();
            Wait.until(
                    "the client listens",
                    () -> !processes("query LIKE 'LISTEN %'").isEmpty());
            busy.close();
            assertThat(waiter.get(20, TimeUnit.SECONDS).release()).isEqualTo(ReleaseOutcome.RELEASED);

            assertThat(held.release()).isEqualTo(ReleaseOutcome.RELEASED);
            assertThat(processes("true")).containsAll(before);
        }
        Wait.until("all connections are returned", () -> pool.borrowed().getAsInt() == 0);
        pool.assertConnectionsWork();
    }

    @ParameterizedTest
    @EnumSource
    void leaseSurvivesTheEndOfAllSessions(JdbcPool kind) throws Exception {
        JdbcPool.Open pool = openPool(kind);
        try (LockClient client = open(pool)) {
            Lease held = client.acquire(LockRequest.of("held"));
            server.resetConnectionsOf(schema);
            assertThat(client.acquire(LOCK).release()).isEqualTo(ReleaseOutcome.RELEASED);
            assertThat(held.release()).isEqualTo(ReleaseOutcome.RELEASED);
        }
        Wait.until("all connections are returned", () -> pool.borrowed().getAsInt() == 0);
    }

    @ParameterizedTest
    @EnumSource
    void abortedConnectionIsNotLentAgain(JdbcPool kind) throws Exception {
        JdbcPool.Open pool = openPool(kind);
        ApplicationSource source = ApplicationSource.read(
                pool.source(), LockOptions.builder("postgresql").build().reader(List.of()), Wait.TIME);
        Connection connection = source.borrow();

        ConnectionSource.abort(connection);
        source.giveBack(connection, true);

        Wait.until("the connection is returned", () -> pool.borrowed().getAsInt() == 0);
        pool.assertConnectionsWork();
    }

    @Test
    void wrapperThatCannotBeUnwrappedIsAborted() throws Exception {
        try (Connection driver = server.dataSource().getConnection()) {
            ConnectionSource.abort(JdbcPool.opaque(driver));
            assertThat(driver.isClosed()).isTrue();
        }
    }
}
