package dev.holdfast.lock.internal.engine;

import dev.holdfast.lock.internal.Durations;
import dev.holdfast.lock.internal.Names;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * The validated values of a lock request.
 *
 * @param name the lock name
 * @param waitNanos the wait limit, or {@link #DEFAULT_WAIT} if the request sets none
 * @param explicitLease the requested lease, or null if the request sets none
 * @param renewed whether the lease is renewed in the background
 * @param maxHoldNanos the maximum hold time, or {@link #UNLIMITED}
 * @param minimumHoldNanos the minimum hold time, or zero
 * @param reentrant whether the request may reenter a lock that its owner holds
 * @param explicitOwner the owner for reentrancy, or null for the calling thread
 * @param awaitedOnClose whether closing the client waits for the lease's release
 */
public record RequestSpec(
        String name,
        long waitNanos,
        @Nullable Duration explicitLease,
        boolean renewed,
        long maxHoldNanos,
        long minimumHoldNanos,
        boolean reentrant,
        @Nullable Object explicitOwner,
        boolean awaitedOnClose) {
    /** Stands for "no limit". It is about 146 years, so that adding it to a clock reading keeps comparisons valid. */
    public static final long UNLIMITED = Long.MAX_VALUE / 2;

    private static final long DEFAULT_WAIT = -1;
    private static final Duration DEFAULT_LEASE = Duration.ofSeconds(30);

    /** Returns a request with default values. */
    public static RequestSpec of(String name) {
        return new RequestSpec(name, DEFAULT_WAIT, null, true, UNLIMITED, 0, false, null, false);
    }

    /** Returns a copy with this wait limit. */
    public RequestSpec withWait(long nanos) {
        return new RequestSpec(
                name,
                Math.min(nanos, UNLIMITED),
                explicitLease,
                renewed,
                maxHoldNanos,
                minimumHoldNanos,
                reentrant,
                explicitOwner,
                awaitedOnClose);
    }

    /** Returns a copy with this lease. */
    public RequestSpec withLease(Duration lease, boolean renew) {
        return new RequestSpec(
                name,
                waitNanos,
                lease,
                renew,
                maxHoldNanos,
                minimumHoldNanos,
                reentrant,
                explicitOwner,
                awaitedOnClose);
    }

    /** Returns a copy with this maximum hold time. */
    public RequestSpec withMaxHold(long nanos) {
        return new RequestSpec(
                name,
                waitNanos,
                explicitLease,
                renewed,
                Math.min(nanos, UNLIMITED),
                minimumHoldNanos,
                reentrant,
                explicitOwner,
                awaitedOnClose);
    }

    /** Returns a copy with this minimum hold time. */
    public RequestSpec withMinimumHold(long nanos) {
        return new RequestSpec(
                name, waitNanos, explicitLease, renewed, maxHoldNanos, nanos, reentrant, explicitOwner, awaitedOnClose);
    }

    /** Returns a reentrant copy for this owner, or for the calling thread if the owner is null. */
    public RequestSpec withReentrancy(@Nullable Object owner) {
        return new RequestSpec(
                name, waitNanos, explicitLease, renewed, maxHoldNanos, minimumHoldNanos, true, owner, awaitedOnClose);
    }

    /** Returns a copy whose release closing the client waits for. */
    public RequestSpec withAwaitOnClose() {
        return new RequestSpec(
                name,
                waitNanos,
                explicitLease,
                renewed,
                maxHoldNanos,
                minimumHoldNanos,
                reentrant,
                explicitOwner,
                true);
    }

    /** Returns the requested lease, or the default. */
    public Duration lease() {
        return explicitLease == null ? DEFAULT_LEASE : explicitLease;
    }

    /** Shortens the default lease to the backend's maximum. An explicit lease is never shortened. */
    RequestSpec withDefaultLeaseAtMost(Duration maxLease) {
        return explicitLease == null && maxLease.compareTo(DEFAULT_LEASE) < 0
                ? withLease(Durations.requireLease(maxLease, DEFAULT_LEASE), true)
                : this;
    }

    long waitNanosOr(long defaultNanos) {
        return waitNanos == DEFAULT_WAIT ? defaultNanos : waitNanos;
    }

    /** Throws if the minimum hold time exceeds the maximum hold time or a fixed lease. */
    void requireConsistent() {
        if (minimumHoldNanos > (renewed ? maxHoldNanos : Math.min(maxHoldNanos, lease().toNanos()))) {
            throw new IllegalArgumentException("Lock " + Names.quoted(name) + " cannot be held for at least "
                    + Durations.show(Duration.ofNanos(minimumHoldNanos)) + " because its "
                    + (minimumHoldNanos > maxHoldNanos
                            ? "maxHold is " + Durations.show(Duration.ofNanos(maxHoldNanos))
                            : "fixed lease is " + Durations.show(lease())));
        }
    }

    /** Returns the owner for a call on the current thread, or null if the request is not reentrant. */
    @Nullable
    Object resolveOwner() {
        if (!reentrant) {
            return null;
        }
        return explicitOwner == null ? Thread.currentThread() : explicitOwner;
    }
}
