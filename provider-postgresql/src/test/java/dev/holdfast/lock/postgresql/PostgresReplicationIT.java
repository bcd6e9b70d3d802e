package dev.holdfast.lock.postgresql;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.Safety;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.Inspection;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.RenewTogether;
import dev.holdfast.lock.tck.nodes.Link;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests what backups, standbys, failovers and a replaced cluster mean for running clients and for new ones. */
@Tag("full")
class PostgresReplicationIT {
    private static final LockRequest LOCK = LockRequest.of("x");
    private static final long CLOCK_TOKEN = 1_000_000_000_000_000L;
    private static final Duration PROBE_INTERVAL = Duration.ofSeconds(10);
    private static final Duration LEASE = Duration.ofMinutes(5);

    private final SkippingTime time = new SkippingTime();
    private final Deque<AutoCloseable> resources = new ArrayDeque<>();

    @AfterEach
    void closeResources() throws Exception {
        while (!resources.isEmpty()) {
            resources.pop().close();
        }
    }

    private <T extends AutoCloseable> T closeLater(T resource) {
        resources.push(resource);
        return resource;
    }

    private LockClient client(LockOptions.Builder options) {
        return closeLater(TestServer.open(options));
    }

    private LockBackend backend(LockOptions.Builder options) throws BackendException {
        LockBackend backend = new PostgresLockProvider().open(options.build(), time);
        resources.push(backend::close);
        return backend;
    }

    private Hold grant(LockBackend backend, String name) throws Exception {
        return ((AcquireResult.Granted) backend.acquire(TestAttempt.of(name, LEASE), time.inMillis(10_000))).hold();
    }

    private static Safety safety(LockBackend backend) {
        return backend.observed().effective().safety();
    }

    /** Returns the options of a role that cannot see the state of replication connections. */
    private static LockOptions.Builder plainRole(TestServer server) throws Exception {
        server.run("CREATE ROLE plain LOGIN PASSWORD 'x'", "GRANT ALL ON SCHEMA public TO plain");
        return server.options().user("plain").password("x");
    }

    @Test
    void backupsArchivingAndChangeCaptureAreAssumptions() throws Exception {
        TestServer server = closeLater(TestServer.start("wal_level=logical"));
        LockOptions.Builder options = plainRole(server).option("require", "correctness");
        grant(backend(server.options().user("plain").password("x").option("tokens", "counter")), "counted");
        LockBackend running = backend(options);
        Hold held = grant(running, "held");
        assertThat(held.token().orElseThrow()).isLessThan(CLOCK_TOKEN);
        assertThat(running.observed().assumptions()).isEmpty();

        server.run("SELECT pg_create_logical_replication_slot('changes', 'pgoutput')");
        server.startClient("pg_basebackup -D /tmp/backup -c fast --max-rate=32k");
        server.startClient("pg_receivewal -D /tmp --create-slot -S wal && pg_receivewal -D /tmp -S wal --no-loop");
        Wait.until(
                "both tools stream",
                () -> server.number("SELECT count(*) FROM pg_stat_replication WHERE state <> 'startup'") == 3);
        time.skip(PROBE_INTERVAL);
        Wait.until(
                "the running client has probed",
                () -> running.observed().reasons().size() > 2);
        assertThat(safety(running)).isEqualTo(Safety.CORRECTNESS);
        assertThat(running.observed().assumptions())
                .anyMatch(each -> each.contains("backup tool"))
                .anyMatch(each -> each.contains("changes are captured"));
        assertThat(held.renew(LEASE, time.inMillis(10_000))).isInstanceOf(HoldState.Held.class);
        assertThat(grant(running, "next").token().orElseThrow()).isGreaterThan(CLOCK_TOKEN);
        assertThat(client(options).acquire(LOCK).isHeld()).isTrue();

        // A tool leaves its slot unused while it reconnects. The new sign shows that the client has probed.
        server.run(
                "SELECT pg_terminate_backend(active_pid, 5000) FROM pg_replication_slots WHERE slot_name = 'wal'",
                "ALTER ROLE plain SET track_counts = off");
        server.resetConnectionsOf("plain");
        time.skip(PROBE_INTERVAL);
        Wait.until(
                "the running client has probed again",
                () -> safety(running) != Safety.CORRECTNESS
                        || running.observed().assumptions().toString().contains("track_counts"));
        assertThat(safety(running)).isEqualTo(Safety.CORRECTNESS);

        server.run("ALTER SYSTEM SET archive_mode = on", "ALTER SYSTEM SET archive_command = 'true'");
        server.node().kill();
        server.node().restart();
        server.run("SELECT pg_drop_replication_slot('wal')");
        assertThat(client(server.options().option("require", "correctness")).assumptions())
                .anyMatch(each -> each.contains("WAL is archived"));
    }

