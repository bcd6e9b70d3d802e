package dev.holdfast.lock.mysql.internal.named;

import static dev.holdfast.lock.mysql.Clients.open;
import static dev.holdfast.lock.mysql.Clients.request;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.mysql.TestServer;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.springframework.jdbc.datasource.DelegatingDataSource;

/** Tests which session a lock gets while a new session is still opening. */
class MySqlSlowLoginIT {
    private final TestServer server = TestServer.shared();
    /** The first login is immediate, and each further one waits for a permit. */
    private final Semaphore logins = new Semaphore(1);

    private final DelegatingDataSource source = new DelegatingDataSource(server.dataSource()) {
        @Override
        public Connection getConnection() throws SQLException {
            logins.acquireUninterruptibly();
            return super.getConnection();
        }
    };

    @AfterEach
    void finishLogins() {
        logins.release(100);
    }

    @Test
    void lockWaitsForItsOwnSession() throws Exception {
        try (LockClient client = open(source, "sessions", "2", "operation-timeout", "20s");
                Lease first = client.acquire(request("login-1"))) {
            CompletableFuture<Lease> pending =
                    Background.start(() -> client.acquire(request("login-2").waitUpTo(Duration.ofSeconds(20))));
            Wait.until("the second session is opening", logins::hasQueuedThreads);
            // An inspection checks the first session out and in again.
            assertThat(client.inspect(first.name())).isPresent();
            logins.release();
            try (Lease second = pending.get(20, TimeUnit.SECONDS)) {
                assertThat(server.holder(second.name())).isNotEqualTo(server.holder(first.name()));
            }
        }
    }

    @Test
    void lockSharesASessionIfTheLoginHangs() throws Exception {
        try (LockClient client = open(source, "sessions", "2", "operation-timeout", "1s");
                Lease first = client.acquire(request("hung-1"));
                Lease second = client.acquire(request("hung-2").waitUpTo(Duration.ZERO))) {
            assertThat(logins.hasQueuedThreads()).isTrue();
            assertThat(server.holder(second.name())).isEqualTo(server.holder(first.name()));
        }
    }
}
