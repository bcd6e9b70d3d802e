package dev.holdfast.lock.internal.engine.state;

import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.internal.Durations;
import dev.holdfast.lock.internal.engine.request.EngineErrors;
import dev.holdfast.lock.internal.engine.request.RequestSpec;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.support.Deadlines;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Computes until when a holder may rely on its lease. Validity is counted from before the request that the server
 * confirmed, is shortened by an allowance for clock drift, and never passes the maximum hold time or the end of a
 * fixed lease.
 */
public final class LeaseValidity {
    private final LockBackend backend;
    private final RequestSpec request;
    private final Duration lease;
    /** A fixed lease ends on time even where a session would keep the lock. */
    private final long fixedLeaseUntil;

    /** The instant that no renewal can extend the lease beyond. */
    private volatile long hardLimit;

    private volatile long confirmedUntil;

    public LeaseValidity(LockBackend backend, RequestSpec request, Duration lease, long confirmedAt, long now) {
        this.backend = backend;
        this.request = request;
        this.lease = lease;
        fixedLeaseUntil = endAllowingForDrift(confirmedAt, lease);
        limitTo(now + request.maxHoldNanos());
        extend(confirmedAt);
    }

    /** Sets the end of the maximum hold time. */
    void limitTo(long maxHoldUntil) {
        hardLimit = request.renewed() ? maxHoldUntil : Deadlines.earlier(maxHoldUntil, fixedLeaseUntil);
    }

    /** Subtracts the drift allowance, 1% of the duration plus 2 ms, from the time that the server counts. */
    private static long endAllowingForDrift(long confirmedAt, Duration duration) {
        long nanos = duration.toNanos();
        return confirmedAt + nanos - nanos / 100 - 2_000_000;
    }

    /** Restarts the validity from a request that was sent at {@code confirmedAt} and confirmed by the server. */
    void extend(long confirmedAt) {
        confirmedUntil = endAllowingForDrift(confirmedAt, backend.certain(lease));
    }

    /** Records that the server has shortened the lease of a released lock. */
    public void shortenTo(long instant) {
        confirmedUntil = instant;
    }

    public long validUntil() {
        return Deadlines.earlier(confirmedUntil, hardLimit);
    }

    public boolean isValidAt(long now) {
        return now - validUntil() < 0;
    }

    /** Returns whether renewals are needed. A fixed lease needs them if the backend guarantees less than its length. */
    public boolean needsRenewal() {
        return request.renewed() || backend.certain(lease).compareTo(lease) < 0;
    }

    /** Returns the time from a confirmation to the next renewal or check, in nanoseconds. */
    public long renewalPeriod() {
        long third = backend.certain(lease).toNanos() / 3;
        return request.renewed()
                ? Math.min(third, backend.renewalInterval(lease).toNanos())
                : third;
    }

    /** Describes the expiry of a lease that is no longer valid at {@code now}. */
    LeaseLoss expiryAt(long now, @Nullable Throwable renewalFailure) {
        if (now - hardLimit < 0) {
            return new LeaseLoss(
                    LeaseLoss.Cause.EXPIRED,
                    "no renewal was confirmed in time"
                            + (renewalFailure == null
                                    ? ""
                                    : "; the last renewal failed: " + EngineErrors.describe(renewalFailure)));
        }
        if (request.renewed() || hardLimit != fixedLeaseUntil) {
            return new LeaseLoss(LeaseLoss.Cause.MAX_HOLD, "the maximum hold time was reached");
        }
        return new LeaseLoss(LeaseLoss.Cause.EXPIRED, "the fixed lease of " + Durations.show(lease) + " has ended");
    }
}
