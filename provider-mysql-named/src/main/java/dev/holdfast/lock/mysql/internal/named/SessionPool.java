package dev.holdfast.lock.mysql.internal.named;

import dev.holdfast.lock.mysql.internal.server.MySqlErrors;
import dev.holdfast.lock.mysql.internal.server.MySqlSettings;
import dev.holdfast.lock.mysql.internal.server.SessionCloser;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Mutex;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Lends the sessions of one client to one thread at a time.
 *
 * <p>Uncontended locks use up to {@code sessions} <em>shared</em> sessions. A contended lock gets a <em>dedicated</em>
 * session, because waiting at the server blocks the session; there are at most {@code waiting-sessions} of those.
 * Sessions without locks are closed after a few seconds.
 *
 * <p>A renewal needs the session of its lock, and a caller's thread can be suspended at any blocking point for longer
 * than a lease. Only background threads may therefore wait for a session or own one that other holders depend on. A
 * caller's thread uses the {@code tryCheckOut} methods, or a dedicated session.
 *
 * <p>This class is thread-safe.
 */
final class SessionPool {
    private static final long MAX_IDLE = Duration.ofSeconds(5).toNanos();
    /** A lock that was contended this recently is expected to be contended still. */
    private static final long CONTENTION_WINDOW = Duration.ofMillis(10).toNanos();

    private final SessionFactory factory;
    private final MySqlSettings settings;
    private final TimeSource time;
    private final BiConsumer<MySqlSession, BackendException> onFailure;

    /** Created in advance, because the error may be an OutOfMemoryError. */
    private final BackendException brokenByError;

    private final Mutex mutex = new Mutex();
    private final SharedSessions shared;
    private final DedicatedSessions dedicated;
    private final SingleTimer sweeper;
    private volatile boolean closed;

    /** Creates an empty pool that calls {@code onFailure}, at least once, before it closes a failed session. */
    SessionPool(
            SessionFactory factory,
            MySqlSettings settings,
            TimeSource time,
            BiConsumer<MySqlSession, BackendException> onFailure) {
        this.factory = factory;
        this.settings = settings;
        this.time = time;
        this.onFailure = onFailure;
        this.dedicated = new DedicatedSessions(settings.sessions());
        this.shared = new SharedSessions(this, mutex, factory, settings, time);
        this.sweeper = new SingleTimer(time, this::sweep);
        this.brokenByError = new BackendException(
                BackendException.Kind.UNCLEAR,
                settings.server() + ": an error in this process, such as a full heap, left the session's state unknown",
                null);
    }

    /**
     * Checks out a shared session, preferring one without locks. If there is none and the limit allows it, opens a new
     * one. After half of the time, the caller accepts any session instead.
     *
     * @param lease determines the idle timeout of a new session
     * @param exclusive whether, during that first half, the caller declines a session that is checked in with locks
     */
    MySqlSession checkOutShared(Duration lease, boolean exclusive, long deadline)
            throws BackendException, InterruptedException {
        return shared.checkOut(lease, exclusive, deadline);
    }

    /** Checks out a shared session without locks, if one is free. */
    @Nullable
    MySqlSession tryCheckOutEmpty() {
        return mutex.<@Nullable MySqlSession>get(shared::takeEmpty);
    }

    /** Checks out the session of a hold, if that session is free and has no other hold. */
    boolean tryCheckOutAlone(MySqlHold hold, HoldRegistry holds) {
        return mutex.get(() -> hold.session().holds() == 1 && holds.contains(hold) && take(hold.session()));
    }

    /** Returns the failure for a caller that got no shared session before its deadline. */
    BackendException noSharedSession() {
        return shared.timedOut();
    }

