package dev.holdfast.lock.mysql.internal.named;

import static dev.holdfast.lock.mysql.Clients.open;
import static dev.holdfast.lock.mysql.Clients.request;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.mysql.cj.jdbc.MysqlDataSource;
import com.zaxxer.hikari.HikariDataSource;
import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.Safety;
import dev.holdfast.lock.mysql.TestServer;
import dev.holdfast.lock.tck.nodes.Link;
import dev.holdfast.lock.testing.Wait;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests setups with more than one server, in which two clients could take the same lock on different servers. */
class MySqlTopologyIT {
    private static LockOptions.Builder as(String user, TestServer server) {
        return server.options().user(user);
    }

    private static Safety safety(LockOptions.Builder options) {
        try (LockClient client = open(options)) {
            return client.guarantees().safety();
        }
    }

    /** One test, because each step needs the replication state that the previous step left. */
    @Test
    @Tag("full")
    void replicationIsDetectedOnTheSourceAndOnTheReplica() throws Exception {
        try (TestServer source = TestServer.with("--log-bin=binlog", "--server-id=1");
                TestServer replica = TestServer.with("--server-id=2")) {
            for (String user : List.of("plain", "client", "slave")) {
                replica.run(
                        "CREATE USER " + user + " IDENTIFIED BY '" + TestServer.PASSWORD + "'",
                        "GRANT ALL ON app.* TO " + user);
            }
            replica.run("GRANT REPLICATION CLIENT ON *.* TO client", "GRANT REPLICATION SLAVE ON *.* TO slave");
            source.run(
                    "CREATE USER least IDENTIFIED BY '" + TestServer.PASSWORD + "'",
                    "GRANT ALL ON app.* TO least",
                    "GRANT REPLICATION CLIENT ON *.* TO least");
            assertThat(safety(as("least", source))).as("replicas not visible").isEqualTo(Safety.EFFICIENCY);
            source.run("GRANT SELECT (PROCESSLIST_COMMAND) ON performance_schema.threads TO least");
            assertThat(safety(as("least", source))).isEqualTo(Safety.CORRECTNESS);
            assertThat(safety(source.options())).isEqualTo(Safety.CORRECTNESS);
            assertThat(safety(as("client", replica))).isEqualTo(Safety.CORRECTNESS);
            assertThat(safety(as("slave", replica))).isEqualTo(Safety.CORRECTNESS);

            try (LockClient openedBefore = open(replica.options())) {
                Lease held = openedBefore.acquire(request("held"));
                replica.replicateFrom(source);
                for (String user : List.of("root", "client")) {
                    assertThatThrownBy(() -> open(as(user, replica)))
                            .isInstanceOf(LockConfigurationException.class)
                            .hasMessageContaining("writable replica")
                            .hasMessageContaining("assume=one-writer");
                }
                assertThat(safety(as("slave", replica))).isEqualTo(Safety.EFFICIENCY);
                assertThat(safety(as("plain", replica))).isEqualTo(Safety.EFFICIENCY);
                assertThat(safety(replica.options().option("assume", "one-writer")))
                        .isEqualTo(Safety.EFFICIENCY);
                assertThat(safety(source.options())).isEqualTo(Safety.EFFICIENCY);
                Wait.until("the replica reads the log", () -> safety(as("least", source)) == Safety.EFFICIENCY);

                Wait.until("the periodic probe ends the lease", () -> !held.isHeld());
                assertThatThrownBy(() -> openedBefore.tryAcquire(request("next").waitUpTo(Duration.ZERO)))
                        .isInstanceOf(LockUnavailableException.class)
                        .hasMessageContaining("writable replica");
            }

            replica.run("STOP REPLICA");
            for (String id : source.query("SELECT ID FROM information_schema.PROCESSLIST WHERE USER='replicator'")) {
                source.run("KILL " + id);
            }
            Wait.until(
                    "the source lists no replica",
                    () -> source.query("SHOW REPLICAS").isEmpty());
            assertThat(safety(source.options())).as("replica disconnected").isEqualTo(Safety.EFFICIENCY);
            try (LockClient stopped = open(as("slave", replica))) {
                assertThat(stopped.guarantees().exclusion()).isEmpty();
            }

            replica.run("RESET REPLICA ALL");
            try (LockClient promoted = open(as("slave", replica))) {
                assertThat(promoted.guarantees().exclusion()).contains(Fault.CLIENT_CRASH);
                assertThat(promoted.guarantees().safety()).isEqualTo(Safety.EFFICIENCY);
            }
        }
    }

