package dev.holdfast.lock.internal.engine;

import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.internal.JvmShutdown;
import dev.holdfast.lock.internal.Log;
import dev.holdfast.lock.internal.Names;
import dev.holdfast.lock.internal.SystemTime;
import dev.holdfast.lock.internal.engine.request.EngineConfig;
import dev.holdfast.lock.internal.engine.request.EngineErrors;
import dev.holdfast.lock.internal.engine.state.ActivityLog;
import dev.holdfast.lock.internal.engine.state.ClientState;
import dev.holdfast.lock.internal.engine.state.HeldLock;
import dev.holdfast.lock.internal.engine.task.AcquireLimiter;
import dev.holdfast.lock.internal.engine.task.Waits;
import dev.holdfast.lock.internal.engine.upkeep.BulkRelease;
import dev.holdfast.lock.internal.engine.upkeep.CleanupRetrier;
import dev.holdfast.lock.internal.engine.upkeep.Releaser;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.StringJoiner;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;

/**
 * Closes an engine within the close timeout (rule C2): ends waits, waits for running work, tells the remaining
 * holders, frees the locks that are no longer in use, waits out the minimum hold times that need the client, completes
 * futures, flushes listeners and disconnects. A lock that may still be in use is left to expire.
 */
final class Shutdown {
    /** The time for telling holders and freeing locks after bodies have used up the close timeout. */
    private static final long GRACE = Duration.ofMillis(200).toNanos();

    /** The time that a backend gets beyond the deadline, which leaves a margin to the 500 ms of rule C2. */
    private static final long DISCONNECT_TIME = Duration.ofMillis(450).toNanos();

    /** A plain lease answers {@code isHeld()} with true for half of the wait for it, and at most this long. */
    private static final long MAX_STOP_DELAY = Duration.ofSeconds(5).toNanos();

    /** How long closing waits for holders that know of it before it names them in the log. */
    private static final long REPORT_DELAY = Duration.ofSeconds(1).toNanos();

    private static final int MAX_REPORTED_HOLDERS = 10;

    private static final long BODY_POLL_INTERVAL = Duration.ofMillis(10).toNanos();
    private static final LeaseLoss CLIENT_CLOSED =
            new LeaseLoss(LeaseLoss.Cause.SESSION_ENDED, "the client was closed");

    private final EngineConfig config;
    private final TimeSource time;
    private final LockBackend backend;
    private final ClientState client;
    private final AcquireLimiter limiter;
    private final Releaser releaser;
    private final CleanupRetrier cleanup;
    /** How far a loop's last step may extend the close timeout, in nanoseconds. An explicit timeout is never extended. */
    private final long maxExtension;

    private final CompletableFuture<Void> finished = new CompletableFuture<>();
    private volatile long closingThreadId;

    // Used only by the closing thread.
    private long deadline;
    private long reportAt;
    private boolean reported;
    private boolean interrupted;

    Shutdown(
            EngineConfig config,
            LockBackend backend,
            ClientState client,
            AcquireLimiter limiter,
            Releaser releaser,
            CleanupRetrier cleanup) {
        this.config = config;
        this.time = config.time();
        this.backend = backend;
        this.client = client;
        this.limiter = limiter;
        this.releaser = releaser;
        this.cleanup = cleanup;
        boolean explicit =
                config.options().option(LockOptions.CLOSE_TIMEOUT.name()).isPresent();
        this.maxExtension = explicit ? 0 : config.closeTimeout() / 2;
    }