    @Test
    void tokensRiseAcrossAFailoverThatWasAssumedAway() throws Exception {
        TestServer primary = closeLater(TestServer.start());
        TestServer standby = closeLater(primary.startStandby());
        AtomicReference<TestServer> current = new AtomicReference<>(primary);
        Link link = closeLater(Link.to(() -> current.get().node().address()));
        LockBackend counting = backend(plainRole(primary).option("tokens", "counter"));
        assertThat(safety(counting)).isEqualTo(Safety.EFFICIENCY);
        assertThat(grant(counting, "counted").token()).hasValue(1);
        standby.stopReplicating();
        Wait.until("the sender exits", () -> primary.number("SELECT count(*) FROM pg_stat_replication") == 0);

        LockBackend assuming = backend(TestServer.options(link.address()).option("assume", "no-failover"));
        long lost = grant(assuming, "x").token().orElseThrow();
        assertThat(lost).isGreaterThan(CLOCK_TOKEN);
        LockBackend unaware = backend(TestServer.options(link.address()));
        assertThat(safety(unaware)).isEqualTo(Safety.CORRECTNESS);

        standby.run("SELECT pg_promote()");
        current.set(standby);
        link.cut();
        link.mend();
        // The proxy's sockets may close after cut() returns. An inspection starts no probe.
        Wait.until("both clients have new connections", () -> canInspect(assuming) && canInspect(unaware));
        assertThat(grant(assuming, "y").token().orElseThrow()).isGreaterThan(lost);
        grant(unaware, "z");
        assertThat(safety(unaware)).isEqualTo(Safety.EFFICIENCY);
        assertThat(unaware.observed().observations()).anyMatch(each -> each.contains("timeline has changed"));
    }

    @Test
    void losslessFailoverIsCheckedAtEachGrantAndRenewal() throws Exception {
        TestServer primary = closeLater(TestServer.start("synchronous_commit=local"));
        LockOptions.Builder options = plainRole(primary).option("assume", "lossless-failover");
        TestServer standby = closeLater(primary.startStandby());
        primary.setSynchronousStandbys("*");
        LockBackend backend = backend(options.option("operation-timeout", "10s"));
        assertThat(safety(backend)).isEqualTo(Safety.CORRECTNESS);
        assertThat(backend.observed().effective().faults(Property.EXCLUSION)).contains(Fault.FAILOVER);
        assertThat(backend.observed().assumptions()).anyMatch(each -> each.contains("all clients"));
        Hold held = grant(backend, "held");
        List<RenewTogether.Renewal> renewal = List.of(new RenewTogether.Renewal(held, LEASE));

        // Clearing the setting releases a waiting commit without a warning.
        standby.stopReplicating();
        var waiting = Background.start(() -> grant(backend, "unreplicated"));
        Wait.until("the commit waits", primary::hasWaitingCommit);
        primary.setSynchronousStandbys("");
        assertThatThrownBy(waiting::get).hasMessageContaining("synchronous standby");

        assertThatThrownBy(() -> grant(backend, "refused"))
                .hasMessageContaining("synchronous_standby_names is empty")
                .isInstanceOfSatisfying(
                        BackendException.class, e -> assertThat(e.isTransient()).isTrue());
        assertThat(safety(backend)).isEqualTo(Safety.EFFICIENCY);
        assertThat(((RenewTogether) backend).renew(renewal, time.inMillis(10_000)))
                .hasOnlyElementsOfType(HoldState.Unknown.class);
        assertThat(primary.number("SELECT count(*) FROM holdfast_locks WHERE name = 'refused'"))
                .isZero();

        standby.replicateFrom(primary);
        primary.setSynchronousStandbys("*");
        Wait.until(
                "a renewal is confirmed",
                () -> ((RenewTogether) backend)
                                .renew(renewal, time.inMillis(10_000))
                                .get(0)
                        instanceof HoldState.Held);
        assertThat(safety(backend)).isEqualTo(Safety.CORRECTNESS);
    }

    @Test
    void durableStorageEarnsTheClaimWithoutFsync() throws Exception {
        TestServer server = closeLater(TestServer.start("fsync=off", "full_page_writes=off"));
        LockClient client = client(server.options().option("assume", "durable-storage"));
        assertThat(client.guarantees().safety()).isEqualTo(Safety.CORRECTNESS);
        assertThat(client.assumptions()).singleElement().asString().contains("fsync is off");
        try (Lease lease = client.acquire(LOCK)) {
            assertThat(lease.token()).isGreaterThan(CLOCK_TOKEN);
        }
        assertThat(client(server.options()).guarantees().safety()).isEqualTo(Safety.EFFICIENCY);
    }

    @Test
    void anotherClusterAtTheAddressIsRefusedUntilTheKnownOneStaysAway() throws Exception {
        TestServer known = closeLater(TestServer.start());
        TestServer other = closeLater(TestServer.start());
        AtomicReference<TestServer> current = new AtomicReference<>(known);
        Link link = closeLater(Link.to(() -> current.get().node().address()));
        LockBackend backend = backend(TestServer.options(link.address()));
        Hold held = grant(backend, "held");

        for (TestServer target : List.of(other, known, other)) {
            current.set(target);
            link.cut();
            link.mend();
            if (target.equals(known)) {
                Wait.until("the lease is renewed", () -> outcome(held).startsWith("Held"));
                grant(backend, "again");
            } else {
                Wait.until("the cluster is refused", () -> outcome(held).contains("another database"));
                assertThat(other.query("SELECT to_regclass('holdfast_locks')")).containsOnlyNulls();
            }
            assertThat(safety(backend)).isEqualTo(Safety.CORRECTNESS);
        }

        time.skip(Duration.ofSeconds(31));
        Wait.until("the lease has ended", () -> outcome(held).startsWith("Lost"));
        assertThat(grant(backend, "x").token().orElseThrow()).isGreaterThan(CLOCK_TOKEN);
        assertThat(safety(backend)).isEqualTo(Safety.EFFICIENCY);
    }

    private boolean canInspect(LockBackend backend) throws InterruptedException {
        try {
            return ((Inspection) backend).heldLocks(time.inMillis(10_000)).isPresent();
        } catch (BackendException disconnected) {
            return false;
        }
    }

    private String outcome(Hold hold) throws InterruptedException {
        try {
            return hold.renew(LEASE, time.inMillis(1000)).toString();
        } catch (BackendException e) {
            return String.valueOf(e.getMessage());
        }
    }
}
