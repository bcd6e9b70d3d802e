package dev.holdfast.lock.tck.process;

import dev.holdfast.lock.tck.MissingHook;
import dev.holdfast.lock.tck.internal.history.ChildStalled;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.condition.OS;

/** Controls a lock client in a child JVM that has the same class path. Not thread-safe. */
public final class TakerProcess implements AutoCloseable {
    private static final Duration RESPONSE_TIMEOUT = Duration.ofSeconds(30);
    private static final Duration SIGNAL_TIMEOUT = Duration.ofSeconds(5);

    /** A JVM needs seconds of CPU time to start, and a busy machine may give it only a small share of a core. */
    private static final Duration START_TIMEOUT = Duration.ofMinutes(2);

    private final String processName;
    private final History history;
    private final boolean reusable;
    private final TakerJvm jvm;
    private final Process process;
    private final BlockingQueue<String> responses = new LinkedBlockingQueue<>();
    private final BlockingQueue<String> ended = new LinkedBlockingQueue<>();
    /** A failure of the thread that reads the child's output, which the next response rethrows. */
    private volatile @Nullable IllegalArgumentException repeatedId;

    private boolean busy;
    private boolean stopped;

    private TakerProcess(String processName, History history, Map<String, String> environment) throws IOException {
        this.processName = processName;
        this.history = history;
        reusable = environment.isEmpty();
        jvm = reusable ? TakerJvm.take(this::read) : TakerJvm.start(environment, this::read);
        process = jvm.process();
    }

    /**
     * Starts a process and waits until its client is open.
     *
     * @param processName the name used in the history
     * @param uri the URI of the servers
     * @param history records the holds of the process, for as long as the process observes them to be valid
     */
    public static TakerProcess start(String processName, String uri, History history)
            throws IOException, InterruptedException {
        return start(processName, uri, history, Map.of());
    }

    /** Like {@link #start(String, String, History)}, with additional environment variables. */
    public static TakerProcess start(String processName, String uri, History history, Map<String, String> environment)
            throws IOException, InterruptedException {
        TakerProcess taker = new TakerProcess(processName, history, environment);
        boolean open = false;
        try {
            // The URI may contain a password, and program arguments are visible to all users.
            taker.send("open " + uri);
            taker.expect("ready", START_TIMEOUT);
            open = true;
            return taker;
        } finally {
            if (!open) {
                taker.close();
            }
        }
    }

    private void read(String line) {
        String[] words = line.split(" ", -1);
        switch (words[0]) {
            case "lease" ->
                record(words[1], words[2], token(words[3]), Long.parseLong(words[4]), Long.parseLong(words[5]));
            case "held" -> history.held(words[1], Long.parseLong(words[2]));
            case "ended" -> ended.add(words[1]);
            default -> responses.add(line);
        }
    }

    private void record(String name, String id, OptionalLong token, long requestedAt, long returnedAt) {
        try {
            history.granted(processName, name, id, token, requestedAt, returnedAt);
        } catch (IllegalArgumentException e) {
            repeatedId = e;
        }
    }

    /** The acquisition ID and fencing token of a grant. */
    public record Grant(String id, OptionalLong token) {}

    /** Sends a command without waiting for its response. */
    public void send(String command) throws IOException {
        busy |= !command.startsWith("watch ");
        jvm.send(command);
    }

    /** Waits for the next response line. */
    public String answer(Duration limit) throws InterruptedException {
        String line = responses.poll(limit.toMillis(), TimeUnit.MILLISECONDS);
        if (line == null || line.equals(TakerJvm.END)) {
            String message = "process " + processName + " sent no response within " + limit;
            throw line == null
                    ? new ChildStalled(message)
                    : new IllegalStateException(message + " " + TakerJvm.END
                            + (process.isAlive() ? "" : ", status " + process.exitValue()));
        }
        busy = line.startsWith("hold ");
        IllegalArgumentException failure = repeatedId;
        if (failure != null) {
            throw failure;
        }
        return line;
    }

    private void expect(String line, Duration limit) throws InterruptedException {
        String response = answer(limit);
        if (!response.equals(line)) {
            throw unexpected(
                    response, "process " + processName + " responded \"" + response + "\" instead of \"" + line + "\"");
        }
    }

    /** Observes the latest lease on this lock every few milliseconds, and signals its end to {@link #endsHolding}. */
    public void watch(String name) throws IOException {
        send("watch " + name);
    }

    /** Returns whether a watched lease is released or reported lost within the limit. */
    public boolean endsHolding(Duration limit) throws InterruptedException {
        return ended.poll(limit.toMillis(), TimeUnit.MILLISECONDS) != null;
    }

    /**
     * Acquires a lock and records a grant in the history. The response starts with {@code granted}, {@code busy} or
     * {@code error}.
     */
    public String acquire(String name, Duration wait, Duration lease) throws IOException, InterruptedException {
        sendAcquire(name, wait, lease);
        return finishAcquire(name, wait);
    }

    /** Starts an acquisition; {@link #finishAcquire} must follow. */
    public void sendAcquire(String name, Duration wait, Duration lease) throws IOException {
        send("acquire " + name + " " + wait.toMillis() + " " + lease.toMillis());
    }