    /**
     * Checks out a dedicated session. Returns null if all are in use, or if none opens in time; a late one serves the
     * next attempt.
     */
    @Nullable
    MySqlSession checkOutDedicated(Duration lease, long deadline) throws BackendException, InterruptedException {
        requireOpen();
        MySqlSession idle = checkOutIdleDedicated(session -> true);
        if (idle != null) {
            return idle;
        }
        MySqlSession opened = factory.openDedicated(lease, deadline, this::checkIn);
        if (opened != null) {
            try {
                mutex.run(() -> dedicated.add(opened));
            } catch (Error e) {
                failAfterError(opened);
                throw e;
            }
            discardIfClosed(opened);
        }
        return opened;
    }

    /** Checks out the dedicated session that waited for this named lock a moment ago, if there is one. */
    @Nullable
    MySqlSession checkOutIfContended(String namedLock) {
        return checkOutIdleDedicated(session ->
                session.awaitedLock().equals(namedLock) && time.nanoTime() - session.idleSince < CONTENTION_WINDOW);
    }

    private @Nullable MySqlSession checkOutIdleDedicated(Predicate<MySqlSession> suitable) {
        return mutex.<@Nullable MySqlSession>get(() -> dedicated.checkOutIdle(suitable));
    }

    /** Checks out a specific session, which may have failed meanwhile. Returns false at the deadline. */
    boolean checkOut(MySqlSession session, long deadline) throws InterruptedException {
        CompletableFuture<Void> waiter = new CompletableFuture<>();
        if (mutex.get(() -> take(session) || !session.waiters.add(waiter))) {
            return true;
        }
        try {
            return time.await(waiter, deadline) || !stopWaiting(session, waiter);
        } catch (InterruptedException | RuntimeException | Error e) {
            if (!stopWaiting(session, waiter)) {
                checkIn(session);
            }
            throw e;
        }
    }

    private boolean take(MySqlSession session) {
        if (session.checkedOut) {
            return false;
        }
        dedicated.markActive(session);
        session.checkedOut = true;
        return true;
    }

    /** Returns false if the waiter has been given the session. */
    @SuppressWarnings("CollectionUndefinedEquality") // futures are compared by identity
    private boolean stopWaiting(MySqlSession session, CompletableFuture<Void> waiter) {
        mutex.lock();
        try {
            return session.waiters.remove(waiter);
        } finally {
            mutex.unlock();
        }
    }

    /** Returns a session to the pool, or passes it to the next waiter. Works while the heap is full. */
    void checkIn(MySqlSession session) {
        boolean surplus;
        mutex.lock();
        try {
            surplus = !passOn(session) && !keep(session);
        } finally {
            mutex.unlock();
        }
        if (surplus && !session.hasFailed()) {
            dispose(session, false);
        }
    }

    /** Renewals and releases need this very session, so they come before acquires. */
    private boolean passOn(MySqlSession session) {
        if (!session.waiters.isEmpty()) {
            session.waiters.remove(0).complete(null);
            return true;
        }
        return session.isShared() && !session.hasFailed() && shared.offer(session);
    }

    /** Makes a session available. Returns false for a dedicated session that the pool no longer needs. */
    private boolean keep(MySqlSession session) {
        session.checkedOut = false;
        session.markIdle();
        if (session.holds() > 0 && !session.hasFailed()) {
            return true;
        }
        scheduleSweep(session);
        if (session.isShared() || session.hasFailed()) {
            return true;
        }
        if (closed) {
            dedicated.remove(session);
            return false;
        }
        return dedicated.keepIdle(session);
    }

    private void scheduleSweep(MySqlSession session) {
        if (!closed) {
            sweeper.scheduleIn(maxIdle(session));
        }
    }

    /** The client closes an idle session well before the server's idle timeout does. */
    private static long maxIdle(MySqlSession session) {
        return Math.min(MAX_IDLE, session.idleTimeout().current().toNanos() / 2);
    }

    /** Closes the sessions that have been idle for too long, and failed ones that an error has left in the pool. */
    private void sweep() {
        mutex.get(() -> all().filter(MySqlSession::hasFailed).toList()).forEach(this::closeIfFailed);
        List<MySqlSession> evicted = mutex.get(() -> {
            List<MySqlSession> expired = removeIdle(session -> time.nanoTime() - session.idleSince >= maxIdle(session));
            all().filter(SessionPool::isIdle).findAny().ifPresent(this::scheduleSweep);
            return expired;
        });
        evicted.forEach(session -> dispose(session, false));
    }

