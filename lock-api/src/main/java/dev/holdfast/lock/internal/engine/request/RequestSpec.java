package dev.holdfast.lock.internal.engine.request;

import dev.holdfast.lock.internal.Durations;
import dev.holdfast.lock.internal.Names;
import dev.holdfast.lock.internal.hooks.Mark;
import dev.holdfast.lock.spi.support.NameHashing;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The validated values of a lock request.
 *
 * @param name the lock name
 * @param waitNanos the wait limit, or {@link #DEFAULT_WAIT} if the request sets none
 * @param retryNanos how long a call without a wait retries after failures, or zero
 * @param explicitLease the requested lease, or null if the request sets none
 * @param renewed whether the lease is renewed in the background
 * @param maxHoldNanos the maximum hold time, or {@link #UNLIMITED}
 * @param minimumHoldNanos the minimum hold time, or zero
 * @param reentrant whether the request may reenter a lock that its owner holds
 * @param explicitOwner the owner for reentrancy, or null for the calling thread
 * @param awaitedOnClose whether closing the client waits for the lease's release
 * @param ignoresTransactions whether a {@code HoldKeeper} does not see the request
 * @param label the holder's label, or empty
 * @param permits the number of permits, or zero for a plain lock
 * @param permit the number of the permit whose lock {@code name} is
 * @param shared whether other shared requests may hold the lock at the same time
 */
public record RequestSpec(
        String name,
        long waitNanos,
        long retryNanos,
        @Nullable Duration explicitLease,
        boolean renewed,
        long maxHoldNanos,
        long minimumHoldNanos,
        boolean reentrant,
        @Nullable Object explicitOwner,
        boolean awaitedOnClose,
        boolean ignoresTransactions,
        String label,
        int permits,
        int permit,
        boolean shared) {
    /** Stands for "no limit". It is about 146 years, so that adding it to a clock reading keeps comparisons valid. */
    public static final long UNLIMITED = Long.MAX_VALUE / 2;

    private static final long DEFAULT_WAIT = -1;
    private static final Duration DEFAULT_LEASE = Duration.ofSeconds(30);
    private static final int MAX_BYTES_BEFORE_SUFFIX = Names.MAX_BYTES - "#permit-63".length();

    /** Returns a request with default values. */
    public static RequestSpec of(String name) {
        return new RequestSpec(
                name, DEFAULT_WAIT, 0, null, true, UNLIMITED, 0, false, null, false, false, "", 0, 0, false);
    }

    /** Returns a copy with this wait limit. */
    public RequestSpec withWait(long nanos) {
        return with(copy -> copy.waitNanos = Math.min(nanos, UNLIMITED));
    }

    /** Returns a copy with this retry time. */
    public RequestSpec withRetry(long nanos) {
        return with(copy -> copy.retryNanos = Math.min(nanos, UNLIMITED));
    }

    /** Returns a copy with this lease. */
    public RequestSpec withLease(Duration lease, boolean renew) {
        return with(copy -> {
            copy.explicitLease = lease;
            copy.renewed = renew;
        });
    }

    /** Returns a copy with this maximum hold time. */
    public RequestSpec withMaxHold(long nanos) {
        return with(copy -> copy.maxHoldNanos = Math.min(nanos, UNLIMITED));
    }

    /** Returns a copy with this minimum hold time. */
    public RequestSpec withMinimumHold(long nanos) {
        return with(copy -> copy.minimumHoldNanos = nanos);
    }

    /** Returns a reentrant copy for this owner, or for the calling thread if the owner is null. */
    public RequestSpec withReentrancy(@Nullable Object owner) {
        return with(copy -> {
            copy.reentrant = true;
            copy.explicitOwner = owner;
        });
    }

    /** Returns a copy whose release closing the client waits for. */
    public RequestSpec withAwaitOnClose() {
        return with(copy -> copy.awaitedOnClose = true);
    }

    /** Returns a copy that transactions ignore. */
    public RequestSpec withIgnoredTransactions() {
        return with(copy -> copy.ignoresTransactions = true);
    }

    /** Returns a copy with this label. */
    public RequestSpec withLabel(String text) {
        return with(copy -> copy.label = text);
    }

    /** Returns a copy that asks for one of this many permits. */
    public RequestSpec withPermits(int count) {
        return with(copy -> copy.permits = count);
    }

    /** Returns a shared copy. */
    public RequestSpec withShared() {
        return with(copy -> copy.shared = true);
    }

    /** Returns the request for the lock of one permit. */
    public RequestSpec forPermit(int number) {
        return with(copy -> {
            copy.name = number == 0 ? name : nameWith("#permit-" + number);
            copy.permit = number;
        });
    }

    /** Returns the request for the lock at which the waiters for permits queue. */
    public RequestSpec forQueueLock(Duration lease) {
        return of(nameWith("#queue")).withLease(lease, true).withLabel(label);
    }

    /** Servers store these names, so their form never changes. */
    private String nameWith(String suffix) {
        boolean fits = name.getBytes(StandardCharsets.UTF_8).length <= MAX_BYTES_BEFORE_SUFFIX;
        return (fits ? name : "sha256:" + NameHashing.sha256Hex(name)) + suffix;
    }

    /** Returns the requested lease, or the default. */
    public Duration lease() {
        return explicitLease == null ? DEFAULT_LEASE : explicitLease;
    }

    /** Shortens the default lease to the backend's maximum. An explicit lease is never shortened. */
    public RequestSpec withDefaultLeaseAtMost(Duration maxLease) {
        return explicitLease == null && maxLease.compareTo(DEFAULT_LEASE) < 0
                ? withLease(Durations.requireLease(maxLease, DEFAULT_LEASE), true)
                : this;
    }

    public long waitNanosOr(long defaultNanos) {
        return waitNanos == DEFAULT_WAIT ? defaultNanos : waitNanos;
    }

    /** Throws if two settings contradict each other. */
    public void requireConsistent() {
        if (shared) {
            requireNoPermits("shared()", "permits limit the number of holders, and readers have no limit");
            if (minimumHoldNanos > 0) {
                throw contradiction("shared()", "holdAtLeast()", "a minimum hold time would not keep readers out");
            }
        }
        if (minimumHoldNanos > (renewed ? maxHoldNanos : Math.min(maxHoldNanos, lease().toNanos()))) {
            throw new IllegalArgumentException("Lock " + Names.quoted(name) + " cannot be held for at least "
                    + Durations.show(Duration.ofNanos(minimumHoldNanos)) + " because its "
                    + (minimumHoldNanos > maxHoldNanos
                            ? "maxHold is " + Durations.show(Duration.ofNanos(maxHoldNanos))
                            : "fixed lease is " + Durations.show(lease())));
        }
        if (reentrant) {
            requireNoPermits(explicitOwner == null ? "reentrant()" : "owner()", "pass the lease on instead");
        }
        if (retryNanos > 0 && permits > 1) {
            requireNoPermits("retryFor()", "use waitUpTo(), which also retries");
        }
    }

    /** Throws if the call's wait, which limits its retries, would end before the retry time. */
    public void requireWaitCoversRetries(long callWaitNanos) {
        if (callWaitNanos > 0 && callWaitNanos < retryNanos) {
            throw contradiction(
                    "retryFor()",
                    "the shorter wait of " + Durations.show(Duration.ofNanos(callWaitNanos)),
                    "a call that waits retries only until its wait ends, so lengthen waitUpTo() or set it to zero");
        }
    }

    /** Throws if the request has permits, which the other setting or method does not support. */
    public void requireNoPermits(String other, String remedy) {
        if (permits > 0) {
            throw contradiction("permits(" + permits + ")", other, remedy);
        }
    }

    /** Throws if the request is shared, which the method does not support. */
    public void requireExclusive(String method, String remedy) {
        if (shared) {
            throw contradiction("shared()", method, remedy);
        }
    }

    public IllegalArgumentException contradiction(String setting, String other, String remedy) {
        return new IllegalArgumentException(
                "Lock " + Names.quoted(name) + " cannot combine " + setting + " with " + other + "; " + remedy);
    }

    /** Returns the owner if this is the request for a mark, and else null. */
    public @Nullable Mark mark() {
        return explicitOwner instanceof Mark mark ? mark : null;
    }

    /** Returns the owner for a call by this thread, or null if the request is not reentrant. */
    public @Nullable Object resolveOwner(@Nullable Thread thread) {
        if (!reentrant) {
            return null;
        }
        return explicitOwner == null ? thread : explicitOwner;
    }

    private RequestSpec with(Consumer<Copy> change) {
        Copy copy = new Copy();
        change.accept(copy);
        return copy.build();
    }

    private final class Copy {
        String name = name();
        long waitNanos = waitNanos();
        long retryNanos = retryNanos();

        @Nullable
        Duration explicitLease = explicitLease();

        boolean renewed = renewed();
        long maxHoldNanos = maxHoldNanos();
        long minimumHoldNanos = minimumHoldNanos();
        boolean reentrant = reentrant();

        @Nullable
        Object explicitOwner = explicitOwner();

        boolean awaitedOnClose = awaitedOnClose();
        boolean ignoresTransactions = ignoresTransactions();
        String label = label();
        int permits = permits();
        int permit = permit();
        boolean shared = shared();

        RequestSpec build() {
            return new RequestSpec(
                    name,
                    waitNanos,
                    retryNanos,
                    explicitLease,
                    renewed,
                    maxHoldNanos,
                    minimumHoldNanos,
                    reentrant,
                    explicitOwner,
                    awaitedOnClose,
                    ignoresTransactions,
                    label,
                    permits,
                    permit,
                    shared);
        }
    }
}
