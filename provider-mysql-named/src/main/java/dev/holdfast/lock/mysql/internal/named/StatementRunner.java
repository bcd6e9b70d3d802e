package dev.holdfast.lock.mysql.internal.named;

import dev.holdfast.lock.mysql.internal.named.MySqlSession.Request;
import dev.holdfast.lock.mysql.internal.server.MySqlErrors;
import dev.holdfast.lock.mysql.internal.server.MySqlSettings;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Batcher;
import dev.holdfast.lock.spi.support.Batcher.Call;
import dev.holdfast.lock.spi.support.CredentialsCache;
import dev.holdfast.lock.spi.support.Deadlines;
import java.sql.SQLException;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;

/**
 * Runs requests in sessions within a deadline, and translates their failures.
 *
 * <p>A background thread checks the session out and runs the request, so a suspended caller never owns a session. The
 * caller leaves at its deadline. A JDBC read timeout closes the connection, which frees all of its locks, so a session
 * with holders keeps waiting for a late response.
 */
final class StatementRunner {
    /** Determines the idle timeout of a session that is opened for something other than a lock. */
    static final Duration DEFAULT_LEASE = Duration.ofSeconds(30);

    /** The part of a call that runs in the background. */
    private interface Task<T> {
        T run(Call<String, T> call) throws BackendException, InterruptedException;
    }

    private final SessionPool pool;
    private final String server;
    private final CredentialsCache credentials;
    private final TimeSource time;
    private final AtomicLong fastestNanos = new AtomicLong(Long.MAX_VALUE);

    StatementRunner(SessionPool pool, MySqlSettings settings, TimeSource time) {
        this.pool = pool;
        this.server = settings.server();
        this.credentials = settings.credentials();
        this.time = time;
    }

    /** Runs an idempotent request in any shared session, and retries if that session turns out to be stale. */
    <T> T runInAnySession(String operation, Duration lease, long deadline, Request<T> request)
            throws BackendException, InterruptedException {
        return inBackground(operation, deadline, pool::noSharedSession, call -> {
            while (true) {
                MySqlSession session = pool.checkOutShared(lease, false, deadline);
                boolean mayBeStale = session.mayBeStale();
                try {
                    return runAndCheckIn(session, session.holds() > 0, call, request);
                } catch (BackendException e) {
                    if (!mayBeStale || !wasDisconnected(session, e) || Deadlines.hasPassed(time, deadline)) {
                        throw e;
                    }
                }
            }
        });
    }

    /** Runs a request in a specific session, and keeps the session open if the response is late. */
    <T> T runInSession(MySqlSession session, String operation, long deadline, Request<T> request)
            throws BackendException, InterruptedException {
        Supplier<BackendException> stillBusy = () -> MySqlErrors.noResponse(server, "an earlier request");
        return inBackground(operation, deadline, stillBusy, call -> {
            if (!pool.checkOut(session, deadline)) {
                throw stillBusy.get();
            }
            return runAndCheckIn(session, true, call, request);
        });
    }

    /** Returns whether a request failed because its connection was broken, so that another session may succeed. */
    static boolean wasDisconnected(MySqlSession session, BackendException e) {
        return session.hasFailed()
                && !(e.getCause() instanceof SQLException cause
                        && (MySqlErrors.isTimeout(cause) || MySqlErrors.isNotPrimary(cause)));
    }

    /**
     * Runs a request in a session that this thread has checked out, and checks the session in afterwards.
     *
     * @param keepOpen whether the session must survive a response that misses the deadline
     */
    private <T> T runAndCheckIn(MySqlSession session, boolean keepOpen, Call<String, T> call, Request<T> request)
            throws BackendException {
        try {
            if (!call.claim()) {
                throw MySqlErrors.unavailable(server, "the caller left before " + call.request(), null);
            }
            long timeout = keepOpen ? session.longestResponseTime() : call.deadline() - time.nanoTime();
            return run(session, call.request(), timeout, request);
        } finally {
            pool.checkIn(session);
        }
    }

    /** Runs the task as a batch of one, so that a caller that leaves withdraws a request that was not sent. */
    private <T> T inBackground(String operation, long deadline, Supplier<BackendException> notSent, Task<T> task)
            throws BackendException, InterruptedException {
        Batcher<String, T> single =
                new Batcher<>(time, 1, 1, (calls, mayBlock) -> pool.inBackground(() -> respond(calls.get(0), task)));
        try {
            return single.callOrWithdraw(operation, deadline, notSent, () -> MySqlErrors.noResponse(server, operation));
        } catch (BackendException e) {
            throw MySqlErrors.rethrowIfUnchecked(e);
        }
    }

    private static <T> void respond(Call<String, T> call, Task<T> task) {
        try {
            call.response().complete(task.run(call));
        } catch (BackendException | InterruptedException | RuntimeException | Error e) {
            call.response().completeExceptionally(e);
        }
    }

    /** Runs a request on the calling thread. Fails the session if an error leaves its state unknown. */
    <T> T run(MySqlSession session, String operation, long timeoutNanos, Request<T> request) throws BackendException {
        try {
            return runAndTranslate(session, operation, timeoutNanos, request);
        } catch (Error e) {
            pool.failAfterError(session);
            throw e;
        }
    }

    private <T> T runAndTranslate(MySqlSession session, String operation, long timeoutNanos, Request<T> request)
            throws BackendException {
        BackendException earlier = session.failure();
        if (earlier != null) {
            throw MySqlErrors.unavailable(server, "the session ended before " + operation, earlier);
        }
        if (timeoutNanos <= 0) {
            throw MySqlErrors.unavailable(server, "no time was left for " + operation, null);
        }
        try {
            long sentAt = time.nanoTime();
            T result = session.run(request, timeoutNanos);
            fastestNanos.accumulateAndGet(time.nanoTime() - sentAt, Math::min);
            return result;
        } catch (SQLException e) {
            // The sessions of a dropped user stay open, but lose their privileges on tables.
            boolean outdated = MySqlErrors.isAccessDenied(e) && credentials.mayBeOutdated(session.login());
            BackendException failure =
                    MySqlErrors.requestFailed(server, operation, outdated ? MySqlErrors.outdatedLogin(e) : e);
            boolean needsNewSession = outdated || MySqlErrors.isNotPrimary(e);
            if (MySqlErrors.endsSession(e) || (session.holds() == 0 && needsNewSession)) {
                pool.fail(session, failure);
            }
            if (needsNewSession) {
                pool.discardIdle(failure);
            }
            throw failure;
        }
    }

    /** Returns the duration of the fastest request so far, as an estimate of the network's round-trip time. */
    long roundTripNanos() {
        return fastestNanos.get();
    }
}
