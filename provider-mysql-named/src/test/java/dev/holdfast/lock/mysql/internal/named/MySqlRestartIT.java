package dev.holdfast.lock.mysql.internal.named;

import static dev.holdfast.lock.mysql.Clients.open;
import static dev.holdfast.lock.mysql.Clients.request;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Fencing;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockRefusedException;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.Require;
import dev.holdfast.lock.mysql.MySqlLockProvider;
import dev.holdfast.lock.mysql.TestServer;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.testcontainers.images.builder.Transferable;

/** Tests servers that restart with another configuration, or without their latest commits. */
@Tag("full")
class MySqlRestartIT {
    @Test
    void firstGrantAfterARestartUsesAProbeOfTheNewProcess() throws Exception {
        try (TestServer server = TestServer.with()) {
            server.run("SET PERSIST_ONLY innodb_flush_log_at_trx_commit=0");
            try (LockClient client =
                    LockClient.open(new MySqlLockProvider(), server.options().build(), Require.correctness())) {
                // A short lease shortens the time for which the session stays idle.
                client.acquire(request("short")).close();
                // Once the idle session is closed, no failed connection reveals the restart.
                Wait.until("the idle session is closed", () -> server.sessions() == 0);
                server.node().kill();
                server.node().restart();
                assertThatThrownBy(() -> client.acquire(request("restarted")))
                        .isInstanceOf(LockRefusedException.class)
                        .hasMessageContaining("innodb_flush_log_at_trx_commit");
            }
        }
    }

    /** Aurora readers set only this variable. */
    @Test
    void innodbReadOnlyServerIsRefused() throws Exception {
        try (TestServer server = TestServer.with();
                LockClient openedBefore = open(server.options().option("fencing", "none"))) {
            server.node()
                    .container()
                    .copyFileToContainer(
                            Transferable.of("[mysqld]\ninnodb_read_only=ON\n", 0644), "/etc/mysql/conf.d/reader.cnf");
            // A read-only InnoDB cannot recover from a crash.
            server.run("SET GLOBAL innodb_fast_shutdown=0", "SHUTDOWN");
            Wait.until(
                    "the server has stopped", () -> !server.node().container().isRunning());
            server.node().restart();
            assertThat(server.queryOne("SELECT CONCAT(@@innodb_read_only, @@read_only)"))
                    .isEqualTo("10");

            assertThatThrownBy(() -> open(server.options().option("fencing", "none")))
                    .isInstanceOf(LockConfigurationException.class)
                    .hasMessageContaining("read-only");
            assertThatThrownBy(() -> openedBefore.acquire(request("reader").waitUpTo(Duration.ofSeconds(2))))
                    .isInstanceOf(LockUnavailableException.class)
                    .hasMessageContaining("read-only");
        }
    }

    @Test
    void tokensRiseAfterACrashThatLosesCommits() throws Exception {
        try (TestServer server = TestServer.with("--innodb-flush-log-at-trx-commit=0")) {
            long surviving;
            long highest = 0;
            try (LockClient client = open(server.options())) {
                assertThat(client.guarantees().fencing()).isEqualTo(Fencing.ORDERED);
                try (Lease first = client.acquire(request("crash"))) {
                    surviving = first.token();
                }
                for (int i = 0; i < 50; i++) {
                    try (Lease lease = client.acquire(request("crash"))) {
                        assertThat(lease.token()).isGreaterThan(highest);
                        highest = lease.token();
                    }
                }
            }
            // A power loss may lose nothing, because InnoDB also flushes its log whenever it writes a page.
            server.run("UPDATE holdfast_token SET token = LEAST(token, " + surviving + ")", "FLUSH ENGINE LOGS");
            server.node().kill();
            server.node().restart();
            assertThat(server.queryNumber("SELECT MAX(token) FROM holdfast_token"))
                    .as("the counter after the crash")
                    .isLessThan(highest);
            try (LockClient client = open(server.options());
                    Lease lease = client.acquire(request("crash"))) {
                assertThat(lease.token()).isGreaterThan(highest);
            }
        }
    }
}
