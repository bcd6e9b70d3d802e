package dev.holdfast.lock.mysql;

import static dev.holdfast.lock.mysql.Clients.open;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Fills the disk of the binary log. Commits then wait for space, and keep their row locks. */
@Tag("full")
class MySqlFullDiskIT {
    /** Docker gives every container this small file system. */
    private static final String DISK = "/dev/shm";

    @Test
    void lockWaitTimeoutNamesStalledCommits() throws Exception {
        LockRequest request = LockRequest.of("full-disk");
        try (TestServer server = TestServer.with("--log-bin=" + DISK + "/binlog");
                LockClient client =
                        open(server.options().option("lease-table", "true").option("operation-timeout", "4s"))) {
            server.run("CREATE TABLE documents (body TEXT)");
            client.acquire(request).close();
            server.node().container().execInContainer("sh", "-c", "cat /dev/zero > " + DISK + "/filler");
            // This commit is larger than the space that is left in the log's last block.
            var unused = Background.start(() -> {
                server.run("INSERT INTO documents VALUES (REPEAT('x', 65535))");
                return true;
            });
            Wait.until(
                    "the commit waits for space",
                    () -> server.node().container().getLogs().contains("Disk is full"));

            Throwable failure = Wait.untilFailureContains("error 1205", () -> client.tryAcquire(request));

            assertThat(failure)
                    .isInstanceOf(LockUnavailableException.class)
                    .hasMessageContaining("commits have stalled")
                    .hasMessageContaining("disk");
        }
    }
}
