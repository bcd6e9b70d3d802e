package dev.holdfast.lock.tck.internal.runner;

import dev.holdfast.lock.tck.internal.fixture.Describe;
import java.time.Duration;
import java.util.Arrays;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Collectors;

/**
 * Runs one step on a thread of its own, and abandons that thread at a limit, because the lock under test may ignore
 * interrupts. The step's thread group identifies the threads whose stacks explain the delay.
 */
public final class TimeLimit {

    /** The system property that replaces all limits, in seconds. The planned duration of a step is still added. */
    public static final String PROPERTY = "holdfast.tck.timeout";

    /** The limit for a step that only opens, tries or closes clients. */
    public static final Duration CLIENTS = Duration.ofSeconds(60);

    /** The limit for a step that may start or stop servers. */
    static final Duration SERVERS = Duration.ofMinutes(10);

    private static final int POLL_MILLIS = 200;
    private static final int UNWIND_MILLIS = 2000;
    private static final int MAX_STACKS = 6;

    /** Reports a step that did not end. The message contains the stacks of its threads. */
    public static final class Exceeded extends Exception {
        private static final long serialVersionUID = 1L;

        private Exceeded(String message) {
            super(message);
        }
    }

    private record Step(String name, long startedAt, Duration limit) {
        Step(String name, Duration limit, Duration planned) {
            this(name, System.nanoTime(), planned.plusSeconds(Long.getLong(PROPERTY, limit.toSeconds())));
        }

        Duration elapsed() {
            return Duration.ofNanos(System.nanoTime() - startedAt);
        }
    }

    private final ThreadGroup threads = new ThreadGroup("tck");
    private volatile Step step;
    private volatile boolean exceeded;

    /** Starts the limit of a step, such as {@code opening a client}. */
    public TimeLimit(String name, Duration limit) {
        this(name, limit, Duration.ZERO);
    }

    /** Starts the limit of a step that also idles or works for a planned duration. */
    TimeLimit(String name, Duration limit, Duration planned) {
        step = new Step(name, limit, planned);
    }

    /** Replaces the limit with that of the next step on the same thread. */
    void restart(String name, Duration limit) {
        step = new Step(name, limit, Duration.ZERO);
    }

    boolean isExceeded() {
        return exceeded;
    }

    /**
     * Runs the body on a daemon thread, and returns its result or throws its exception.
     *
     * @throws Exceeded at the limit, or if the caller is interrupted, as by JUnit's timeout; the interrupt status stays set
     */
    public <T> T call(Callable<T> body) throws Exception {
        return call(body, true);
    }

    <T> T call(Callable<T> body, boolean daemon) throws Exception {
        FutureTask<T> task = new FutureTask<>(body);
        Thread worker = new Thread(threads, task, "tck-main");
        worker.setDaemon(daemon);
        worker.start();
        boolean interrupted = false;
        for (Step now = step; !interrupted && now.elapsed().compareTo(now.limit()) < 0; now = step) {
            try {
                return task.get(POLL_MILLIS, TimeUnit.MILLISECONDS);
            } catch (ExecutionException e) {
                if (e.getCause() instanceof Error error) {
                    throw error;
                }
                throw e.getCause() instanceof Exception cause ? cause : e;
            } catch (TimeoutException e) {
                // The limit may have been restarted.
            } catch (InterruptedException e) {
                interrupted = true;
            }
        }
        exceeded = true;
        Exceeded failure =
                new Exceeded(step.name() + " timed out after " + Describe.duration(step.elapsed()) + stacks());
        worker.interrupt();
        try {
            worker.join(UNWIND_MILLIS);
        } catch (InterruptedException e) {
            interrupted = true;
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
        throw failure;
    }

    /** Lists the distinct stacks of the step's other threads, without idle pools and proxies; the TCK's callers first. */
    String stacks() {
        Map<List<StackTraceElement>, String> names = new LinkedHashMap<>();
        Thread[] all = new Thread[threads.activeCount() * 2];
        Arrays.stream(all, 0, threads.enumerate(all))
                .filter(thread -> !thread.equals(Thread.currentThread())
                        && !thread.getName().startsWith("link-"))
                .sorted(Comparator.comparing(thread -> !thread.getName().startsWith("tck-")))
                .forEach(thread -> names.putIfAbsent(
                        Arrays.stream(thread.getStackTrace())
                                .takeWhile(frame -> !frame.getClassName().startsWith("org.junit."))
                                .toList(),
                        thread.getName()));
        return names.entrySet().stream()
                .filter(stack -> stack.getKey().stream()
                        .anyMatch(frame -> frame.getClassName().startsWith("dev.holdfast.")))
                .limit(MAX_STACKS)
                .map(stack -> Describe.stack(stack.getValue(), stack.getKey()))
                .collect(Collectors.joining());
    }
}
