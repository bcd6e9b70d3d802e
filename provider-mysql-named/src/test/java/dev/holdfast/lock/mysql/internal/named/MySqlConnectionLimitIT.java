package dev.holdfast.lock.mysql.internal.named;

import static dev.holdfast.lock.mysql.Clients.open;
import static org.assertj.core.api.Assertions.assertThat;

import com.zaxxer.hikari.HikariDataSource;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.mysql.TestServer;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import java.sql.Connection;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests that many waiters leave connections for other work. */
@Tag("full")
class MySqlConnectionLimitIT {
    private final TestServer server = TestServer.shared();

    private static List<Lease> acquireAll(LockClient client, int count) throws InterruptedException {
        List<Lease> leases = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            leases.add(client.acquire(request(i)));
        }
        return leases;
    }

    private static LockRequest request(int number) {
        return LockRequest.of("many-" + number).waitUpTo(Duration.ofSeconds(60));
    }

    private static List<CompletableFuture<Lease>> startWaiters(LockClient client, int count) {
        return IntStream.range(0, count)
                .mapToObj(i -> Background.start(() -> client.acquire(request(i))))
                .toList();
    }

    private long preparedExecutions() throws Exception {
        return server.queryNumber(
                "SELECT COUNT_STAR FROM performance_schema.events_statements_summary_global_by_event_name"
                        + " WHERE EVENT_NAME='statement/com/Execute'");
    }

    @Test
    void twoHundredWaitersUseTwelveConnections() throws Exception {
        try (LockClient holder = open(server.options().option("sessions", "1"));
                LockClient client = open()) {
            List<Lease> held = acquireAll(holder, 200);
            long before = preparedExecutions();
            List<CompletableFuture<Lease>> waiters = startWaiters(client, 200);
            Wait.until("some wait at the server", () -> server.waiting() >= 8);
            Wait.until("the others poll", () -> server.waiting() > 8 || preparedExecutions() > before + 400);
            assertThat(server.sessions()).isLessThanOrEqualTo(1 + 12);
            held.forEach(Lease::close);
            for (CompletableFuture<Lease> waiter : waiters) {
                assertThat(waiter.get(60, TimeUnit.SECONDS).isHeld()).isTrue();
            }
            assertThat(server.sessions()).isLessThanOrEqualTo(1 + 12);
        }
    }

    @Test
    void endedWaitingSessionIsReplaced() throws Exception {
        try (LockClient holder = open();
                LockClient client = open(server.options().option("waiting-sessions", "1"))) {
            Lease held = holder.acquire(request(0));
            CompletableFuture<Lease> waiter = startWaiters(client, 1).get(0);
            Wait.until("the client waits at the server", () -> server.waiting() == 1);
            String query = "SELECT ID FROM information_schema.PROCESSLIST WHERE STATE='User lock'";
            String killed = server.queryOne(query);
            server.run("KILL " + killed);
            Wait.until("a new session waits", () -> server.query(query).stream().anyMatch(id -> !id.equals(killed)));
            held.close();
            assertThat(waiter.get(20, TimeUnit.SECONDS).isHeld()).isTrue();
        }
    }

    @Test
    void twelveWaitersLeaveRoomForTransactionsInAPoolOfTen() throws Exception {
        try (HikariDataSource pool = new HikariDataSource()) {
            pool.setDataSource(server.dataSource());
            pool.setConnectionTimeout(3000);
            try (LockClient holder = open();
                    LockClient client = open(pool)) {
                List<Lease> held = acquireAll(holder, 12);
                List<CompletableFuture<Lease>> waiters = startWaiters(client, 12);
                Wait.until("some wait at the server", () -> server.waiting() >= 2);
                held.forEach(Lease::close);
                List<Lease> granted = new ArrayList<>();
                for (CompletableFuture<Lease> waiter : waiters) {
                    granted.add(waiter.get(20, TimeUnit.SECONDS));
                }
                assertThat(pool.getHikariPoolMXBean().getActiveConnections()).isLessThanOrEqualTo(6);
                for (Lease lease : granted) {
                    try (lease;
                            Connection transaction = pool.getConnection()) {
                        transaction.setAutoCommit(false);
                        transaction.commit();
                        assertThat(lease.isHeld()).isTrue();
                    }
                }
            }
        }
    }
}