    /** Closes the engine. Only the first call has an effect. */
    void run() {
        if (client.table().isClosed()) {
            awaitFirstCall();
            return;
        }
        long timeoutAt = time.nanoTime() + config.closeTimeout();
        releaser.setCloseDeadline(timeoutAt + GRACE);
        CompletableFuture<Void> turnsEnded = client.table().close();
        if (turnsEnded == null) {
            awaitFirstCall();
            return;
        }
        closingThreadId = Thread.currentThread().getId();
        deadline = timeoutAt;
        reportAt = time.nanoTime() + REPORT_DELAY;
        interrupted = Thread.interrupted();
        try {
            limiter.wakeAll();
            long stopAt = time.nanoTime() + Math.min(config.closeTimeout() / 2, MAX_STOP_DELAY);
            client.table().openLocks().forEach(lock -> lock.askToStopAt(stopAt));
            awaitHolders(HeldLock::protectsAnotherThread, timeoutAt);
            if (!Deadlines.hasPassed(time, timeoutAt)) {
                // Loss listeners need time to stop their work, so they are called before the wait for plain leases.
                endAndFree(lock -> !lock.isUsedByAnotherThread());
                reportAt = stopAt + REPORT_DELAY;
                awaitHolders(HeldLock::isUsedByAnotherThread, timeoutAt);
            }
            if (hasLastSteps()) {
                // The extension keeps the JVM alive for every holder, so no lease may end before it.
                releaser.setCloseDeadline(timeoutAt + maxExtension + GRACE);
                awaitHolders(this::isInLastStep, timeoutAt + maxExtension);
            }
            endAndFree(lock -> true);
            awaitWhile(() -> releaser.keepsMinimumHold(timeoutAt - GRACE), timeoutAt - GRACE);
            free(releaser.endDeferrals());
            if (await(turnsEnded, deadline)) {
                await(cleanup.finish(), deadline);
            }
            interrupted |= client.pools().completeAll(deadline);
            await(client.listeners().whenCallsEnded(), deadline);
            await(client.listeners().whenDelivered(), deadline);
            await(client.log().flush(), deadline);
        } finally {
            client.loop().close();
            cleanup.close();
            disconnect();
            finished.complete(null);
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    private boolean hasLastSteps() {
        return maxExtension > 0 && client.table().openLocks().stream().anyMatch(this::isInLastStep);
    }

    /** A step that {@code isHeld()} has allowed during closing gets as much time as one that began just before it. */
    private boolean isInLastStep(HeldLock lock) {
        return lock.beganStepWithin(config.closeTimeout()) && lock.isUsedByAnotherThread();
    }

    /** The JVM halts when its hooks have returned. A body must not wait, because the first call waits for it. */
    private void awaitFirstCall() {
        if (!finished.isDone()
                && JvmShutdown.isInProgress()
                && client.table().openLocks().stream().noneMatch(HeldLock::isUsedByCurrentThread)
                && Waits.awaitUninterruptibly(
                        time, finished, time.nanoTime() + config.closeTimeout() + maxExtension + GRACE)) {
            Thread.currentThread().interrupt();
        }
    }

    /** Waits, while renewals continue, until no lock is in use. Its use ends with a release, a loss or a thread's death. */
    private void awaitHolders(Predicate<HeldLock> inUse, long timeoutAt) {
        boolean waited = false;
        for (HeldLock lock : client.table().openLocks()) {
            waited |= awaitWhile(() -> inUse.test(lock), Deadlines.earlier(reportAt, timeoutAt));
            if (!reported && inUse.test(lock) && !Deadlines.hasPassed(time, timeoutAt)) {
                reported = true;
                Log.runAndLogFailure(this::reportHolders);
            }
            awaitWhile(() -> inUse.test(lock), timeoutAt);
        }
        if (waited) {
            deadline = Deadlines.later(deadline, Deadlines.earlier(time.nanoTime(), timeoutAt) + GRACE);
        }
    }

    private void reportHolders() {
        List<HeldLock> awaited = client.table().openLocks().stream()
                .filter(HeldLock::isUsedByAnotherThread)
                .toList();
        StringJoiner holders = new StringJoiner(", ");
        awaited.stream()
                .limit(MAX_REPORTED_HOLDERS)
                .map(Shutdown::describeHolder)
                .forEach(holders::add);
        if (awaited.size() > MAX_REPORTED_HOLDERS) {
            holders.add("and " + (awaited.size() - MAX_REPORTED_HOLDERS) + " more locks");
        }
        Log.warnDuringShutdown("Closing the client waits until close-timeout for the release of " + holders
                + ". To shut down sooner, stop that work before you close the client");
    }

    private static String describeHolder(HeldLock lock) {
        Thread thread = lock.attempt().caller().thread();
        return "lock " + Names.quoted(lock.attempt().name()) + " (acquired "
                + (thread == null ? "asynchronously" : "by thread " + Names.quoted(thread.getName())) + ")";
    }

    private void endAndFree(Predicate<HeldLock> selected) {
        List<HeldLock> locks = endHolds(selected);
        tellHolders(locks);
        free(releaser.dueAtClose(locks));
    }

    /** Ends the selected holds, with one warning. Returns the locks, those of running bodies first. */
    private List<HeldLock> endHolds(Predicate<HeldLock> selected) {
        List<HeldLock> ended = new ArrayList<>();
        List<HeldLock> others = new ArrayList<>();
        for (HeldLock lock : client.table().openLocks()) {
            if (selected.test(lock) && lock.markClosed(CLIENT_CLOSED)) {
                (lock.wasClosedUnderBody() ? ended : others).add(lock);
            }
        }
        ended.forEach(lock -> lock.events().lost(CLIENT_CLOSED));
        String running = ended.isEmpty()
                ? ""
                : ". Code under " + BulkRelease.describe(ended) + " may still be running, and is no longer protected;"
                        + " end it and its lease earlier, or raise close-timeout";
        others.forEach(lock -> ActivityLog.releasing(lock, time));
        ended.addAll(others);
        if (!ended.isEmpty()) {
            // A broken log handler must not keep the listeners from being called.
            Log.runAndLogFailure(
                    () -> Log.warnDuringShutdown(
                            "The client was closed while it held " + BulkRelease.describe(ended) + running
                                    + ". A lock that is not released within the close timeout becomes free when its lease expires"));
        }
        return ended;
    }

    /**
     * Calls the loss listeners, and gives them and the holders half of the time that is left to release their leases.
     * Starting many listeners takes long, so another thread does it.
     */
    private void tellHolders(List<HeldLock> ended) {
        List<HeldLock> listening = ended.stream().filter(HeldLock::hasListeners).toList();
        long now = time.nanoTime();
        long until = now + Math.max(deadline - now, GRACE / 2) / 2;
        if (!listening.isEmpty()) {
            CompletableFuture<Void> called = new CompletableFuture<>();
            time.execute(() -> {
                listening.forEach(lock -> EngineErrors.logIfThrown("Calling the loss listeners", lock::callListeners));
                called.complete(null);
            });
            await(called, until);
            listening.forEach(lock -> await(lock.whenListenersReturned(), until));
        }
        ended.forEach(lock -> awaitWhile(lock::isLeftToExpire, until));
    }

    /** Polls the condition. Returns whether it was ever true. */
    private boolean awaitWhile(BooleanSupplier condition, long until) {
        if (!condition.getAsBoolean()) {
            return false;
        }
        while (!Deadlines.hasPassed(time, until) && condition.getAsBoolean()) {
            await(new CompletableFuture<>(), Deadlines.earlier(until, time.nanoTime() + BODY_POLL_INTERVAL));
        }
        return true;
    }

    private void free(List<HeldLock> locks) {
        // A holder in its last step sends its own release later.
        releaser.setCloseDeadline(hasLastSteps() ? deadline + maxExtension + GRACE : deadline);
        int unconfirmed = releaser.freeAll(locks, deadline);
        if (unconfirmed > 0) {
            locks.forEach(lock -> lock.events().released(ReleaseOutcome.UNKNOWN));
            Log.LOGGER.log(
                    System.Logger.Level.INFO,
                    "The servers did not confirm " + unconfirmed + " of " + locks.size() + " releases");
        }
    }

    /** Returns whether the signal has completed. */
    private boolean await(CompletableFuture<?> signal, long until) {
        interrupted |= Waits.awaitUninterruptibly(time, signal, until);
        return signal.isDone();
    }

    /** Closes an engine that never connected, and so has only waiting callers and their events. */
    static void runUnconnected(EngineConfig config, ClientState client) {
        if (client.table().close() == null) {
            return;
        }
        TimeSource time = config.time();
        long deadline = config.closeTimeout() + time.nanoTime();
        boolean interrupted = client.pools().completeAll(deadline);
        interrupted |= Waits.awaitUninterruptibly(time, client.listeners().whenCallsEnded(), deadline);
        interrupted |= Waits.awaitUninterruptibly(time, client.listeners().whenDelivered(), deadline);
        client.loop().close();
        closeClock(time);
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }

    boolean ranOnCurrentThread() {
        return closingThreadId == Thread.currentThread().getId();
    }

    /** Closes the backend on another thread, because a provider's {@code close()} can block. */
    private void disconnect() {
        CompletableFuture<Void> disconnected = new CompletableFuture<>();
        Runnable task = () -> {
            try {
                EngineErrors.logIfThrown("Closing the backend", backend::close);
                closeClock(time);
            } finally {
                disconnected.complete(null);
            }
        };
        try {
            time.execute(task);
        } catch (RuntimeException | Error noThread) {
            task.run();
        }
        if (!await(disconnected, Deadlines.later(deadline, time.nanoTime()) + DISCONNECT_TIME)) {
            Log.runAndLogFailure(() -> Log.warnDuringShutdown("The provider has not disconnected from "
                    + config.options() + " within the close timeout, and continues in the background"));
        }
    }

    /** Closes the system clock. A time source from the application stays open. */
    static void closeClock(TimeSource time) {
        if (time instanceof SystemTime system) {
            system.close();
        }
    }
}
