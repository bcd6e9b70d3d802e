package dev.holdfast.lock.tck.nodes;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.condition.OS;

/** Detects and runs programs on the host machine. */
final class Host {
    private static final long TIMEOUT_SECONDS = 30;
    private static final String PATH =
            System.getenv().getOrDefault("PATH", "") + ":/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

    private Host() {}

    /** Returns whether this JVM runs as root on Linux. */
    static boolean isRootOnLinux() {
        try {
            return Integer.valueOf(0).equals(Files.getAttribute(Path.of("/proc/self"), "unix:uid"));
        } catch (IOException | UnsupportedOperationException e) {
            return false;
        }
    }

    /** Returns whether the program is on the PATH or in a standard directory. */
    static boolean hasProgram(String program) {
        return find(program).isPresent();
    }

    private static Optional<String> find(String program) {
        return Stream.of(PATH.split(":", -1))
                .map(directory -> Path.of(directory, program))
                .filter(file -> file.isAbsolute() && Files.isExecutable(file))
                .map(Path::toString)
                .findFirst();
    }

    /** Runs a program and returns its output; throws if it fails. */
    static String run(String... command) {
        try {
            ProcessBuilder builder = new ProcessBuilder(command).redirectErrorStream(true);
            if (!OS.WINDOWS.isCurrentOs()) {
                // ProcessBuilder searches only this JVM's own PATH, which often lacks /usr/sbin.
                builder.command().set(0, find(command[0]).orElse(command[0]));
                builder.environment().put("PATH", PATH);
            }
            Process process = builder.start();
            process.getOutputStream().close();
            String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
            if (!process.waitFor(TIMEOUT_SECONDS, TimeUnit.SECONDS) || process.exitValue() != 0) {
                process.destroyForcibly();
                throw new IllegalStateException(String.join(" ", command) + " failed: " + output.trim());
            }
            return output;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException("interrupted", e);
        }
    }
}