    /** Waits for the response to {@link #sendAcquire}. */
    public String finishAcquire(String name, Duration wait) throws InterruptedException {
        return answer(wait.plus(RESPONSE_TIMEOUT));
    }

    /** Parses the response of {@link #acquire}. */
    public static Grant grant(String response) {
        String[] words = response.split(" ", -1);
        if (!words[0].equals("granted")) {
            throw unexpected(response, "not a grant: " + response);
        }
        return new Grant(words[1], token(words[2]));
    }

    /** Returns the state of the latest lease on this lock: {@code HELD}, {@code LOST} or {@code RELEASED}. */
    public String state(String name) throws IOException, InterruptedException {
        send("state " + name);
        return answer(RESPONSE_TIMEOUT).split(" ", -1)[0];
    }

    /** Returns how far the child's wall clock is ahead of this JVM's. */
    public Duration wallClockAhead() throws IOException, InterruptedException {
        send("clock");
        return Duration.ofMillis(Long.parseLong(answer(RESPONSE_TIMEOUT)) - System.currentTimeMillis());
    }

    /** Ends the child's input, so that it closes its client and returns from main. */
    public void finish() throws IOException {
        jvm.finish();
    }

    /** Returns a lower bound, as {@link System#nanoTime()}, for the expiry of the latest lease on this lock. */
    public long promisedUntil(String name) throws IOException, InterruptedException {
        send("state " + name);
        String[] words = answer(RESPONSE_TIMEOUT).split(" ", -1);
        return Long.parseLong(words[2]) + TimeUnit.MILLISECONDS.toNanos(Long.parseLong(words[1]));
    }

    /** Releases the lock, and returns the name of the outcome. */
    public String release(String name) throws IOException, InterruptedException {
        send("release " + name);
        return answer(RESPONSE_TIMEOUT).split(" ", -1)[0];
    }

    /** Waits until a running {@code loop} or {@code sample} command finishes. */
    public void finishLoop(String name, Duration limit) throws InterruptedException {
        while (true) {
            String line = answer(limit);
            if (line.equals("done")) {
                return;
            }
            if (!line.startsWith("hold ")) {
                throw unexpected(line, "process " + processName + ": " + line);
            }
        }
    }

    private static IllegalStateException unexpected(String response, String message) {
        ChildStalled.throwIfUnavailable(response, message);
        return new IllegalStateException(message);
    }

    private static OptionalLong token(String text) {
        return text.equals("-") ? OptionalLong.empty() : OptionalLong.of(Long.parseLong(text));
    }

    /**
     * Pauses the process with SIGSTOP, like a long garbage collection, and waits until the kernel reports it stopped.
     *
     * @throws MissingHook on Windows, which has no such signal
     */
    public void stop() throws IOException, InterruptedException {
        if (OS.WINDOWS.isCurrentOs()) {
            throw new MissingHook("pausing a process", "it needs Linux or macOS for SIGSTOP");
        }
        stopped = true;
        signal("-STOP");
        awaitState("T");
    }

    /** Resumes the process with SIGCONT. */
    public void cont() throws IOException, InterruptedException {
        signal("-CONT");
        stopped = false;
    }

    private void signal(String signal) throws IOException, InterruptedException {
        // Use the shell builtin, because a minimal Debian has no kill program.
        Process kill = new ProcessBuilder("/bin/sh", "-c", "kill " + signal + " " + pid()).start();
        if (!kill.waitFor(SIGNAL_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS) || kill.exitValue() != 0) {
            throw new IllegalStateException("kill " + signal + " " + pid() + " failed");
        }
    }

    private void awaitState(String expected) throws IOException, InterruptedException {
        long limit = System.nanoTime() + SIGNAL_TIMEOUT.toNanos();
        String state = state();
        while (!state.startsWith(expected)) {
            if (System.nanoTime() - limit > 0) {
                throw new IllegalStateException(
                        "process " + processName + " is in state " + state + " instead of " + expected);
            }
            Pause.of(Duration.ofMillis(2));
            state = state();
        }
    }

    private String state() throws IOException, InterruptedException {
        Path stat = Path.of("/proc/" + pid() + "/stat");
        if (Files.exists(stat)) {
            String line = Files.readString(stat);
            return line.substring(line.lastIndexOf(')') + 2);
        }
        Process ps = new ProcessBuilder(List.of("ps", "-o", "state=", "-p", Long.toString(pid()))).start();
        String line = new String(ps.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        ps.waitFor();
        return line.trim();
    }

    long pid() {
        return process.pid();
    }

    /** Kills the process immediately. */
    public void kill() throws InterruptedException {
        process.destroyForcibly();
        if (!process.waitFor(SIGNAL_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)) {
            throw new IllegalStateException("process " + processName + " is still alive after SIGKILL");
        }
    }

    /** Returns whether the process exits within the limit. */
    public boolean ends(Duration limit) throws InterruptedException {
        return process.waitFor(limit.toMillis(), TimeUnit.MILLISECONDS);
    }

    /**
     * Closes the client and keeps the JVM for reuse. Kills the process instead if it is paused, busy or has a custom
     * environment.
     */
    @Override
    public void close() {
        if (reusable && !busy && !stopped) {
            jvm.recycle();
        } else {
            process.destroyForcibly();
        }
    }
}
