package dev.holdfast.lock.mysql.internal.named;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.mysql.cj.jdbc.MysqlDataSource;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.mysql.Clients;
import dev.holdfast.lock.mysql.MySqlLockProvider;
import dev.holdfast.lock.mysql.TestServer;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests an acquire that has taken its named lock, and can then neither draw a token nor release the lock. */
class MySqlFailedGrantIT {
    private static final Duration LEASE = Duration.ofMinutes(10);
    private static final int QUERIES_PER_HOUR = 100;
    private static final String NAME = "no-token";

    private final TestServer server = TestServer.shared();

    @AfterEach
    void dropUser() throws SQLException {
        server.run("DROP USER IF EXISTS rationed");
    }

    @Test
    void sessionIsClosedIfTheServerRejectsTheRollback() throws Exception {
        server.run(
                "CREATE USER rationed IDENTIFIED BY 'rationed' WITH MAX_QUERIES_PER_HOUR " + QUERIES_PER_HOUR,
                "GRANT ALL ON " + TestServer.SCHEMA + ".* TO rationed");
        MysqlDataSource source = server.dataSource();
        source.setUser("rationed");
        source.setPassword("rationed");
        LockOptions options =
                Clients.namedLocks().option("operation-timeout", "20s").build();
        // Without timers, the client does not close the session merely because it is idle.
        LockBackend backend = MySqlLockProvider.on(source).open(options, new ManualTimers());
        try (Connection sameUser = source.getConnection();
                Connection admin = server.admin();
                Statement blocker = admin.createStatement()) {
            admin.setAutoCommit(false);
            blocker.execute("SELECT token FROM holdfast_token WHERE slot=" + MySqlNames.slot(NAME) + " FOR UPDATE");
            CompletableFuture<AcquireResult> acquire =
                    Background.start(() -> backend.acquire(TestAttempt.of(NAME, LEASE), Wait.in(LEASE)));
            String drawingTokens = "SELECT COUNT(*) FROM information_schema.PROCESSLIST"
                    + " WHERE USER='rationed' AND INFO LIKE 'UPDATE%'";
            Wait.until("the acquire waits for its counter", () -> server.queryNumber(drawingTokens) == 1);
            assertThatThrownBy(() -> useUpQueries(sameUser)).hasMessageContaining("max_questions");
            assertThat(server.isFree(NAME)).isFalse();

            server.run("KILL QUERY " + server.holder(NAME));

            assertThatThrownBy(() -> acquire.get(20, TimeUnit.SECONDS)).hasCauseInstanceOf(BackendException.class);
            Wait.until("the lock is free", () -> server.isFree(NAME));
        } finally {
            backend.close();
        }
    }

    private static void useUpQueries(Connection connection) throws SQLException {
        try (Statement statement = connection.createStatement()) {
            for (int i = 0; i <= QUERIES_PER_HOUR; i++) {
                statement.execute("DO 1");
            }
        }
    }
}
