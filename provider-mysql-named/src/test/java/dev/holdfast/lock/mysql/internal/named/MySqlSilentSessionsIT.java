package dev.holdfast.lock.mysql.internal.named;

import static dev.holdfast.lock.mysql.Clients.open;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.mysql.Clients;
import dev.holdfast.lock.mysql.TestServer;
import dev.holdfast.lock.tck.nodes.Link;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests that silent or blocked sessions keep no free lock from being acquired. */
class MySqlSilentSessionsIT {
    private static final Duration LONG = Duration.ofMinutes(10);
    private static final Duration PATIENCE = Duration.ofSeconds(25);

    private final TestServer server = TestServer.shared();
    private final Link link = Link.to(server::address);

    @AfterEach
    void close() throws Exception {
        link.close();
        Wait.until("no lock is left", () -> server.locks() == 0);
    }

    private LockClient openThroughLink(int sessions) {
        return open(TestServer.options(link.address())
                .option("sessions", String.valueOf(sessions))
                .option("operation-timeout", "1500ms")
                .option("close-timeout", "100ms"));
    }

    private static LockRequest request(String name) {
        return LockRequest.of(name).lease(LONG).waitUpTo(PATIENCE);
    }

    private long idleTimeoutOfHolder(String name) throws SQLException {
        return server.queryNumber("SELECT VARIABLE_VALUE FROM performance_schema.variables_by_thread"
                + " JOIN performance_schema.threads USING (THREAD_ID)"
                + " WHERE VARIABLE_NAME='wait_timeout' AND PROCESSLIST_ID=" + server.holder(name));
    }

    @Test
    void droppedSessionsWithLongLeasesAreReplaced() throws Exception {
        try (LockClient client = openThroughLink(4)) {
            List<Lease> held = new ArrayList<>();
            for (int i = 0; i < 4; i++) {
                held.add(client.acquire(request("dropped-" + i)));
            }
            link.dropConnections();
            assertThat(client.acquire(request("free")).release()).isEqualTo(ReleaseOutcome.RELEASED);
            assertThat(held).allMatch(Lease::isHeld);
        }
    }

    @Test
    void lateGrantIsUndoneAndTheReplacementSessionGetsNoFurtherLocks() throws Exception {
        try (LockClient client = openThroughLink(1);
                Lease kept = client.acquire(request("kept"))) {
            link.delayNextRequest();
            Lease inReplacement = client.acquire(request("late"));
            assertThat(server.holder("late")).isNotEqualTo(server.holder(kept.name()));
            inReplacement.close();

            link.deliver();
            Wait.until("the first session is used again", () -> {
                try (Lease next = client.acquire(request("next"))) {
                    return server.holder(next.name()).equals(server.holder(kept.name()));
                }
            });
            assertThat(server.isFree("late")).isTrue();
            assertThat(kept.release()).isEqualTo(ReleaseOutcome.RELEASED);
        }
    }

    /** The lock is held for this very call, in a session whose response was lost. */
    @Test
    void lockInAnOverdueSessionIsNotReportedAsBusy() throws Exception {
        try (LockClient client = openThroughLink(1)) {
            Lease kept = client.acquire(request("kept"));
            link.dropNextReply();
            assertThatThrownBy(() -> client.tryAcquire(request("unanswered").waitUpTo(Duration.ofSeconds(3))))
                    .isInstanceOf(LockUnavailableException.class);
            assertThat(kept.isHeld()).isTrue();
        }
    }

    @Test
    @Tag("full")
    void waiterWithALongLeaseNoticesItsDroppedConnection() throws Exception {
        try (LockClient holder = open();
                LockClient client = openThroughLink(1)) {
            Lease held = holder.acquire(request("awaited"));
            CompletableFuture<Lease> waiter =
                    Background.start(() -> client.acquire(request("awaited").waitForever()));
            Wait.until("the client waits at the server", () -> server.waiting() == 1);
            link.dropConnections();
            held.close();
            assertThat(waiter.get(30, TimeUnit.SECONDS).token()).isGreaterThan(held.token());
        }
    }

    @Test
    @Tag("full")
    void silentWaitersWithLongLeasesLeaveTheQueue() throws Exception {
        try (LockClient holder = open();
                LockClient first = openThroughLink(1);
                LockClient second = openThroughLink(1)) {
            Lease held = holder.acquire(request("awaited"));
            for (LockClient client : List.of(first, second)) {
                var unused = Clients.failureOf(
                        () -> client.acquire(request("awaited").waitForever()));
            }
            Wait.until("both wait at the server", () -> server.waiting() == 2);
            link.hold();
            Wait.until("the server has dropped both", () -> server.waiting() == 0);
            held.close();
            assertThat(holder.tryAcquire(request("awaited").waitUpTo(Duration.ZERO)))
                    .isPresent();
        }
    }

    @Test
    void idleTimeoutFollowsTheLongestLeaseThatIsHeld() throws Exception {
        LockRequest sixHours =
                LockRequest.of("long").fixedLease(Duration.ofHours(6)).waitUpTo(Duration.ZERO);
        try (LockClient client = open(server.options().option("sessions", "1"));
                LockClient rival = open();
                Lease ordinary = client.acquire(LockRequest.of("ordinary"))) {
            try (Lease taken = rival.acquire(request("long"))) {
                assertThat(client.tryAcquire(sixHours)).as(taken.name()).isEmpty();
                assertThat(idleTimeoutOfHolder(ordinary.name())).as("refused").isEqualTo(30);
            }
            Lease longest = client.acquire(sixHours);
            Lease middle = client.acquire(request("middle"));
            assertThat(idleTimeoutOfHolder(ordinary.name())).isEqualTo(6 * 3600);
            longest.close();
            assertThat(idleTimeoutOfHolder(ordinary.name())).as("released").isEqualTo(600);
            middle.close();
            assertThat(idleTimeoutOfHolder(ordinary.name())).isEqualTo(30);
        }
    }

    @Test
    @Tag("full")
    void lockedCounterRowCostsNoLeaseInTheSameSession() throws Exception {
        try (LockClient client = open(server.options().option("sessions", "1"));
                Lease kept = client.acquire(Clients.request("kept"));
                Connection other = server.admin();
                Statement statement = other.createStatement()) {
            other.setAutoCommit(false);
            statement.execute("SELECT token FROM holdfast_token FOR UPDATE");
            assertThatThrownBy(() -> client.acquire(request("blocked").waitUpTo(Duration.ofSeconds(4))))
                    .isInstanceOf(LockUnavailableException.class);
            assertThat(kept.isHeld()).isTrue();
        }
    }
}
