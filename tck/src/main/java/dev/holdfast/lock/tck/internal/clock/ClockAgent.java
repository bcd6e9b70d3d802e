package dev.holdfast.lock.tck.internal.clock;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.lang.instrument.Instrumentation;
import java.lang.invoke.VarHandle;
import java.net.URI;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;

/**
 * The Java agent that holds a child JVM's clock offset. This class alone is on the boot class path, where the JDK's
 * classes can call it, so it must not refer to another class of the TCK.
 */
public final class ClockAgent {
    /** Milliseconds, in memory that the parent shares, so that a jump takes effect at once. */
    private static ByteBuffer offset = ByteBuffer.allocate(Long.BYTES);

    private ClockAgent() {}

    /** Starts the agent. The arguments are the URIs of the offset file, ASM and the TCK, separated by spaces. */
    public static void premain(String arguments, Instrumentation instrumentation) throws Exception {
        String[] uris = arguments.split(" ", -1);
        offset = map(Path.of(URI.create(uris[0])));
        // A separate class loader keeps this ASM apart from any version on the class path.
        URL[] classPath = {URI.create(uris[1]).toURL(), URI.create(uris[2]).toURL()};
        new URLClassLoader(classPath, null)
                .loadClass(ClockAgent.class.getPackageName() + ".ClockRewriter")
                .getMethod("install", Instrumentation.class)
                .invoke(null, instrumentation);
    }

    static ByteBuffer map(Path offsetFile) throws IOException {
        try (RandomAccessFile file = new RandomAccessFile(offsetFile.toFile(), "rw")) {
            file.setLength(Long.BYTES);
            return file.getChannel().map(FileChannel.MapMode.READ_WRITE, 0, Long.BYTES);
        }
    }

    public static long currentTimeMillis() {
        return System.currentTimeMillis() + offsetMillis();
    }

    /** Shifts the reading behind {@code java.time}, except for its error value -1. */
    public static long shiftNanos(long nanos) {
        return nanos == -1 ? -1 : nanos + offsetMillis() * 1_000_000;
    }

    /** Converts an absolute deadline to the real clock, by which the operating system wakes a parked thread. */
    public static long realDeadline(long time, boolean absolute) {
        // The bounds prevent an overflow.
        return absolute && time > 0 ? Math.min(time, Long.MAX_VALUE / 2) - offsetMillis() : time;
    }

    private static long offsetMillis() {
        // Without the fence, the JIT compiler may move the read out of a loop.
        VarHandle.acquireFence();
        return offset.getLong(0);
    }
}