    @Test
    void sessionOnAnotherServerEndsOldLeasesAndLowersGuarantees() throws Exception {
        AtomicBoolean moved = new AtomicBoolean();
        TestServer first = TestServer.shared();
        TestServer second = TestServer.second();
        try (Link link = Link.to(() -> (moved.get() ? second : first).address());
                LockClient client = open(TestServer.options(link.address()).option("sessions", "32"))) {
            Lease onFirst = client.acquire(LockRequest.of("first"));
            moved.set(true);
            // The first session holds a lock, so the client opens another one.
            Lease onSecond = client.acquire(LockRequest.of("second"));
            assertThat(second.isFree("second")).isFalse();
            assertThat(client.guarantees().safety()).isEqualTo(Safety.EFFICIENCY);
            assertThat(client.observations()).anyMatch(line -> line.contains("server_uuid"));
            assertThat(onFirst.isHeld()).isFalse();
            assertThat(onSecond.isHeld()).isTrue();

            moved.set(false);
            List<Lease> more = new ArrayList<>();
            Wait.until("a further session reaches the first server again", () -> {
                more.add(client.acquire(LockRequest.of("more-" + more.size())));
                return client.guarantees().exclusion().isEmpty();
            });
        } finally {
            first.resetCounters(100);
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"jdbc:mysql:loadbalance://%1$s:%2$d,%1$s:%3$d", "jdbc:mysql://%1$s:%2$d,%1$s:%3$d"})
    void dataSourceThatCanWriteToSeveralHostsIsRefused(String url) throws Exception {
        try (Link secondHost = Link.to(TestServer.shared()::address);
                HikariDataSource pool = pool(url, secondHost)) {
            assertThatThrownBy(() -> open(pool))
                    .isInstanceOf(LockConfigurationException.class)
                    .hasMessageContaining("JDBC URL")
                    .hasMessageNotContaining(TestServer.PASSWORD);
        }
    }

    @Test
    void multiHostDataSourceWithOneWriterIsAcceptedButCanFailOver() throws Exception {
        try (Link secondHost = Link.to(TestServer.shared()::address);
                HikariDataSource replication = pool("jdbc:mysql:replication://%1$s:%2$d,%1$s:%3$d", secondHost);
                HikariDataSource failover = pool("jdbc:mysql://%1$s:%2$d,%1$s:%3$d", secondHost);
                LockClient a = open(replication, "tokens", "counter", "assume", "one-writer");
                LockClient b = open(failover, "tokens", "counter", "assume", "one-writer");
                Lease held = a.acquire(request("multi-host"))) {
            assertThat(b.tryAcquire(request(held.name()))).isEmpty();
            assertThat(a.guarantees().safety()).isEqualTo(Safety.EFFICIENCY);
            assertThat(b.guarantees().safety()).isEqualTo(Safety.EFFICIENCY);
        }
    }

    @Test
    void replicationUrlClaimsNoExclusion() throws Exception {
        String twoSources =
                "jdbc:mysql:replication://(host=%1$s,port=%2$d,type=source),(host=%1$s,port=%3$d,type=source)";
        try (Link secondHost = Link.to(TestServer.shared()::address);
                HikariDataSource pool = pool(twoSources, secondHost);
                LockClient client = open(pool, "assume", "no-failover")) {
            assertThat(client.guarantees().exclusion()).isEmpty();
            assertThat(client.guarantees().safety()).isNotEqualTo(Safety.CORRECTNESS);
        }
    }

    private static HikariDataSource pool(String url, Link secondHost) {
        InetSocketAddress first = TestServer.shared().address();
        MysqlDataSource source = new MysqlDataSource();
        source.setUrl(url.formatted(
                        first.getHostString(),
                        first.getPort(),
                        secondHost.address().getPort())
                + "/app?sslMode=DISABLED&allowPublicKeyRetrieval=true&user=root&password=" + TestServer.PASSWORD);
        HikariDataSource pool = new HikariDataSource();
        pool.setDataSource(source);
        pool.setMinimumIdle(0);
        return pool;
    }
}
