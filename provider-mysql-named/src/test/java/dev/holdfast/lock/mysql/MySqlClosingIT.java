package dev.holdfast.lock.mysql;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.mysql.internal.server.MySqlSettings;
import dev.holdfast.lock.mysql.internal.server.SqlSession;
import dev.holdfast.lock.tck.nodes.Link;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** Tests the end of a client's connections, with default options. */
class MySqlClosingIT {
    @Test
    void closingWaitsOutTheMinimumHoldOfANamedLock() throws Exception {
        Duration minimum = Duration.ofSeconds(2);
        long start;
        try (LockClient client = Clients.open()) {
            start = Wait.TIME.nanoTime();
            client.run(LockRequest.of("hourly").holdAtLeast(minimum), lease -> {});
        }
        assertThat(Wait.since(start)).isGreaterThan(minimum);
    }

    @Test
    void anEncryptedConnectionIsAbortedWithoutTheServer() throws Exception {
        TestServer server = TestServer.shared();
        try (Link link = Link.to(server::address)) {
            var source = Clients.driverSource(
                    MySqlSettings.read(TestServer.options(link.address()).build()));
            try {
                Connection connection = source.connect(120_000);
                try (var cipher = connection.createStatement().executeQuery("SHOW STATUS LIKE 'Ssl_cipher'")) {
                    assertThat(cipher.next()).isTrue();
                    assertThat(cipher.getString(2)).isNotEmpty();
                }
                CompletableFuture<Throwable> blocked =
                        Clients.failureOf(() -> connection.createStatement().execute("DO SLEEP(15)"));
                Wait.until(
                        "the statement runs",
                        () -> !server.query("SELECT ID FROM information_schema.PROCESSLIST WHERE INFO='DO SLEEP(15)'")
                                .isEmpty());
                link.hold();

                Background.start(() -> {
                            SqlSession.abort(connection);
                            return true;
                        })
                        .get(20, TimeUnit.SECONDS);

                assertThat(blocked.get(20, TimeUnit.SECONDS)).isInstanceOf(SQLException.class);
            } finally {
                source.close();
            }
        }
    }

    @Test
    void aHolderLearnsOfItsSessionsEndLongBeforeItsRenewal() throws Exception {
        try (LockClient client = Clients.open()) {
            Lease held = client.acquire(LockRequest.of("watched").lease(Duration.ofHours(1)));

            TestServer.shared().killHolder(held.name());

            Wait.until("the holder is told", () -> !held.isHeld());
        }
    }
}
