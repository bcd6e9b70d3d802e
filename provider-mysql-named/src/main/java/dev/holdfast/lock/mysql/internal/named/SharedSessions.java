package dev.holdfast.lock.mysql.internal.named;

import dev.holdfast.lock.mysql.internal.server.MySqlErrors;
import dev.holdfast.lock.mysql.internal.server.MySqlSettings;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import dev.holdfast.lock.spi.support.Mutex;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * The sessions that uncontended locks share: opens up to {@code sessions} of them, and queues callers while all are in
 * use. This class is part of a {@link SessionPool}, whose mutex guards its state. The methods that undo a step
 * allocate nothing, so they work while the heap is full.
 *
 * <p>A session whose request has outlasted the operation timeout is <em>overdue</em>. It stays open for the sake of its
 * holders, possibly for hours, so it does not count against the limit. If it responds after all, the sessions beyond the
 * limit get no further locks, and close once they are idle.
 */
final class SharedSessions {
    /** After a session fails to open, the existing ones are used for this long before the next attempt. */
    private static final long REOPEN_DELAY = Duration.ofSeconds(2).toNanos();

    /** A caller that waits for a session. The thread that removes it from the queue completes its result. */
    private static final class Waiter {
        /** A null result without a failure tells the caller to try again. */
        final CompletableFuture<@Nullable MySqlSession> result = new CompletableFuture<>();

        /** Whether a new session is opening for this caller. */
        boolean opens;
        /** Whether the caller declines sessions that hold locks. */
        boolean exclusive;
        /** Why no session could be opened. */
        @Nullable
        Throwable failure;
    }

    private final SessionPool pool;
    private final Mutex mutex;
    private final SessionFactory factory;
    private final MySqlSettings settings;
    private final TimeSource time;

    private final List<MySqlSession> sessions;
    private final List<Waiter> waiters = new ArrayList<>();
    private int opening;
    private long nextOpenAt;

    SharedSessions(SessionPool pool, Mutex mutex, SessionFactory factory, MySqlSettings settings, TimeSource time) {
        this.pool = pool;
        this.mutex = mutex;
        this.sessions = new ArrayList<>(2 * settings.sessions());
        this.factory = factory;
        this.settings = settings;
        this.time = time;
        this.nextOpenAt = time.nanoTime();
    }

    /** Implements {@link SessionPool#checkOutShared}. */
    MySqlSession checkOut(Duration lease, boolean exclusive, long deadline)
            throws BackendException, InterruptedException {
        boolean mayOpen = true;
        while (true) {
            Waiter waiter = new Waiter();
            boolean opens = mayOpen;
            MySqlSession session = mutex.<@Nullable MySqlSession>get(() -> takeOrEnqueue(waiter, opens, exclusive));
            if (session == null) {
                mayOpen &= !waiter.opens;
                session = await(waiter, lease, deadline);
            }
            if (session != null) {
                if (!session.hasFailed()) {
                    return session;
                }
                pool.closeIfFailed(session);
            }
            pool.requireOpen();
        }
    }

    private @Nullable MySqlSession takeOrEnqueue(Waiter waiter, boolean mayOpen, boolean exclusive) {
        if (pool.isClosed()) {
            waiter.result.complete(null);
            return null;
        }
        int responsive = responsiveBefore(sessions.size());
        boolean opens = mayOpen
                && responsive + opening < settings.sessions()
                && (responsive == 0 || time.nanoTime() - nextOpenAt >= 0);
        MySqlSession best = leastUsed();
        if (best != null && (best.holds() == 0 || !opens)) {
            best.checkedOut = true;
            return best;
        }
        waiter.opens = opens;
        waiter.exclusive = opens && exclusive;
        waiters.add(waiter);
        if (opens) {
            opening++;
        }
        return null;
    }

    private @Nullable MySqlSession leastUsed() {
        MySqlSession best = null;
        for (int i = 0; i < sessions.size(); i++) {
            MySqlSession session = sessions.get(i);
            if (!session.checkedOut && (best == null || session.holds() < best.holds()) && isWithinLimit(i)) {
                best = session;
            }
        }
        return best;
    }

    private boolean isWithinLimit(int index) {
        return index < settings.sessions() || responsiveBefore(index) < settings.sessions();
    }

    /** Counts the sessions before an index that are not overdue. */
    private int responsiveBefore(int index) {
        int count = 0;
        for (int i = 0; i < index; i++) {
            if (!Deadlines.hasPassed(time, sessions.get(i).overdueAt(settings.operationTimeout()))) {
                count++;
            }
        }
        return count;
    }

