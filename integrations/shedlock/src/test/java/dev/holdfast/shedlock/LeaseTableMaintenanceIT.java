package dev.holdfast.shedlock;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.tck.nodes.Link;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.testing.GaleraCluster;
import dev.holdfast.lock.testing.Wait;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicReference;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.springframework.jdbc.core.JdbcTemplate;

/** Checks that no maintenance event lets a rival repeat a job. Eight jobs lock directly, and eight through the adapter. */
@Tag("full")
@Timeout(300)
class LeaseTableMaintenanceIT {
    private static final int JOBS = 8;
    private static final Started ALL = new Started(JOBS, JOBS);
    private static final Started NONE = new Started(0, 0);
    private static final Duration HOUR = Duration.ofHours(1);

    @AutoClose
    private static Node server;

    private final String namespace = UUID.randomUUID().toString();

    private record Started(int directly, int throughAdapter) {}

    @BeforeAll
    static void start() {
        server = MySql.start("--skip-log-bin");
    }

    @Test
    void aProxyRestarts() throws Exception {
        try (Link proxy = Link.to(server::address)) {
            assertNoJobRunsTwice(proxy.address(), proxy.address(), () -> resetConnections(proxy));
        }
    }

    @Test
    void theServerRestarts() throws Exception {
        assertNoJobRunsTwice(server.published(), server.published(), () -> {
            MySql.admin(server).execute("SHUTDOWN");
            Wait.until("the server has stopped", () -> !server.container().isRunning());
            server.restart();
        });
    }

    @Test
    void theServerCrashes() throws Exception {
        assertNoJobRunsTwice(server.published(), server.published(), () -> {
            server.kill();
            server.restart();
        });
    }

    @Test
    void aReplicaTakesOverInAPlannedSwitchover() throws Exception {
        AtomicReference<Node> primary = new AtomicReference<>();
        try (Node source = MySql.start("--server-id=1", "--gtid-mode=ON", "--enforce-gtid-consistency=ON");
                Node replica = MySql.start("--server-id=2", "--gtid-mode=ON", "--enforce-gtid-consistency=ON");
                Link proxy = Link.to(() -> primary.get().address())) {
            primary.set(source);
            JdbcTemplate from = MySql.admin(source);
            JdbcTemplate to = MySql.admin(replica);
            from.execute("RESET BINARY LOGS AND GTIDS");
            to.execute("SET GLOBAL super_read_only = ON");
            to.execute("CHANGE REPLICATION SOURCE TO SOURCE_HOST='"
                    + source.internalAddress().getHostString() + "', SOURCE_USER='root', SOURCE_PASSWORD='"
                    + MySql.PASSWORD + "', GET_SOURCE_PUBLIC_KEY=1");
            to.execute("START REPLICA");

            assertNoJobRunsTwice(proxy.address(), proxy.address(), () -> {
                from.execute("SET GLOBAL super_read_only = ON");
                String executed = from.queryForObject("SELECT @@global.gtid_executed", String.class);
                assertThat(to.queryForObject("SELECT WAIT_FOR_EXECUTED_GTID_SET(?, 60)", Integer.class, executed))
                        .isZero();
                to.execute("STOP REPLICA");
                to.execute("RESET REPLICA ALL");
                to.execute("SET GLOBAL read_only = OFF");
                primary.set(replica);
                resetConnections(proxy);
            });
        }
    }

    @Test
    void anInstanceIsReplacedWithinTheMinimumHoldTime() throws Exception {
        try (Instance old = new Instance(server.address())) {
            assertThat(old.startJobs(HOUR)).isEqualTo(ALL);
        }
        try (Instance successor = new Instance(server.address())) {
            assertThat(successor.startJobs(HOUR)).isEqualTo(NONE);
        }
    }

    @Test
    void theHoldersGaleraNodeIsLost() throws Exception {
        try (GaleraCluster cluster = GaleraCluster.start(MySql.PASSWORD, MySql.SCHEMA)) {
            List<Node> nodes = cluster.nodes();
            AtomicReference<Node> holdersNode = new AtomicReference<>(nodes.get(0));
            try (Link proxy = Link.to(() -> holdersNode.get().address())) {
                assertNoJobRunsTwice(proxy.address(), nodes.get(1).address(), () -> {
                    holdersNode.getAndSet(nodes.get(2)).kill();
                    Wait.until(
                            "the cluster has evicted the node",
                            () -> cluster.status(nodes.get(1), "wsrep_cluster_size")
                                    .equals("2"));
                });
            }
        }
    }

    private static void resetConnections(Link proxy) {
        proxy.cut();
        proxy.mend();
    }

    private interface Event {
        void happen() throws Exception;
    }

    private void assertNoJobRunsTwice(InetSocketAddress ofHolder, InetSocketAddress ofRival, Event event)
            throws Exception {
        try (Instance holder = new Instance(ofHolder);
                Instance rival = new Instance(ofRival)) {
            assertThat(holder.startJobs(Duration.ZERO)).isEqualTo(ALL);
            assertThat(rival.startJobs(Duration.ZERO)).as("before the event").isEqualTo(NONE);
            event.happen();
            rival.awaitServer();
            assertThat(rival.startJobs(Duration.ZERO)).as("after the event").isEqualTo(NONE);

            holder.finishJobs();
            Wait.until(
                    "the holder has released its locks",
                    () -> rival.client.heldLocks().orElseThrow().isEmpty());
            assertThat(rival.startJobs(Duration.ZERO)).as("at the next tick").isEqualTo(ALL);
        }
    }

    /** One instance of an application. */
    private final class Instance implements AutoCloseable {
        final LockClient client;
        private final LockProvider adapter;
        private final List<Runnable> releases = new ArrayList<>();

        Instance(InetSocketAddress at) {
            client = LockProviders.open(MySql.leaseTable(at) + "&namespace=" + namespace);
            adapter = new HoldfastLockProvider(client);
        }

        /** Starts each job whose lock is free. The jobs run until {@link #finishJobs}. */
        Started startJobs(Duration minimum) throws InterruptedException {
            List<Runnable> direct = new ArrayList<>();
            List<Runnable> adapted = new ArrayList<>();
            for (int job = 0; job < JOBS; job++) {
                LockRequest request = LockRequest.of("direct-" + job).lease(Duration.ofMinutes(5));
                client.tryAcquire(minimum.isZero() ? request : request.holdAtLeast(minimum))
                        .ifPresent(lease -> direct.add(lease::close));
                adapter.lock(new LockConfiguration(Instant.now(), "adapted-" + job, HOUR, minimum))
                        .ifPresent(lock -> adapted.add(lock::unlock));
            }
            releases.addAll(direct);
            releases.addAll(adapted);
            return new Started(direct.size(), adapted.size());
        }

        void finishJobs() {
            releases.forEach(Runnable::run);
            releases.clear();
        }

        void awaitServer() throws InterruptedException {
            client.run(LockRequest.of("ready").waitUpTo(Duration.ofMinutes(1)), lease -> {});
        }

        @Override
        public void close() {
            try (client) {
                finishJobs();
            }
        }
    }
}
