package dev.holdfast.lock.mysql.internal.lease;

import dev.holdfast.lock.mysql.internal.server.MySqlErrors;
import dev.holdfast.lock.mysql.internal.server.MySqlSettings;
import dev.holdfast.lock.mysql.internal.server.SessionCloser;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import dev.holdfast.lock.spi.support.Mutex;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Lends up to {@code connections} sessions for the lease table, in the order of the requests. This class is thread-safe.
 *
 * <p>A general pool would add a dependency whose version belongs to the application, test idle connections with a
 * further round trip, and report a rejected login as a timeout.
 *
 * <p>After a failure, the requests wait for one new session instead of each opening its own. Such a session takes a dozen
 * round trips, and many of them would keep a recovering server from the renewals (rule X9).
 */
final class LeasePool {
    /** Exceeds the interval between probes, so that one session stays open. */
    private static final long IDLE_TIMEOUT = Duration.ofSeconds(30).toNanos();

    /** An application's connection serves several requests, because its set-up and reset take several round trips. */
    private static final long BORROW_TIME = Duration.ofSeconds(1).toNanos();

    /** Opens a session on the calling thread. */
    interface Opener {
        LeaseSession open(long deadline) throws BackendException, InterruptedException;
    }

    /** An attempt to open the first session after a failure. Another may start once it is overdue. */
    private record Trial(CompletableFuture<@Nullable Void> ended, long overdueAt) {}

    private final Opener opener;
    private final boolean borrowed;
    private final String server;
    private final TimeSource time;
    private final long trialTime;
    private final Semaphore permits;

    // Guards the fields below.
    private final Mutex mutex = new Mutex();
    /** Starts with the most recently used session. */
    private final Deque<LeaseSession> idle;

    private final List<LeaseSession> busy;
    private boolean recovering;
    private @Nullable Trial trial;
    private boolean closed;

    LeasePool(Opener opener, boolean borrowed, MySqlSettings settings, int size, TimeSource time) {
        this.opener = opener;
        this.borrowed = borrowed;
        this.server = settings.server();
        this.time = time;
        this.trialTime = 2 * settings.operationTimeout();
        this.permits = new Semaphore(size, true);
        this.idle = new ArrayDeque<>(size);
        this.busy = new ArrayList<>(size);
    }

    LeaseSession checkOut(long deadline) throws BackendException, InterruptedException {
        if (!permits.tryAcquire(deadline - time.nanoTime(), TimeUnit.NANOSECONDS)) {
            throw MySqlErrors.unavailable(server, "all connections wait for responses; check the server's load", null);
        }
        try {
            return reuseOrOpen(deadline);
        } catch (BackendException | InterruptedException | RuntimeException | Error e) {
            permits.release();
            throw e;
        }
    }

    private LeaseSession reuseOrOpen(long deadline) throws BackendException, InterruptedException {
        while (true) {
            Trial own = new Trial(new CompletableFuture<>(), time.nanoTime() + trialTime);
            Trial other;
            mutex.lock();
            try {
                requireOpen();
                if (!idle.isEmpty()) {
                    busy.add(idle.element());
                    return idle.pop();
                }
                other = recovering && isRunning(trial) ? trial : null;
                if (recovering && other == null) {
                    trial = own;
                }
            } finally {
                mutex.unlock();
            }
            if (other == null) {
                try {
                    return add(opener.open(deadline));
                } finally {
                    own.ended.complete(null);
                }
            }
            time.await(other.ended, Deadlines.earlier(deadline, other.overdueAt));
            if (Deadlines.hasPassed(time, deadline)) {
                throw MySqlErrors.unavailable(server, "connecting timed out", null);
            }
        }
    }

    private boolean isRunning(@Nullable Trial trial) {
        return trial != null && !trial.ended.isDone() && !Deadlines.hasPassed(time, trial.overdueAt);
    }

    private LeaseSession add(LeaseSession session) throws BackendException {
        try {
            mutex.lock();
            try {
                requireOpen();
                if (borrowed) {
                    session.retireAt = time.nanoTime() + BORROW_TIME;
                    time.schedule(this::trim, session.retireAt);
                }
                busy.add(session);
                recovering = false;
                return session;
            } finally {
                mutex.unlock();
            }
        } catch (BackendException | RuntimeException | Error e) {
            SessionCloser.close(session);
            throw e;
        }
    }

    private void requireOpen() throws BackendException {
        if (closed) {
            throw MySqlErrors.unavailable(server, "the client is closed", null);
        }
    }

    /** Takes a session back. A broken session is aborted, so that an application's pool replaces it too. */
    void checkIn(LeaseSession session, boolean broken) {
        try {
            mutex.lock();
            try {
                if (!busy.remove(session)) {
                    return; // close() aborts the session.
                }
                if (!borrowed) {
                    session.retireAt = time.nanoTime() + IDLE_TIMEOUT;
                }
                if (!broken && !isDue(session)) {
                    idle.push(session);
                    return;
                }
            } finally {
                mutex.unlock();
            }
            if (broken) {
                session.abort();
            } else {
                SessionCloser.close(session);
            }
        } finally {
            permits.release();
        }
    }

    /** Makes all later requests use new sessions. Running requests finish. */
    void retireAll() {
        mutex.run(() -> {
            recovering = true;
            idle.forEach(session -> session.retired = true);
            busy.forEach(session -> session.retired = true);
        });
        trim();
    }

    /** Closes the idle sessions that are due, without blocking. */
    void trim() {
        List<LeaseSession> due = mutex.get(() -> {
            List<LeaseSession> found = idle.stream().filter(this::isDue).toList();
            idle.removeAll(found);
            return found;
        });
        due.forEach(session -> SessionCloser.start(() -> SessionCloser.close(session)));
    }

    private boolean isDue(LeaseSession session) {
        return session.retired || Deadlines.hasPassed(time, session.retireAt);
    }

    void close() {
        List<LeaseSession> unused = new ArrayList<>();
        List<LeaseSession> inUse = new ArrayList<>();
        mutex.run(() -> {
            closed = true;
            unused.addAll(idle);
            inUse.addAll(busy);
            idle.clear();
            busy.clear();
        });
        SessionCloser.closeAll(time, unused, inUse);
    }
}
