package dev.holdfast.lock.tck.process;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * An adjustable wall clock for child processes. It jumps only on request and does not affect the monotonic clock. It is
 * implemented as a preloaded library that is compiled on demand.
 */
public final class WallClock {
    private static final Path COMPILER = Path.of("/usr/bin/cc");
    private static final Duration COMPILE_TIMEOUT = Duration.ofSeconds(30);

    private final Path shift;
    private final Path library;

    private WallClock(Path shift, Path library) {
        this.shift = shift;
        this.library = library;
    }

    /**
     * Returns whether this host supports it: Linux with a C compiler and a temporary directory from which libraries can
     * be loaded.
     */
    public static boolean isAvailable() {
        return Trial.RESULT == Support.LOADED;
    }

    /** Returns whether {@link #library} can compile the library, for example for a container. */
    public static boolean canBeCompiled() {
        return Trial.RESULT != Support.NONE;
    }

    private enum Support {
        NONE,
        COMPILED,
        LOADED
    }

    /** Tests lazily, once, whether the library compiles and loads. A compiler may lack the C headers. */
    private static final class Trial {
        static final Support RESULT = Files.isDirectory(Path.of("/proc/self")) ? run() : Support.NONE;

        private static Support run() {
            try {
                Path directory = Files.createTempDirectory("holdfast-clock");
                try {
                    ProcessBuilder shell = new ProcessBuilder("/bin/sh", "-c", ":").redirectErrorStream(true);
                    shell.environment().putAll(in(directory).environment());
                    // The loader prints a warning if it cannot load the library, and then continues without it.
                    return shell.start().getInputStream().readAllBytes().length == 0
                            ? Support.LOADED
                            : Support.COMPILED;
                } finally {
                    try (Stream<Path> files = Files.list(directory)) {
                        for (Path file : files.toList()) {
                            Files.delete(file);
                        }
                    }
                    Files.delete(directory);
                }
            } catch (IOException e) {
                return Support.NONE;
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                return Support.NONE;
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
     * Compiles the library for a process on the same architecture. The library does not depend on a particular libc.
     *
     * @param directory the directory for its files
     * @param shift the file from which that process reads its clock offset in milliseconds
     */
    public static Path library(Path directory, String shift) throws IOException, InterruptedException {
        Path source = directory.resolve("clockshift.c");
        Path library = directory.resolve("clockshift.so").toAbsolutePath();
        try (InputStream text = Objects.requireNonNull(WallClock.class.getResourceAsStream("clockshift.c"))) {
            String code = new String(text.readAllBytes(), StandardCharsets.UTF_8);
            Files.writeString(source, code.replace("\"/clockshift\"", "\"" + shift + "\""));
        }
        Process compiler = new ProcessBuilder(List.of(
                        COMPILER.toString(),
                        "-O2",
                        "-shared",
                        "-fPIC",
                        "-nostdlib",
                        "-fno-stack-protector",
                        "-o",
                        library.toString(),
                        source.toString()))
                .redirectErrorStream(true)
                .start();
        String output = new String(compiler.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        if (!compiler.waitFor(COMPILE_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS) || compiler.exitValue() != 0) {
            throw new IOException("the C compiler failed: " + output);
        }
        return library;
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
