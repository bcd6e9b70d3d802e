package dev.holdfast.lock.mysql.internal.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.mysql.MySqlLockProvider;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;

/** Tests that servers whose named locks behave differently are refused. */
class MySqlDialectTest {
    /** old servers allow only one named lock per session. */
    @Test
    void otherProductsAndOldVersionsAreRefused() {
        for (String version : new String[] {
            "10.10.6-MariaDB-1", "5.5.5-10.6.12-MariaDB", "8.0.11-TiDB-v7.5.1", "5.7.44-log", "5.6.51", ""
        }) {
            assertThatThrownBy(() -> MySqlDialect.of(version))
                    .isInstanceOf(LockConfigurationException.class)
                    .hasMessageContaining(version);
        }
        for (String version : new String[] {"8.0.12", "8.4.3-log", "9.7.4", "26.1.0"}) {
            assertThat(MySqlDialect.of(version)).isEqualTo(MySqlDialect.MYSQL);
        }
        for (String version : new String[] {"5.5.5-10.11.6-MariaDB-1", "10.11.6-MariaDB", "11.8.2-MariaDB-log"}) {
            assertThat(MySqlDialect.of(version)).isEqualTo(MySqlDialect.MARIADB);
        }
    }

    /** The fake server sends MariaDB's handshake and rejects the login. */
    @Test
    void oldMariaDbIsRefusedAtOpen() throws Exception {
        try (ServerSocket server = new ServerSocket(0, 5, InetAddress.getLoopbackAddress())) {
            Thread thread = new Thread(() -> serveHandshakes(server, "5.5.5-10.6.19-MariaDB-0+deb12u1"), "handshake");
            thread.setDaemon(true);
            thread.start();
            LockOptions options = LockOptions.builder("mysql")
                    .host("127.0.0.1", server.getLocalPort())
                    .user("app")
                    .password("s3cret")
                    .path("locks")
                    .build();
            assertThatThrownBy(() -> LockClient.open(new MySqlLockProvider(), options))
                    .isInstanceOf(LockConfigurationException.class)
                    .hasMessageContaining("MariaDB 10.11 or newer")
                    .hasMessageContaining("10.6.19");
        }
    }

    private static void serveHandshakes(ServerSocket server, String version) {
        while (!server.isClosed()) {
            try (Socket socket = server.accept()) {
                ByteArrayOutputStream handshake = new ByteArrayOutputStream();
                handshake.write(10);
                handshake.writeBytes((version + "\0").getBytes(StandardCharsets.US_ASCII));
                handshake.writeBytes(new byte[] {7, 0, 0, 0});
                handshake.writeBytes("12345678\0".getBytes(StandardCharsets.US_ASCII));
                // Capabilities: long passwords, protocol 4.1, secure connections, plug-in authentication.
                handshake.writeBytes(new byte[] {(byte) 0x0d, (byte) 0xa2, 45, 2, 0, (byte) 0x0f, 0, 21});
                handshake.writeBytes(new byte[10]);
                handshake.writeBytes("123456789012\0mysql_native_password\0".getBytes(StandardCharsets.US_ASCII));
                socket.getOutputStream().write(new byte[] {(byte) handshake.size(), 0, 0, 0});
                socket.getOutputStream().write(handshake.toByteArray());
                socket.getOutputStream().flush();
                // Read the login packet and reject it.
                int size = socket.getInputStream().read();
                socket.getInputStream().skipNBytes(size + 3L);
                byte[] denied = "\0\0\0\2\377\25\4#28000Access denied".getBytes(StandardCharsets.ISO_8859_1);
                denied[0] = (byte) (denied.length - 4);
                socket.getOutputStream().write(denied);
                socket.getOutputStream().flush();
            } catch (IOException e) {
                // The client disconnected, or the test has ended.
            }
        }
    }
}
