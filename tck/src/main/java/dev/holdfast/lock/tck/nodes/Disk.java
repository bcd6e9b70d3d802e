package dev.holdfast.lock.tck.nodes;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;

/**
 * Simulates a disk that can lose power. The disk is a loop-mounted ext4 image, and an ioctl shuts it down without
 * flushing. After remounting, only synced data remains.
 *
 * <p>Killing the server is not enough, because the page cache survives. LazyFS would need another build, and dm-flakey
 * is often missing.
 */
final class Disk implements AutoCloseable {
    /**
     * Kills the given processes, and then issues EXT4_IOC_SHUTDOWN with EXT4_GOING_FLAGS_NOLOGFLUSH. Perl is the only way
     * to issue an ioctl on a minimal Debian.
     */
    private static final String SHUT_DOWN =
            "$how = pack('I', 2); open(F, '<', shift) or die $!; kill('KILL', @ARGV); ioctl(F, 0x8004587d, $how) or die $!";

    static final String REMOTE_ENGINE = "it needs Linux with a local Docker engine; run the tests on the engine's host";

    private static final long SIZE = 1L << 30;

    /**
     * An image in shared memory syncs quickly even if the host's disk is busy, with the same effect on its file system.
     */
    private static final Path SHARED_MEMORY = Path.of("/dev/shm");

    private static final Duration UNMOUNT_TIMEOUT = Duration.ofSeconds(30);
    private static final long POLL_NANOS = Duration.ofMillis(10).toNanos();

    private static final String MARKER_FILE = "power-of-holdfast";

    private final Path image;
    private final Path directory;
    private boolean shutDown;
    private int losses;

    /** Returns why this host cannot provide such a disk, or an empty string if it can. */
    static String unavailableReason() {
        if (!Host.isRootOnLinux()) {
            return "it needs root on Linux";
        }
        List<String> missing = new ArrayList<>(List.of("losetup", "mkfs.ext4", "mount", "umount", "perl"));
        missing.removeIf(Host::hasProgram);
        if (!missing.isEmpty()) {
            return "it needs Linux with " + String.join(" and ", missing) + "; install "
                    + String.join(" and ", missing).replace("mkfs.ext4", "e2fsprogs");
        }
        if (!Files.exists(Path.of("/dev/loop-control"))) {
            return "it needs Linux with loop devices; run modprobe loop, or use a privileged container";
        }
        // An engine elsewhere cannot mount the disk, and would refuse to start the container.
        String engine = NodeContainer.docker().infoCmd().exec().getName();
        return Host.run("uname", "-n").strip().equals(engine) ? "" : REMOTE_ENGINE;
    }

    Disk() throws IOException {
        image = SHARED_MEMORY.toFile().getUsableSpace() > 2 * SIZE
                ? Files.createTempFile(SHARED_MEMORY, "holdfast-disk", ".img")
                : Files.createTempFile("holdfast-disk", ".img");
        directory = Files.createTempDirectory("holdfast-disk");
        try (FileChannel file = FileChannel.open(image, StandardOpenOption.WRITE)) {
            file.write(ByteBuffer.wrap(new byte[1]), SIZE - 1);
            Host.run("mkfs.ext4", "-q", "-E", "nodiscard", image.toString());
            mount();
        } catch (IOException | RuntimeException e) {
            Files.delete(image);
            Files.delete(directory);
            throw new IOException(e.getMessage(), e);
        }
        // Syncing this marker just before a loss would also commit the new sizes of the server's files without their
        // data, and a server may refuse to start with such a file.
        write("synced", true);
        // The server may run as any user.
        Files.setPosixFilePermissions(Files.createDirectory(data()), PosixFilePermissions.fromString("rwxrwxrwx"));
        Runtime.getRuntime().addShutdownHook(new Thread(this::close, "tck-disk"));
    }

    /** Returns a unique name. */
    String name() {
        return String.valueOf(directory.getFileName());
    }

