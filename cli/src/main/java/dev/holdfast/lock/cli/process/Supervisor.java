package dev.holdfast.lock.cli.process;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.ReleaseOutcome;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Runs one program under a lease, and stops the program before the lease can expire, when the lease is lost, or when
 * the JVM shuts down. The lease is released only after that. The program always gets SIGTERM, because a shutdown hook
 * does not learn which signal the JVM got.
 */
public final class Supervisor {
    private static final String TOKEN_VARIABLE = "HOLDFAST_TOKEN";
    private static final String PERMIT_VARIABLE = "HOLDFAST_PERMIT";
    private static final long POLL = Duration.ofMillis(20).toNanos();

    /** How long to wait for killed processes to disappear; one that is blocked in the kernel may never do so. */
    private static final long KILL_TIMEOUT = Duration.ofSeconds(5).toNanos();

    /** The exit codes of a process that SIGHUP, SIGINT or SIGTERM has ended. */
    private static final Set<Integer> SIGNAL_EXIT_CODES = Set.of(128 + 1, 128 + 2, 128 + 15);

    /** The exit code of timeout(1) after it has signalled a job. It does not wait for the job's own children. */
    private static final int TIMED_OUT = 124;

    private final Lease lease;
    private final KillSchedule schedule;
    private final Consumer<String> report;

    /** Opens when the lease is lost or the JVM shuts down. */
    private final CountDownLatch stopRequested = new CountDownLatch(1);

    private volatile @Nullable LeaseLoss loss;

    /** Creates a supervisor that passes the reason for a lost lease to {@code report}. */
    public Supervisor(Lease lease, Duration grace, Consumer<String> report) {
        this.lease = lease;
        this.schedule = new KillSchedule(grace, System.nanoTime());
        this.report = report;
    }

    /**
     * Runs the program and then releases the lease.
     *
     * @param minimumHold how long to keep the lock if the program exits by itself
     * @return the program's exit code, or empty if the lease did not last until the program had exited
     * @throws IOException if the program cannot be started
     */
    public OptionalInt run(List<String> command, Duration minimumHold) throws IOException, InterruptedException {
        CompletableFuture<Boolean> released = new CompletableFuture<>();
        // Installed before the program starts, so that a shutdown never leaves the program running.
        Thread hook = new Thread(() -> {
            stopRequested.countDown();
            released.join();
        });
        Runtime.getRuntime().addShutdownHook(hook);
        try (lease) {
            lease.onLost(cause -> {
                loss = cause;
                stopRequested.countDown();
            });
            long holdUntil = System.nanoTime() + minimumHold.toNanos();
            ProcessTree program = ProcessTree.start(command, environment(), Set.of(TOKEN_VARIABLE, PERMIT_VARIABLE));
            try {
                return supervise(program, holdUntil);
            } catch (InterruptedException | RuntimeException | Error e) {
                program.kill();
                throw e;
            }
        } finally {
            released.complete(true);
            try {
                Runtime.getRuntime().removeShutdownHook(hook);
            } catch (IllegalStateException e) {
                // The JVM is already shutting down.
            }
        }
    }

    private Map<String, String> environment() {
        Map<String, String> environment = new HashMap<>();
        environment.put("HOLDFAST_NAME", lease.name());
        environment.put("HOLDFAST_LEASE", lease.id());
        lease.findToken().ifPresent(token -> environment.put(TOKEN_VARIABLE, Long.toString(token)));
        lease.permit().ifPresent(permit -> environment.put(PERMIT_VARIABLE, Integer.toString(permit)));
        return environment;
    }

    private OptionalInt supervise(ProcessTree program, long holdUntil) throws InterruptedException {
        boolean expiring = false;
        boolean exited = false;
        while (!exited && !expiring && stopRequested.getCount() > 0) {
            long now = updateSchedule();
            exited = program.awaitExit(Math.min(POLL, schedule.terminateAt() - now));
            expiring = !exited && updateSchedule() - schedule.terminateAt() >= 0;
        }
        LeaseLoss lost = loss;
        if (lost != null || expiring) {
            // The signal goes first, because writing to standard error can block.
            stop(program);
            report.accept(
                    lost != null
                            ? "is lost (" + lost.detail() + "); the program was stopped"
                            : "is lost (no renewal was confirmed in time); the program was stopped");
            return OptionalInt.empty();
        }
        // A service manager signals all processes at once. The others may still be cleaning up after the child exits.
        if (stopRequested.getCount() == 0 || SIGNAL_EXIT_CODES.contains(program.exitCode())) {
            stop(program);
        } else {
            if (program.exitCode() == TIMED_OUT) {
                stop(program);
            } else {
                program.detach();
            }
            if (holdUntil - System.nanoTime() > 0 && lease.isHeld()) {
                // The program has finished in time, so a later loss of the lease does not concern it.
                stopRequested.await(holdUntil - System.nanoTime(), TimeUnit.NANOSECONDS);
                return OptionalInt.of(program.exitCode());
            }
        }
        int code = program.exitCode();
        if (lease.release() == ReleaseOutcome.NOT_HELD || loss != null) {
            report.accept("ended before the program did");
            return OptionalInt.empty();
        }
        return OptionalInt.of(code);
    }

    /** Sends SIGTERM, then SIGKILL when the grace period or the lease is about to end, whichever comes first. */
    private void stop(ProcessTree program) throws InterruptedException {
        long terminatedAt = updateSchedule();
        try {
            program.terminate();
            while (program.isRunning()) {
                long now = updateSchedule();
                long left = schedule.killAt(terminatedAt) - now;
                if (left <= 0) {
                    break;
                }
                pause(Math.min(POLL, left));
            }
        } finally {
            program.kill();
        }
        long giveUpAt = System.nanoTime() + KILL_TIMEOUT;
        while (program.isRunning() && System.nanoTime() - giveUpAt < 0) {
            pause(POLL);
        }
        program.detach();
    }

    /** Passes the lease's remaining time to the schedule, and returns the current time. */
    private long updateSchedule() {
        long now = System.nanoTime();
        schedule.update(now, lease.remaining());
        return now;
    }

    private static void pause(long nanos) throws InterruptedException {
        LockSupport.parkNanos(nanos);
        if (Thread.interrupted()) {
            throw new InterruptedException();
        }
    }
}