    /** Returns null if the caller should try again. */
    private @Nullable MySqlSession await(Waiter waiter, Duration lease, long deadline)
            throws BackendException, InterruptedException {
        try {
            if (waiter.opens) {
                long now = time.nanoTime();
                // A session that opens too late for this caller still serves others.
                startOpening(lease, Math.max(deadline - now, 3 * settings.operationTimeout()), waiter);
                if (!time.await(waiter.result, now + (deadline - now) / 2)) {
                    mutex.run(() -> acceptAnySession(waiter));
                }
            }
            time.await(waiter.result, deadline);
        } catch (InterruptedException | RuntimeException | Error e) {
            MySqlSession unwanted = stopWaiting(waiter) ? null : waiter.result.getNow(null);
            if (unwanted != null) {
                pool.checkIn(unwanted);
            }
            throw e;
        }
        if (stopWaiting(waiter)) {
            throw timedOut();
        }
        Throwable failure = waiter.failure;
        return failure == null ? waiter.result.join() : MySqlErrors.join(CompletableFuture.failedFuture(failure));
    }

    /** Returns false if the waiter has its result. */
    private boolean stopWaiting(Waiter waiter) {
        mutex.lock();
        try {
            return waiters.remove(waiter);
        } finally {
            mutex.unlock();
        }
    }

    private void acceptAnySession(Waiter waiter) {
        waiter.exclusive = false;
        MySqlSession best = leastUsed();
        if (best != null && waiters.remove(waiter)) {
            best.checkedOut = true;
            waiter.result.complete(best);
        }
    }

    /** Returns the failure for a caller that got no session before its deadline. */
    BackendException timedOut() {
        return mutex.get(() -> opening > 0)
                ? factory.timedOut()
                : MySqlErrors.unavailable(
                        settings.server(),
                        "all " + settings.sessions() + " sessions of this client were in use; raise the option "
                                + MySqlSettings.SESSIONS.name(),
                        null);
    }

    private void startOpening(Duration lease, long timeout, Waiter initiator) {
        try {
            time.execute(() -> open(lease, timeout, initiator));
        } catch (RuntimeException | Error noThread) {
            openFailed(initiator, noThread);
        }
    }

    private void open(Duration lease, long timeout, Waiter initiator) {
        MySqlSession session;
        try {
            session = factory.open(true, lease, timeout);
        } catch (BackendException | RuntimeException | Error e) {
            openFailed(initiator, e);
            return;
        }
        boolean taken;
        mutex.lock();
        try {
            opening--;
            sessions.add(session);
            taken = waiters.remove(initiator) && initiator.result.complete(session);
        } finally {
            mutex.unlock();
        }
        if (!taken) {
            pool.checkIn(session);
        }
        pool.discardIfClosed(session);
    }

    /** Fails the initiator if no session responds. Otherwise it retries, as do waiters that open no session. */
    private void openFailed(Waiter initiator, Throwable failure) {
        mutex.lock();
        try {
            opening--;
            nextOpenAt = time.nanoTime() + REOPEN_DELAY;
            if (waiters.remove(initiator)) {
                initiator.failure = responsiveBefore(sessions.size()) == 0 ? failure : null;
                initiator.result.complete(null);
            }
            while (wakeFirst()) {}
        } finally {
            mutex.unlock();
        }
    }

    // The caller of the following methods holds the mutex.

    /** Implements {@link SessionPool#tryCheckOutEmpty}. */
    @Nullable
    MySqlSession takeEmpty() {
        MySqlSession best = leastUsed();
        if (best == null || best.holds() > 0 || best.hasFailed()) {
            return null;
        }
        best.checkedOut = true;
        return best;
    }

    List<MySqlSession> all() {
        return sessions;
    }

    /** Passes a checked-out session to the first waiter that accepts it, and returns whether there was one. */
    boolean offer(MySqlSession session) {
        if (!isWithinLimit(sessions.indexOf(session))) {
            return false;
        }
        for (int i = 0; i < waiters.size(); i++) {
            if (!waiters.get(i).exclusive || session.holds() == 0) {
                return waiters.remove(i).result.complete(session);
            }
        }
        return false;
    }

    /** Forgets a session, and lets a waiter open its replacement. */
    void remove(MySqlSession session) {
        sessions.remove(session);
        wakeFirst();
    }

    void clear() {
        sessions.clear();
        waiters.forEach(waiter -> waiter.result.complete(null));
        waiters.clear();
    }

    /** Tells the first waiter that opens no session to try again, and returns whether there was one. */
    private boolean wakeFirst() {
        for (int i = 0; i < waiters.size(); i++) {
            if (!waiters.get(i).opens) {
                return waiters.remove(i).result.complete(null);
            }
        }
        return false;
    }
}