    /** Returns the directory for the server's data. */
    Path data() {
        return directory.resolve("data");
    }

    private void mount() {
        Host.run("mount", "-o", "loop", image.toString(), directory.toString());
    }

    /** Flushes all data, as would have happened on a machine that has been up for a while. */
    void sync() {
        Host.run("sync", "-f", directory.toString());
    }

    /**
     * Cuts the power; no further write reaches the disk.
     *
     * @param server the process that loses power too, with its descendants. It must die first, because an fsync that
     *     the shutdown interrupts can report success, and a correct server would then confirm a lost write.
     */
    void losePower(ProcessHandle server) throws IOException {
        losses++;
        // Each loss has a new file, because ext4 flushes a file that was truncated and rewritten when it is closed.
        write("unsynced-" + losses, false);
        List<String> command = new ArrayList<>(List.of(
                "perl",
                "-e",
                SHUT_DOWN,
                directory.resolve(MARKER_FILE + "-synced").toString()));
        Stream.concat(Stream.of(server), server.descendants())
                .forEach(process -> command.add(Long.toString(process.pid())));
        Host.run(command.toArray(String[]::new));
        shutDown = true;
    }

    /** Remounts the disk after a power loss. No process may have it open. */
    void restorePower() {
        if (shutDown) {
            Host.run("umount", directory.toString());
            awaitRelease();
            mount();
            shutDown = false;
        }
    }

    /**
     * Waits until the image is unmounted everywhere; remounting earlier would reuse the dead file system. Docker
     * releases a stopped container's volume with a delay, and containers that are being created hold a copy of all
     * mounts.
     */
    private void awaitRelease() {
        long deadline = System.nanoTime() + UNMOUNT_TIMEOUT.toNanos();
        while (!Host.run("losetup", "-j", image.toString()).isBlank()) {
            if (System.nanoTime() - deadline > 0) {
                throw new IllegalStateException(image + " is still mounted somewhere after " + UNMOUNT_TIMEOUT);
            }
            LockSupport.parkNanos(POLL_NANOS);
        }
    }

    /** Returns whether the synced marker survived the last power loss and the unsynced marker did not. */
    boolean hasLostUnsynced() throws IOException {
        return losses > 0
                && !read("synced").isEmpty()
                && !read("unsynced-" + losses).equals(markerText());
    }

    /** Backs up the server's data. */
    void backUp() {
        Host.run("rm", "-rf", backupDirectory().toString());
        Host.run("cp", "-a", data().toString(), backupDirectory().toString());
    }

    /** Replaces the server's data with the backup, and syncs it. */
    void restoreBackup() throws IOException {
        wipe();
        Host.run("cp", "-a", backupDirectory() + "/.", data().toString());
        sync();
    }

    private Path backupDirectory() {
        return directory.resolve("copy");
    }

    /** Removes the server's data. */
    void wipe() throws IOException {
        try (Stream<Path> files = Files.list(data())) {
            for (Path file : files.toList()) {
                Host.run("rm", "-rf", file.toString());
            }
        }
    }

    private String markerText() {
        return "power loss " + losses;
    }

    private void write(String name, boolean sync) throws IOException {
        try (FileChannel file = FileChannel.open(
                directory.resolve(MARKER_FILE + "-" + name),
                StandardOpenOption.CREATE,
                StandardOpenOption.TRUNCATE_EXISTING,
                StandardOpenOption.WRITE)) {
            file.write(StandardCharsets.US_ASCII.encode(markerText()));
            if (sync) {
                file.force(true);
            }
        }
    }

    private String read(String name) throws IOException {
        Path file = directory.resolve(MARKER_FILE + "-" + name);
        return Files.exists(file) ? Files.readString(file) : "";
    }

    /** Unmounts and deletes the disk. Idempotent. */
    @Override
    public synchronized void close() {
        try {
            if (Files.deleteIfExists(image)) {
                Host.run("umount", "-l", directory.toString());
                Files.delete(directory);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