    private List<MySqlSession> removeIdle(Predicate<MySqlSession> filter) {
        List<MySqlSession> removed =
                all().filter(SessionPool::isIdle).filter(filter).toList();
        for (MySqlSession session : removed) {
            session.checkedOut = true;
            remove(session);
        }
        return removed;
    }

    private void remove(MySqlSession session) {
        if (session.isShared()) {
            shared.remove(session);
        } else {
            dedicated.remove(session);
        }
    }

    private static boolean isIdle(MySqlSession session) {
        return !session.checkedOut && session.holds() == 0 && !session.hasFailed();
    }

    private Stream<MySqlSession> all() {
        return Stream.concat(shared.all().stream(), dedicated.all());
    }

    /** Marks a session as failed, notifies its holders, and only then closes it. */
    void fail(MySqlSession session, BackendException cause) {
        session.fail(cause);
        closeIfFailed(session);
    }

    /** Fails a session after an error, which may have ended the driver's work between a request and its response. */
    void failAfterError(MySqlSession session) {
        fail(session, brokenByError);
    }

    /**
     * Notifies the holders of a failed session and closes it, unless that has been done. If an error ends the
     * notification, the session stays open until a later call succeeds.
     */
    void closeIfFailed(MySqlSession session) {
        BackendException failure = session.failure();
        if (failure != null && !session.discarded) {
            scheduleSweep(session);
            onFailure.accept(session, failure);
            discard(session);
        }
    }

    /** Returns the sessions that have not failed. */
    List<MySqlSession> working() {
        return mutex.get(() -> all().filter(session -> !session.hasFailed()).toList());
    }

    /** Fails every session that matches, including those with locks or requests. */
    void failAll(Predicate<MySqlSession> filter, BackendException cause) {
        mutex.get(() -> all().filter(filter).toList()).forEach(session -> fail(session, cause));
    }

    /** Closes the idle sessions. After a failover they still lead to the old primary, and new ones to its successor. */
    void discardIdle(BackendException cause) {
        for (MySqlSession session : mutex.get(() -> removeIdle(any -> true))) {
            session.fail(cause);
            discard(session);
        }
    }

    /** Closes a session that finished opening after the pool was closed. */
    void discardIfClosed(MySqlSession session) {
        if (closed) {
            discard(session);
        }
    }

    private void discard(MySqlSession session) {
        boolean first = mutex.get(() -> {
            remove(session);
            session.waiters.forEach(waiter -> waiter.complete(null));
            session.waiters.clear();
            boolean wasDiscarded = session.discarded;
            session.discarded = true;
            return !wasDiscarded;
        });
        if (first) {
            dispose(session, true);
        }
    }

    /** Closes the connection of a session that has left the pool. */
    private void dispose(MySqlSession session, boolean abort) {
        try {
            SessionCloser.start(abort ? session::abort : () -> factory.close(session));
        } catch (RuntimeException | Error noThread) {
            session.abort();
        }
    }

    /** Closes all sessions and the connection source. */
    void close() {
        List<MySqlSession> idle = new ArrayList<>();
        List<MySqlSession> busy = new ArrayList<>();
        mutex.run(() -> {
            closed = true;
            all().forEach(session -> {
                (session.checkedOut ? busy : idle).add(session);
                session.checkedOut = true;
            });
            shared.clear();
            dedicated.clear();
        });
        factory.shutDown(idle, busy);
    }

    /** A closed client has no background threads, so the task then runs on the calling thread. */
    void inBackground(Runnable task) {
        if (closed) {
            task.run();
        } else {
            time.execute(task);
        }
    }

    boolean isClosed() {
        return closed;
    }

    void requireOpen() throws BackendException {
        if (closed) {
            throw MySqlErrors.unavailable(settings.server(), "the lock client is closed", null);
        }
    }
}
