package dev.holdfast.lock.tck.nodes;

import dev.holdfast.lock.tck.MissingHook;
import dev.holdfast.lock.tck.internal.clock.ClockLibrary;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import org.testcontainers.images.builder.Transferable;

/** Shifts the wall clock of a container through a preloaded library that reads the offset from a file. */
final class ClockControl {
    private static final String OFFSET_FILE = ClockLibrary.OFFSET_FILE;
    private static final Duration TOLERANCE = Duration.ofSeconds(5);

    private final NodeContainer node;
    private final Node.ServerClock serverClock;
    private volatile boolean shifted;

    /** Installs the library; the container must not have started yet. */
    ClockControl(NodeContainer node, Node.ServerClock serverClock) {
        this.node = node;
        this.serverClock = serverClock;
        node.container().withEnv("LD_PRELOAD", Node.CLOCK_SHIFT).beforeStart(this::copyLibrary);
    }

    /** Returns the image's architecture, which differs from this JVM's under emulation or on a remote engine. */
    private String architecture() {
        String image = node.inspect().getImageId();
        return String.valueOf(
                NodeContainer.docker().inspectImageCmd(image).exec().getArch());
    }

    private void copyLibrary() {
        String architecture = architecture();
        if (ClockLibrary.supports(architecture)) {
            try {
                byte[] library = ClockLibrary.read(architecture, OFFSET_FILE);
                node.container().copyFileToContainer(Transferable.of(library), Node.CLOCK_SHIFT);
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }

    void shift(Duration offset) throws IOException {
        Transferable content = Transferable.of(Long.toString(offset.toMillis()));
        // Docker deletes a file before it writes the new one, and the server has the real time in between.
        if (!shifted || offset.isZero() || !replaceAtomically(content)) {
            node.container().copyFileToContainer(content, OFFSET_FILE);
        }
        shifted = !offset.isZero();
        if (offset().minus(offset).abs().compareTo(TOLERANCE) > 0) {
            String image = node.container().getDockerImageName();
            String architecture = architecture();
            throw new MissingHook(
                    "shiftClock",
                    ClockLibrary.supports(architecture)
                            ? "the clock of " + image
                                    + " did not reach the requested time; the server must use the C library's clock,"
                                    + " and Docker's clock must be within 5 s of this machine's"
                            : image + " has the architecture \"" + architecture
                                    + "\"; use an image for amd64 or arm64");
        }
    }

    /** Returns false if the image has no {@code mv}, or its user may not replace the file. */
    private boolean replaceAtomically(Transferable content) throws IOException {
        String next = OFFSET_FILE + ".next";
        node.container().copyFileToContainer(content, next);
        try {
            return node.container().execInContainer("mv", next, OFFSET_FILE).getExitCode() == 0;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("Interrupted while shifting the clock of "
                    + node.container().getDockerImageName());
        }
    }

    Duration offset() throws IOException {
        return Duration.ofMillis(serverClock.read(node.address()) - System.currentTimeMillis());
    }
}
