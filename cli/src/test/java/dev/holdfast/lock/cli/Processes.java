package dev.holdfast.lock.cli;

import dev.holdfast.lock.testing.Wait;
import java.nio.file.Files;
import java.nio.file.Path;

/** Observes the processes that a test's shell scripts start. */
public final class Processes {
    private Processes() {}

    /** Waits until a script has written a process ID to the file, and returns it. */
    public static long pid(Path file) throws Exception {
        Wait.until(file + " is written", () -> Files.exists(file) && Files.size(file) > 1);
        return Long.parseLong(Files.readString(file).strip());
    }

    /** A zombie has no command, and counts as dead. */
    public static boolean isAlive(long pid) {
        return ProcessHandle.of(pid)
                .flatMap(process -> process.info().command())
                .isPresent();
    }

    public static void awaitEnd(long pid) throws Exception {
        Wait.until("process " + pid + " has ended", () -> !isAlive(pid));
    }

    public static void kill(long pid) {
        ProcessHandle.of(pid).ifPresent(ProcessHandle::destroyForcibly);
    }
}
