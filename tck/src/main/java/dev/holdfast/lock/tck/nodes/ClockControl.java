package dev.holdfast.lock.tck.nodes;

import dev.holdfast.lock.tck.MissingHook;
import dev.holdfast.lock.tck.process.WallClock;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.time.Duration;
import org.testcontainers.images.builder.Transferable;

/** Shifts the wall clock of a container through a preloaded library that reads the offset from a file. */
final class ClockControl {
    private static final String OFFSET_FILE = "/clockshift";
    private static final Duration TOLERANCE = Duration.ofSeconds(5);

    private final NodeContainer node;
    private final Node.ServerClock serverClock;
    private volatile boolean shifted;

    /** Installs the library; the container must not have started yet. */
    ClockControl(NodeContainer node, Node.ServerClock serverClock) {
        this.node = node;
        this.serverClock = serverClock;
        if (WallClock.canBeCompiled()) {
            node.container()
                    .withCopyToContainer(Transferable.of(Host.clockShiftLibrary(OFFSET_FILE)), Node.CLOCK_SHIFT);
        }
        node.container().withEnv("LD_PRELOAD", Node.CLOCK_SHIFT);
    }

    void shift(Duration offset) throws IOException {
        Transferable content = Transferable.of(Long.toString(offset.toMillis()));
        // Docker deletes a file before it writes the new one, and the server has the real time in between.
        if (!shifted || offset.isZero() || !replaceAtomically(content)) {
            node.container().copyFileToContainer(content, OFFSET_FILE);
        }
        shifted = !offset.isZero();
        if (offset().minus(offset).abs().compareTo(TOLERANCE) > 0) {
            throw new MissingHook(
                    "shiftClock",
                    WallClock.canBeCompiled()
                            ? "the server in " + node.container().getDockerImageName()
                                    + " does not use the C library's clock"
                            : "it needs Linux and a C compiler, or " + Node.CLOCK_SHIFT + " in the image");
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
