package dev.holdfast.lock.mysql.internal.named;

import static dev.holdfast.lock.mysql.Clients.LEASE;
import static dev.holdfast.lock.mysql.Clients.open;
import static dev.holdfast.lock.mysql.Clients.request;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.mysql.Clients;
import dev.holdfast.lock.mysql.TestServer;
import dev.holdfast.lock.tck.nodes.Link;
import dev.holdfast.lock.testing.Wait;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests what happens to locks when their sessions are shared, killed, idle or cut off. */
class MySqlSessionsIT {
    private final TestServer server = TestServer.shared();

    /** */
    @Test
    void killedSessionLosesItsLease() throws Exception {
        try (LockClient a = open();
                LockClient b = open()) {
            Lease held = a.acquire(request("killed"));
            List<LeaseLoss> losses = new CopyOnWriteArrayList<>();
            held.onLost(losses::add);
            server.killHolder("killed");
            Wait.until("A is notified", () -> !losses.isEmpty());
            assertThat(losses).singleElement().extracting(LeaseLoss::cause).isEqualTo(LeaseLoss.Cause.SESSION_ENDED);
            assertThat(held.isHeld()).isFalse();
            assertThat(held.release()).isEqualTo(ReleaseOutcome.NOT_HELD);
            try (Lease next = b.acquire(request("killed"))) {
                assertThat(next.token()).isGreaterThan(held.token());
            }
        }
    }

    /** Each lease of the killed session is lost exactly once. Leases of other sessions are unaffected. */
    @Test
    void allHoldsOfASessionEndWithIt() throws Exception {
        try (LockClient a = open(server.options().option("sessions", "1"));
                LockClient b = open()) {
            List<Lease> held = new ArrayList<>();
            List<LeaseLoss> losses = new CopyOnWriteArrayList<>();
            for (int i = 0; i < 20; i++) {
                Lease lease = a.acquire(request("together-" + i));
                lease.onLost(losses::add);
                held.add(lease);
            }
            Lease other = b.acquire(request("apart"));
            server.killHolder("together-7");
            Wait.until("all holders are notified", () -> losses.size() == held.size());
            assertThat(held).noneMatch(Lease::isHeld);
            assertThat(other.isHeld()).isTrue();
            for (int i = 0; i < 20; i++) {
                b.acquire(request("together-" + i)).close();
                a.acquire(request("together-" + i)).close();
            }
            assertThat(losses).hasSize(held.size());
        }
    }

    /** lock sessions set their own {@code wait_timeout}. */
    @Test
    void shortGlobalIdleTimeoutDoesNotEndLocks() throws Exception {
        server.run("SET GLOBAL wait_timeout=3");
        try (LockClient a = open();
                LockClient b = open()) {
            Lease held = a.acquire(LockRequest.of("idle"));
            long end = Wait.in(Duration.ofSeconds(5));
            while (Wait.TIME.nanoTime() - end < 0) {
                assertThat(b.tryAcquire(request("idle"))).isEmpty();
                Wait.pass(Duration.ofMillis(500));
            }
            assertThat(held.isHeld()).isTrue();
            assertThat(held.release()).isEqualTo(ReleaseOutcome.RELEASED);
        } finally {
            server.run("SET GLOBAL wait_timeout=DEFAULT");
        }
    }

    @Test
    void tokensAreCommittedWhenGlobalAutocommitIsOff() throws Exception {
        server.run("SET GLOBAL autocommit=0");
        try (LockClient a = open();
                LockClient b = open()) {
            Lease first = a.acquire(request("committed"));
            assertThat(first.release()).isEqualTo(ReleaseOutcome.RELEASED);
            try (Lease next = b.acquire(request("committed"))) {
                assertThat(next.token()).isGreaterThan(first.token());
            }
        } finally {
            server.run("SET GLOBAL autocommit=DEFAULT");
        }
    }

    /** The server frees a silent holder's lock after about one lease. */
    @Test
    void silentPartitionFreesTheLockInTime() throws Exception {
        Link link = Link.to(server::address);
        try (LockClient a = open(TestServer.options(link.address()).option("close-timeout", "100ms"));
                LockClient b = open()) {
            assertThat(a.guarantees().orphanBound()).isEqualTo(Duration.ofSeconds(30));
            Lease held = a.acquire(request("silent"));
            link.hold();
            long from = Wait.TIME.nanoTime();
            try (Lease next = b.acquire(request("silent").waitUpTo(Duration.ofSeconds(10)))) {
                assertThat(held.isHeld()).isFalse();
                assertThat(next.token()).isGreaterThan(held.token());
            }
            assertThat(Wait.since(from)).isBetween(LEASE.dividedBy(2), Clients.limit(from, LEASE.plusMillis(900)));
        } finally {
            link.close();
        }
    }

    /** While a backup locks all tables, new grants get no token, but existing leases must survive. */
    @Test
    void lockedTablesDoNotEndLeases() throws Exception {
        LockRequest four = LockRequest.of("backup").lease(Duration.ofSeconds(4));
        try (LockClient a = open(server.options().option("sessions", "1"));
                Connection backup = server.admin();
                Statement statement = backup.createStatement()) {
            Lease held = a.acquire(four);
            List<LeaseLoss> losses = new CopyOnWriteArrayList<>();
            held.onLost(losses::add);
            statement.execute("FLUSH TABLES WITH READ LOCK");
            long end = Wait.in(Duration.ofSeconds(8));
            while (Wait.TIME.nanoTime() - end < 0) {
                assertThatThrownBy(() -> a.tryAcquire(request("backup-too")))
                        .isInstanceOf(LockUnavailableException.class);
                Wait.pass(Duration.ofMillis(500));
            }
            assertThat(losses).isEmpty();
            assertThat(held.isHeld()).isTrue();
            // An acquire that got no token leaves the lock free.
            assertThat(server.isFree("backup-too")).isTrue();
            statement.execute("UNLOCK TABLES");
            a.acquire(request("backup-too")).close();
            assertThat(held.release()).isEqualTo(ReleaseOutcome.RELEASED);
        }
    }

    /** Sessions that were killed while idle do not fail even a single attempt. */
    @ParameterizedTest
    @ValueSource(ints = {1, 3})
    void idleSessionsThatEndedAreReplaced(int count) throws Exception {
        try (LockClient a = open(server.options().option("sessions", String.valueOf(count)))) {
            List<Lease> held = new ArrayList<>();
            while (sessions().size() < count) {
                held.add(a.acquire(request("stale-" + held.size())));
            }
            held.forEach(Lease::close);
            for (String id : sessions()) {
                server.run("KILL " + id);
            }
            assertThat(a.tryAcquire(request("stale-0"))).isPresent();
        }
    }

    private List<String> sessions() throws SQLException {
        return server.query(
                "SELECT PROCESSLIST_ID FROM performance_schema.threads JOIN performance_schema.metadata_locks"
                        + " ON OWNER_THREAD_ID=THREAD_ID WHERE OBJECT_NAME LIKE '" + MySqlNames.MARKER_PREFIX + "%'");
    }
}
