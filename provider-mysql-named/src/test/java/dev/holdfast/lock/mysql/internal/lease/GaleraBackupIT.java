package dev.holdfast.lock.mysql.internal.lease;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.mysql.TestServer;
import dev.holdfast.lock.testing.GaleraCluster;
import java.sql.Connection;
import java.sql.Statement;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A node that is locked for a backup applies no commit of the others, and so delays every statement. */
@Tag("full")
class GaleraBackupIT {
    @Test
    void retriesDoNotFillTheNodeWithSessions() throws Exception {
        try (GaleraCluster cluster = GaleraCluster.start(TestServer.PASSWORD, TestServer.SCHEMA)) {
            TestServer node = new TestServer(cluster.nodes().get(0));
            TestServer other = new TestServer(cluster.nodes().get(1));
            try (LockClient rival = LeaseTableFixture.open(other.options());
                    LockClient client = LeaseTableFixture.open(
                            node.options().option("connections", "4").option("operation-timeout", "1s"));
                    Connection admin = node.admin();
                    Statement backup = admin.createStatement()) {
                backup.execute("FLUSH TABLES WITH READ LOCK");
                long earlier = LeaseTableFixture.tokenOf(rival, LeaseTableFixture.JOB);
                for (int i = 0; i < 20; i++) {
                    assertThatThrownBy(() -> client.tryAcquire(LeaseTableFixture.JOB))
                            .isInstanceOf(LockUnavailableException.class);
                }
                // Twice the pool, the check of the address, the backup and this query.
                assertThat(node.queryNumber("SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE USER = 'root'"))
                        .isLessThanOrEqualTo(11);
                backup.execute("UNLOCK TABLES");
                assertThat(LeaseTableFixture.tokenOf(client, LeaseTableFixture.JOB))
                        .isGreaterThan(earlier);
            }
        }
    }
}
