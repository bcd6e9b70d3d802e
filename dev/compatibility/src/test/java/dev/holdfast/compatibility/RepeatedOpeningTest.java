package dev.holdfast.compatibility;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.spi.support.PasswordFile;
import dev.holdfast.lock.testing.CertificateAuthority;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Checks that a client that needs several attempts to open reads a pipe only once. The servers are silent. */
@EnabledOnOs({OS.LINUX, OS.MAC})
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD) // opening a pipe ignores interrupts
class RepeatedOpeningTest {
    private final List<AutoCloseable> resources = new ArrayList<>();

    @TempDir
    private Path dir;

    static List<String> templates() {
        return List.of(
                "redis://%s",
                "redlock://%s,%s,%s",
                "etcd://%s",
                "mysql://user@%s/locks",
                "postgresql://user@%s/locks",
                "mongodb://%s/locks");
    }

    @AfterEach
    void closeResources() throws Exception {
        for (AutoCloseable resource : resources) {
            resource.close();
        }
    }

    @ParameterizedTest
    @MethodSource("templates")
    void anEagerClientReadsATlsPipeOnce(String template) throws Exception {
        String uri = uri(template) + "&tls=true&tls-ca=" + certificatePipe();

        assertThatThrownBy(() -> LockProviders.open(uri).close()).isInstanceOf(LockUnavailableException.class);
    }

    @ParameterizedTest
    @MethodSource("templates")
    void aLazyClientReadsATlsPipeOnce(String template) throws Exception {
        awaitSeveralFailedAttempts(uri(template) + "&tls=true&tls-ca=" + certificatePipe());
    }

    @Test
    void aLazyClientReadsTheSentinelsPasswordPipeOnce() throws Exception {
        Path password = Files.writeString(dir.resolve("password"), "secret");

        awaitSeveralFailedAttempts(uri("redis-sentinel://%s") + "&master=m&sentinel-password-file=" + pipe(password));
    }

    @Test
    void aPasswordPipeKeepsItsContentForLaterConnections() throws Exception {
        PasswordFile file =
                new PasswordFile("password-file", pipe(Files.writeString(dir.resolve("password"), "secret")));

        assertThat(file.get().password()).isEqualTo("secret");
        assertThat(file.get().password()).isEqualTo("secret");
    }

    @Test
    void twoOptionsCanNameTheSamePipe() throws Exception {
        String pipe = pipe(Files.writeString(dir.resolve("password"), "secret"));
        String uri = uri("redis-sentinel://%s") + "&master=m&password-file=" + pipe + "&sentinel-password-file=" + pipe;

        assertThatThrownBy(() -> LockProviders.open(uri).close()).isInstanceOf(LockUnavailableException.class);
    }

    @Test
    void aPipeThatItsWriterDeletesKeepsItsContent() throws Exception {
        String pipe = emptyPipe();
        resources.add(new ProcessBuilder("sh", "-c", "{ echo secret; rm \"$0\"; } >\"$0\"", pipe).start()::destroy);
        PasswordFile file = new PasswordFile("password-file", pipe);

        assertThat(file.get().password()).isEqualTo("secret");
        assertThat(file.get().password()).isEqualTo("secret");
    }

    @Test
    void anEmptyPipeFailsAtEveryReadAndDoesNotBlock() throws Exception {
        PasswordFile file = new PasswordFile("password-file", pipe(Files.writeString(dir.resolve("nothing"), "")));

        assertThatThrownBy(file::get).hasMessageContaining("is empty");
        assertThatThrownBy(file::get).hasMessageContaining("open a new client");
    }

    @Test
    void aPipeThatHasBecomeAFileIsReadAgain() throws Exception {
        String pipe = pipe(Files.writeString(dir.resolve("password"), "first"));
        PasswordFile file = new PasswordFile("password-file", pipe);
        assertThat(file.get().password()).isEqualTo("first");

        Files.delete(Path.of(pipe));
        Files.writeString(Path.of(pipe), "second");
        assertThat(file.get().password()).isEqualTo("second");
    }

    /** A call has a cause only if an attempt ended during it, so an attempt that blocks makes the test time out. */
    private static void awaitSeveralFailedAttempts(String uri) {
        LockRequest request = LockRequest.of("lock").waitUpTo(Duration.ofMillis(300));
        try (LockClient client = LockProviders.open(uri + "&connect=lazy")) {
            for (int failed = 0; failed < 2; ) {
                var failure = catchThrowableOfType(LockUnavailableException.class, () -> client.tryAcquire(request));
                failed += failure.getCause() == null ? 0 : 1;
            }
        }
    }

    private String uri(String template) throws Exception {
        return template.formatted(silentServer(), silentServer(), silentServer()) + "?operation-timeout=200ms";
    }

    private String silentServer() throws Exception {
        ServerSocket server = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
        resources.add(server);
        return "localhost:" + server.getLocalPort();
    }

    private String certificatePipe() throws Exception {
        return pipe(CertificateAuthority.create(dir, "authority").certificate());
    }

    /** Returns a named pipe that delivers the file's content once. */
    private String pipe(Path content) throws Exception {
        String pipe = emptyPipe();
        resources.add(new ProcessBuilder("cp", content.toString(), pipe).start()::destroy);
        return pipe;
    }

    private String emptyPipe() throws Exception {
        String pipe = dir.resolve("pipe").toString();
        assertThat(new ProcessBuilder("mkfifo", pipe).start().waitFor()).isZero();
        return pipe;
    }
}
