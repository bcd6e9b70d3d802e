package dev.holdfast.lock.mysql.internal.named;

import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.HoldState;
import java.time.Duration;
import java.util.List;
import java.util.OptionalLong;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;

/** One granted acquisition: a named lock that a session holds. */
final class MySqlHold implements Hold {
    private enum State {
        HELD,
        /** A release was requested, but the session is waiting for the response to an earlier request. */
        RELEASE_STUCK,
        ENDED
    }

    private final MySqlRenewer renewer;
    private final MySqlReleaser releaser;
    private final AcquireAttempt attempt;
    private final MySqlSession session;
    private final String namedLock;
    private final OptionalLong token;
    private final long confirmedAt;
    private final AtomicReference<State> state = new AtomicReference<>(State.HELD);
    /** Counts the session's holds that need the same idle timeout. */
    private final AtomicInteger sameTimeout;

    private volatile boolean delivered;

    /** Creates a hold; {@code confirmedAt} is the time before the statement that proved ownership was sent. */
    MySqlHold(
            MySqlRenewer renewer,
            MySqlReleaser releaser,
            AcquireAttempt attempt,
            MySqlSession session,
            String namedLock,
            OptionalLong token,
            long confirmedAt) {
        this.renewer = renewer;
        this.releaser = releaser;
        this.attempt = attempt;
        this.session = session;
        this.namedLock = namedLock;
        this.token = token;
        this.confirmedAt = confirmedAt;
        this.sameTimeout = session.idleTimeout().addHold(attempt.lease());
    }

    MySqlSession session() {
        return session;
    }

    boolean belongsTo(AcquireAttempt other) {
        return attempt.id().equals(other.id());
    }

    String name() {
        return attempt.name();
    }

    String namedLock() {
        return namedLock;
    }

    /** Returns the grant for the engine, and reports the loss at once if the session has failed meanwhile. */
    AcquireResult deliver() {
        delivered = true;
        BackendException failure = session.failure();
        if (failure != null) {
            reportLost(LeaseLoss.Cause.SESSION_ENDED, String.valueOf(failure.getMessage()));
        }
        return new AcquireResult.Granted(this, confirmedAt);
    }

    /** Reports a loss to the engine, unless the engine has not received this hold. */
    void reportLost(LeaseLoss.Cause cause, String detail) {
        if (delivered) {
            attempt.lost(cause, detail);
        }
    }

    void markReleaseStuck() {
        if (state.compareAndSet(State.HELD, State.RELEASE_STUCK)) {
            session.addStuckReleases(1);
        }
    }

    void markEnded() {
        if (state.getAndSet(State.ENDED) == State.RELEASE_STUCK) {
            session.addStuckReleases(-1);
        }
        sameTimeout.decrementAndGet();
        session.addHolds(-1);
    }

    @Override
    public OptionalLong token() {
        return token;
    }

    @Override
    public HoldState renew(Duration lease, long deadline) throws InterruptedException {
        return check(deadline);
    }

    @Override
    public HoldState check(long deadline) throws InterruptedException {
        return renewer.check(session, List.of(this), deadline).get(0);
    }

    @Override
    public ReleaseOutcome release(long deadline) throws BackendException, InterruptedException {
        return releaser.release(this, deadline);
    }

    @Override
    public String toString() {
        return "MySqlHold[" + attempt.name() + ", " + (token.isPresent() ? "token " + token.getAsLong() : "no token")
                + "]";
    }
}
