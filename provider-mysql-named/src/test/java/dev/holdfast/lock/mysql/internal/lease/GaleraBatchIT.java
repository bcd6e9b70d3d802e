package dev.holdfast.lock.mysql.internal.lease;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.mysql.TestServer;
import dev.holdfast.lock.testing.GaleraCluster;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests batches on Galera, where one name's conflict with another node rolls back the whole statement. */
@Tag("full")
class GaleraBatchIT {
    private static GaleraCluster cluster;

    @BeforeAll
    static void start() throws Exception {
        cluster = GaleraCluster.start(TestServer.PASSWORD, TestServer.SCHEMA);
    }

    @AfterAll
    static void stop() {
        cluster.close();
    }

    @Nested
    class Batches extends LeaseBatchContract {
        Batches() {
            super(new TestServer(cluster.nodes().get(0)), "mariadb");
        }

        @Test
        void conflictsBetweenNodesReachNoCaller() throws Exception {
            List<LockClient> clients = cluster.nodes().stream()
                    .map(node -> open(new TestServer(node).options().option("operation-timeout", "20s")))
                    .toList();
            try {
                new OverlappingLoad().run(clients);
            } finally {
                clients.forEach(LockClient::close);
            }
            long conflicts = 0;
            for (var node : cluster.nodes()) {
                conflicts += Long.parseLong(cluster.status(node, "wsrep_local_cert_failures"))
                        + Long.parseLong(cluster.status(node, "wsrep_local_bf_aborts"));
            }
            assertThat(conflicts).isPositive();
        }
    }
}
