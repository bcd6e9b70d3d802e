package dev.holdfast.lock.zookeeper;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.testing.Jvm;
import dev.holdfast.lock.testing.Wait;
import java.io.IOException;
import java.lang.ref.WeakReference;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.util.List;
import java.util.stream.Stream;
import org.apache.zookeeper.client.ZKClientConfig;
import org.apache.zookeeper.common.ClientX509Util;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Tests that key files do not outlive their client or process, and that a closed client leaks no memory. */
@Timeout(60)
class KeyStoresTest {
    @TempDir
    Path dir;

    private static KeyStores create() throws IOException {
        return KeyStores.of(ZooKeeperSettings.read(LockOptions.parse("zookeeper://localhost?tls=true"))
                .tls()
                .orElseThrow());
    }

    /** A process that exits with its stores open. */
    static final class Exit {
        private Exit() {}

        public static void main(String[] arguments) throws IOException {
            create();
            try (Stream<Path> files = Files.list(Path.of(System.getProperty("java.io.tmpdir")))) {
                System.exit(Math.toIntExact(files.count()));
            }
        }
    }

    @Test
    void exitingProcessDeletesItsFiles() throws Exception {
        Process process = Jvm.java("-Djava.io.tmpdir=" + dir)
                .main(Exit.class)
                .builder()
                .inheritIO()
                .start();
        assertThat(process.waitFor()).isEqualTo(1);
        assertThat(dir).isEmptyDirectory();
    }

    /** Many systems delete temporary files after some days, and any local user could then replace them. */
    @Test
    void deletedOrReplacedFilesAreRewrittenUntilClose() throws Exception {
        List<Path> before = files();
        KeyStores stores = create();
        ZKClientConfig config = new ZKClientConfig();
        stores.configure(config);
        Path file = trust(config);
        byte[] content = Files.readAllBytes(file);
        Files.delete(file);
        stores.configure(config);
        Path next = trust(config);
        assertThat(next).isNotEqualTo(file).hasBinaryContent(content);
        Files.writeString(next, "replaced");
        stores.configure(config);
        assertThat(trust(config)).isNotEqualTo(next).hasBinaryContent(content);
        if (!OS.WINDOWS.isCurrentOs()) {
            assertThat(Files.getPosixFilePermissions(trust(config)))
                    .containsExactlyInAnyOrder(PosixFilePermission.OWNER_READ, PosixFilePermission.OWNER_WRITE);
        }
        stores.close();
        stores.configure(config);
        Files.delete(next);
        assertThat(files()).containsExactlyInAnyOrderElementsOf(before);
    }

    private static Path trust(ZKClientConfig config) {
        try (ClientX509Util names = new ClientX509Util()) {
            return Path.of(config.getProperty(names.getSslTruststoreLocationProperty()));
        }
    }

    @Test
    void closedStoresCanBeGarbageCollected() throws Exception {
        List<WeakReference<KeyStores>> closed = List.of(closed(), closed(), closed());
        Wait.until("the stores are collected", () -> {
            System.gc();
            return closed.stream().allMatch(stores -> stores.get() == null);
        });
    }

    /** Returns the key store files of this process. */
    static List<Path> files() throws IOException {
        try (Stream<Path> files = Files.list(Path.of(System.getProperty("java.io.tmpdir")))) {
            return files.filter(f -> f.getFileName().toString().startsWith(KeyStores.PREFIX))
                    .toList();
        }
    }

    private static WeakReference<KeyStores> closed() throws IOException {
        KeyStores stores = create();
        stores.close();
        return new WeakReference<>(stores);
    }
}
