package dev.holdfast.lock.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.internal.SystemTime;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.Tls;
import dev.holdfast.lock.testing.CertificateAuthority.Identity;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Tests servers that close the connection during or after the TLS handshake before their alert arrives, as happens
 * without a client certificate.
 */
@Timeout(30)
class HandshakeTest {
    enum Closing {
        RESET_DURING_HANDSHAKE,
        END_OF_STREAM_DURING_HANDSHAKE,
        RESET_AFTER_HANDSHAKE
    }

    private final TimeSource time = new SystemTime();
    private final AtomicInteger connections = new AtomicInteger();

    @TempDir
    Path dir = Path.of("");

    private static Tls tls(String query) {
        LockOptions.Reader in =
                LockOptions.parse("any://localhost?tls=true" + query).reader(Tls.OPTIONS);
        return Tls.read(in).orElseThrow();
    }

    /** Closes the given number of connections, during or after the handshake, and then responds. */
    private void serve(ServerSocket server, SSLContext context, int times, Closing closing) {
        time.execute(() -> {
            while (!server.isClosed()) {
                try (Socket plain = server.accept()) {
                    boolean responds = connections.incrementAndGet() > times;
                    if (!responds) {
                        plain.setSoLinger(true, 0);
                    }
                    if (responds || closing == Closing.RESET_AFTER_HANDSHAKE) {
                        SSLSocket secured =
                                (SSLSocket) context.getSocketFactory().createSocket(plain, null, false);
                        secured.startHandshake();
                        if (responds) {
                            secured.getOutputStream()
                                    .write(secured.getInputStream().read());
                        }
                    } else if (closing == Closing.END_OF_STREAM_DURING_HANDSHAKE) {
                        plain.shutdownOutput();
                        plain.getInputStream().readAllBytes();
                    } else {
                        int unused = plain.getInputStream().read();
                    }
                } catch (IOException e) {
                    // The client closed the connection, or the test has ended.
                }
            }
        });
    }

    private void connectWithTls(int times, Closing closing) throws Exception {
        CertificateAuthority authority = CertificateAuthority.create(dir, "authority");
        Identity identity = authority.issue("server", "localhost");
        try (ServerSocket server = new ServerSocket(0, 50, InetAddress.getLoopbackAddress())) {
            serve(
                    server,
                    tls("&tls-cert=" + identity.certificate() + "&tls-key=" + identity.key())
                            .context(),
                    times,
                    closing);
            tls("&tls-ca=" + authority.certificate())
                    .greet(
                            List.of(new InetSocketAddress("localhost", server.getLocalPort())),
                            new byte[] {1},
                            List.of(),
                            time,
                            time.nanoTime() + Duration.ofSeconds(10).toNanos());
        }
    }

    @ParameterizedTest
    @EnumSource
    void oneClosedConnectionIsNotARefusal(Closing closing) throws Exception {
        connectWithTls(1, closing);
        assertThat(connections).hasValue(2);
    }

    @ParameterizedTest
    @EnumSource
    void repeatedlyClosedConnectionsAreARefusal(Closing closing) {
        assertThatThrownBy(() -> connectWithTls(Integer.MAX_VALUE, closing))
                .isInstanceOfSatisfying(
                        BackendException.class, e -> assertThat(e.kind()).isEqualTo(BackendException.Kind.REFUSED))
                .hasMessageContaining("the server closes every connection before responding")
                .hasMessageContaining("check tls-ca, tls-cert and tls-key");
    }
}
