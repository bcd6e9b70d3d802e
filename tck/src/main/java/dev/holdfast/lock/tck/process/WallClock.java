package dev.holdfast.lock.tck.process;

import dev.holdfast.lock.tck.internal.clock.ClockLibrary;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.stream.Stream;

/**
 * An adjustable wall clock for child processes. It jumps only on request and does not affect the monotonic clock. It is
 * implemented as a preloaded library for Linux.
 */
public final class WallClock {
    private static final String ARCHITECTURE = System.getProperty("os.arch");

    private final Path shift;
    private final Path library;

    private WallClock(Path shift, Path library) {
        this.shift = shift;
        this.library = library;
    }

    /**
     * Returns whether this host supports it: Linux on x86-64 or 64-bit Arm, with a temporary directory from which
     * libraries can be loaded.
     */
    public static boolean isAvailable() {
        return Trial.LOADS;
    }

    /** Returns whether {@link #library} has a build for this host's architecture. No compiler is needed. */
    public static boolean canBeCompiled() {
        return ClockLibrary.supports(ARCHITECTURE);
    }

    /** Tests lazily, once, whether the library loads. */
    private static final class Trial {
        static final boolean LOADS = Files.isDirectory(Path.of("/proc/self")) && run();

        private static boolean run() {
            try {
                Path directory = Files.createTempDirectory("holdfast-clock");
                try {
                    ProcessBuilder shell = new ProcessBuilder("/bin/sh", "-c", ":").redirectErrorStream(true);
                    shell.environment().putAll(in(directory).environment());
                    // The loader prints a warning if it cannot load the library, and then continues without it.
                    return shell.start().getInputStream().readAllBytes().length == 0;
                } finally {
                    try (Stream<Path> files = Files.list(directory)) {
                        for (Path file : files.toList()) {
                            Files.delete(file);
                        }
                    }
                    Files.delete(directory);
                }
            } catch (IOException e) {
                return false;
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                return false;
            }
        }
    }

    /**
     * Creates a clock with no offset.
     *
     * @param directory the directory for its files
     */
    public static WallClock in(Path directory) throws IOException, InterruptedException {
        Path shift = directory.resolve("shift").toAbsolutePath();
        WallClock clock = new WallClock(shift, library(directory, shift.toString()));
        clock.shift(Duration.ZERO);
        return clock;
    }

    /**
     * Writes the library for a Linux process on the same architecture. The library does not depend on a particular libc.
     *
     * @param directory the directory for its files
     * @param shift the file from which that process reads its clock offset in milliseconds
     */
    public static Path library(Path directory, String shift) throws IOException, InterruptedException {
        Path library = directory.resolve("clockshift.so").toAbsolutePath();
        // Overwriting the file in place would crash a process that has loaded it.
        Files.deleteIfExists(library);
        return Files.write(library, ClockLibrary.read(ARCHITECTURE, shift));
    }

    /** Sets the offset from the real time. */
    public void shift(Duration by) throws IOException {
        Files.writeString(shift, Long.toString(by.toMillis()));
    }

    /** Returns the environment variables that make a process use this clock. */
    public Map<String, String> environment() {
        return Map.of("LD_PRELOAD", library.toString());
    }
}
