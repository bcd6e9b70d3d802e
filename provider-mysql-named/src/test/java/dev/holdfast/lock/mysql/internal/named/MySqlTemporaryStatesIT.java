package dev.holdfast.lock.mysql.internal.named;

import static dev.holdfast.lock.mysql.Clients.open;
import static dev.holdfast.lock.mysql.Clients.request;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.mysql.Clients;
import dev.holdfast.lock.mysql.Intercepted;
import dev.holdfast.lock.mysql.MySqlLockProvider;
import dev.holdfast.lock.mysql.TestServer;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.sql.SQLException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests that a temporary state of the server never ends a wait early. */
class MySqlTemporaryStatesIT {
    private final TestServer server = TestServer.shared();

    @AfterEach
    void restore() throws SQLException {
        server.run(
                "SET GLOBAL offline_mode=OFF, transaction_read_only=OFF",
                "SET SESSION transaction_read_only=OFF",
                "ALTER SCHEMA app READ ONLY=0",
                "DROP USER IF EXISTS ordinary",
                "DROP TRIGGER IF EXISTS failing",
                "DROP TABLE IF EXISTS errors");
    }

    @ParameterizedTest
    @CsvSource({
        "SET GLOBAL offline_mode=ON, SET GLOBAL offline_mode=OFF, 3032",
        "SET GLOBAL transaction_read_only=ON, SET GLOBAL transaction_read_only=OFF, 1792",
        "ALTER SCHEMA app READ ONLY=1, ALTER SCHEMA app READ ONLY=0, 3989"
    })
    void waitOutlastsMaintenance(String begin, String end, int error) throws Exception {
        server.run(
                "CREATE USER ordinary IDENTIFIED BY '" + TestServer.PASSWORD + "'", "GRANT ALL ON app.* TO ordinary");
        try (LockClient client = open(server.options().user("ordinary"))) {
            server.run(begin);
            // Some settings apply only to new sessions.
            for (String id : server.query("SELECT ID FROM information_schema.PROCESSLIST WHERE USER='ordinary'")) {
                server.killIfPresent(id);
            }
            CompletableFuture<Lease> waiter =
                    Background.start(() -> client.acquire(request("patient").waitForever()));
            Wait.until("the server has sent the error three times", () -> waiter.isDone() || raised(error) >= 3);
            server.run(end);
            assertThat(waiter.get(20, TimeUnit.SECONDS).isHeld()).isTrue();
        }
    }

    private long raised(int error) throws SQLException {
        return server.queryNumber(
                "SELECT SUM_ERROR_RAISED FROM performance_schema.events_errors_summary_global_by_error"
                        + " WHERE ERROR_NUMBER=" + error);
    }

    /** A trigger makes the server send errors whose real causes are hard to produce. */
    @Test
    void temporaryErrorsAreTransientAndOthersAreNot() throws Exception {
        LockBackend backend = new MySqlLockProvider().open(server.options().build(), Wait.TIME);
        try {
            server.run(
                    "CREATE TABLE errors AS SELECT 0 AS code",
                    "CREATE TRIGGER failing BEFORE UPDATE ON holdfast_token FOR EACH ROW BEGIN"
                            + " DECLARE next INT DEFAULT (SELECT code FROM errors);"
                            + " SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO=next; END");
            for (int error : new int[] {
                1015, 1021, 1036, 1047, 1114, 1135, 1180, 1206, 1297, 1412, 1461, 1615, 1637, 1689, 1969, 3015, 3019,
                3024, 3100, 3101, 3675, 3781, 3796, 3797, 3798, 3799, 3985, 4081, 4082, 9001
            }) {
                assertThat(isTransient(backend, error)).as("error " + error).isTrue();
            }
            assertThat(isTransient(backend, 1142)).isFalse();
        } finally {
            backend.close();
        }
    }

    private boolean isTransient(LockBackend backend, int error) throws SQLException {
        server.run("UPDATE errors SET code=" + error);
        BackendException failure = catchThrowableOfType(
                BackendException.class,
                () -> backend.acquire(TestAttempt.of("error-" + error, Clients.LEASE), Wait.inMillis(20_000)));
        assertThat(failure.getCause())
                .isInstanceOfSatisfying(
                        SQLException.class, e -> assertThat(e.getErrorCode()).isEqualTo(error));
        return failure.isTransient();
    }

    /** A missing privilege lowers the guarantees. A temporary error in the same query must not. */
    @Test
    void temporaryErrorInAProbeIsNoEvidence() {
        assertThatThrownBy(() -> open(Intercepted.failing(server.dataSource(), "SHOW Replica STATUS", 1205)))
                .isInstanceOf(LockUnavailableException.class)
                .hasMessageContaining("1205");
    }

    /** A server that shuts down, or a proxy that loses it, closes connections at any point. */
    @Test
    void connectionThatEndsInTheTlsHandshakeIsAnOutage() throws Exception {
        try (ServerSocket relay = new ServerSocket(0, 5, InetAddress.getLoopbackAddress())) {
            var unused = Background.start(() -> {
                while (true) {
                    closeAfterClientHello(relay);
                }
            });
            InetSocketAddress address = new InetSocketAddress(relay.getInetAddress(), relay.getLocalPort());
            assertThatThrownBy(() -> open(TestServer.options(address).option("ssl-mode", "required")))
                    .isInstanceOf(LockUnavailableException.class);
        }
    }

    /** MySQL Router sends this error in place of the handshake while its cluster has no primary. */
    @Test
    void routerWithoutAServerIsAnOutage() throws Exception {
        byte[] text = "Can't connect to remote MySQL server".getBytes(StandardCharsets.US_ASCII);
        byte[] header = {(byte) (text.length + 3), 0, 0, 0, (byte) 0xff, (byte) 2003, 2003 >> 8};
        try (ServerSocket router = new ServerSocket(0, 5, InetAddress.getLoopbackAddress())) {
            var unused = Background.start(() -> {
                while (true) {
                    try (Socket client = router.accept()) {
                        client.getOutputStream().write(header);
                        client.getOutputStream().write(text);
                    }
                }
            });
            InetSocketAddress address = new InetSocketAddress(router.getInetAddress(), router.getLocalPort());
            assertThatThrownBy(() -> open(TestServer.options(address)))
                    .isInstanceOf(LockUnavailableException.class)
                    .hasMessageContaining("remote MySQL server");
        }
    }

    private void closeAfterClientHello(ServerSocket relay) throws IOException {
        try (Socket client = relay.accept();
                Socket real = new Socket(
                        server.address().getHostString(), server.address().getPort())) {
            byte[] header = real.getInputStream().readNBytes(4);
            client.getOutputStream().write(header);
            client.getOutputStream().write(real.getInputStream().readNBytes(header[0] & 0xff));
            InputStream in = client.getInputStream();
            // The request for TLS has 36 bytes, and the length of a TLS record follows three more.
            in.skipNBytes(36 + 3);
            in.skipNBytes(in.read() << 8 | in.read());
        }
    }
}
