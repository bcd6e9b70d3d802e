package dev.holdfast.lock.redis.client.jedis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.internal.SystemTime;
import dev.holdfast.lock.spi.TimeSource;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketException;
import java.time.Duration;
import jdk.net.ExtendedSocketOptions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.OS;

/** Tests the socket against a server that sends one byte and disconnects without reading. */
@Timeout(30)
class DeadlineSocketTest {
    private final TimeSource time = new SystemTime();

    private DeadlineSocket refused() throws IOException {
        try (ServerSocket server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            DeadlineSocket client = new DeadlineSocket(time);
            client.connect(server.getLocalSocketAddress());
            client.setDeadline(time.nanoTime() + Duration.ofSeconds(10).toNanos());
            try (Socket accepted = server.accept()) {
                accepted.getOutputStream().write('!');
                accepted.setSoLinger(true, 0);
            }
            return client;
        }
    }

    @Test
    void theLastResponseIsReadableAfterAFailedWriteDuringLogin() throws IOException {
        try (DeadlineSocket client = refused()) {
            client.getOutputStream().write(1);
            client.getOutputStream().write(1);
            assertThat(client.getInputStream().read()).isEqualTo('!');
        }
    }

    @Test
    void anIdleConnectionSendsKeepAlives() throws IOException {
        try (ServerSocket server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
                DeadlineSocket client = new DeadlineSocket(time)) {
            client.enableKeepAlive();
            client.connect(server.getLocalSocketAddress());
            assertThat(client.getKeepAlive()).isTrue();
            // Older JDKs lack this option on Windows.
            if (!OS.WINDOWS.isCurrentOs() || client.supportedOptions().contains(ExtendedSocketOptions.TCP_KEEPIDLE)) {
                assertThat(client.getOption(ExtendedSocketOptions.TCP_KEEPIDLE)).isLessThanOrEqualTo(60);
            }
        }
    }

    @Test
    void afterLoginAWriteFailsImmediately() throws IOException {
        try (DeadlineSocket client = refused()) {
            client.markLoggedIn();
            assertThatThrownBy(() -> client.getOutputStream().write(1)).isInstanceOf(SocketException.class);
        }
    }
}
