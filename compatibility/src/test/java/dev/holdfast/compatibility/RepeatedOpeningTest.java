package dev.holdfast.compatibility;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.tck.nodes.CertificateAuthority;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks the providers that repeat an opening after a timeout. */
@EnabledOnOs({OS.LINUX, OS.MAC})
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD) // opening a pipe ignores interrupts
class RepeatedOpeningTest {
    @ParameterizedTest
    @ValueSource(
            strings = {
                "redis://%s",
                "redlock://%s,%s,%s",
                "etcd://%s",
                "mysql://user@%s/locks",
                "postgresql://user@%s/locks"
            })
    void readsAPipeOnlyOnce(String template, @TempDir Path dir) throws Exception {
        Path certificate = CertificateAuthority.create(dir, "authority").certificate();
        String pipe = dir.resolve("pipe").toString();
        assertThat(new ProcessBuilder("mkfifo", pipe).start().waitFor()).isZero();
        Process writer = new ProcessBuilder("cp", certificate.toString(), pipe).start();
        try (ServerSocket a = silentServer();
                ServerSocket b = silentServer();
                ServerSocket c = silentServer()) {
            String uri = template.formatted(address(a), address(b), address(c))
                    + "?operation-timeout=200ms&tls=true&tls-ca=" + pipe;

            assertThatThrownBy(() -> LockProviders.open(uri).close()).isInstanceOf(LockUnavailableException.class);
        } finally {
            writer.destroy();
        }
    }

    private static ServerSocket silentServer() throws Exception {
        return new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
    }

    private static String address(ServerSocket server) {
        return "localhost:" + server.getLocalPort();
    }
}
