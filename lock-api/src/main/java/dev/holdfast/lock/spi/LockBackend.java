package dev.holdfast.lock.spi;

import dev.holdfast.lock.Fencing;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.Safety;
import java.time.Duration;
import java.util.List;

/**
 * One client's connection to its lock servers. A backend only translates calls into server requests. {@code LockClient}
 * does the retrying, local queueing, renewal scheduling, lease expiry and error wrapping.
 *
 * <p><b>Threads.</b> Implementations must be thread-safe, and must not block inside {@code synchronized}.
 *
 * <p><b>Deadlines</b> are instants of the {@link TimeSource}. A method must return or throw {@link BackendException} at
 * most 200 ms after its deadline.
 *
 * <p><b>Interrupts.</b> A method may throw {@link InterruptedException} when its thread is interrupted. The client then
 * treats the outcome of the request as unknown.
 */
public interface LockBackend {
    /**
     * Returns the result of the latest probe of the servers, without blocking. A backend probes when it opens, after
     * every reconnect and periodically ({@link Lookout} schedules the last two). It returns a new object when the
     * result has changed.
     */
    Observed observed();

    /** Returns the longest renewed lease that is currently available. The default lease is capped at this value. */
    default Duration longestLease() {
        return LockRequest.MAX_LEASE;
    }

    /**
     * Returns the lease duration that the backend will request: {@code requested}, rounded up to a value that the
     * server supports.
     *
     * @throws IllegalArgumentException if the server cannot grant such a lease; the message names the option that would
     *     allow it
     */
    Duration effectiveLease(Duration requested, boolean renewed);

    /**
     * Returns the guaranteed validity of a hold after each confirmation. This is the lease itself, unless the hold
     * depends on a session that may end sooner. In that case the client also renews fixed leases, and ends them itself.
     *
     * @param lease the result of {@link #effectiveLease}
     */
    default Duration certain(Duration lease) {
        return lease;
    }

    /**
     * Returns the time from a confirmation to the next renewal. A lease survives an outage of the remaining time, so a
     * backend with long failovers can choose less than the default. A longer time counts as the default.
     *
     * @param lease the result of {@link #effectiveLease}
     */
    default Duration renewalInterval(Duration lease) {
        return Duration.ofNanos(certain(lease).toNanos() / 3);
    }

    /**
     * Tries once to acquire a lock, without waiting for other holders. The result is a grant, busy, or a queue entry if
     * the backend has a queue and {@link AcquireAttempt#mayQueue()} is true.
     *
     * <p>The call must be idempotent, because the client repeats it after an unknown outcome: if the lock already has
     * this {@linkplain AcquireAttempt#id() owner ID}, grant it and restart its lease.
     *
     * @throws BackendException with kind UNCLEAR if the server may have granted the lock or may still do so
     */
    AcquireResult acquire(AcquireAttempt attempt, long deadline) throws BackendException, InterruptedException;

    /**
     * Cleans up after an attempt with an unknown outcome: releases the lock if it has the attempt's owner ID, and
     * removes the attempt's queue entry.
     *
     * @return true if the attempt can no longer be granted; false if a request in flight might still be granted, in
     *     which case the client repeats this call until one lease has passed since that request was sent
     */
    boolean abandon(AcquireAttempt attempt, long deadline) throws BackendException, InterruptedException;

    /**
     * Returns how many concurrent attempts for one lock a client may have on the server. Further callers wait inside
     * the client.
     */
    default int contendersPerName() {
        return 1;
    }

    /**
     * Returns whether a client that stays open may shorten a lease with {@link Hold#expireAfter}, so that a released lock
     * ends with its minimum hold time even if the process dies. The hold must then remain usable for everything except a
     * renewal. The client asks only a backend whose server expires leases.
     */
    default boolean shortensLeases() {
        return false;
    }

    /**
     * Returns whether a renewal needs a connection from the application's database pool. Transactions that wait for a
     * renewal before they commit can hold all of those, so the client then shortens that wait. The result must not change.
     */
    default boolean renewsOnSharedPool() {
        return false;
    }

    /**
     * Identifies the server that stores a lock, in a backend that divides its locks among servers. The client sends fewer
     * requests to a server that has fallen silent, and locks with equal results share that limit. Must not block.
     */
    default Object shardOf(String name) {
        return "";
    }

    /** Identifies the token sequence of a lock. Locks with the same number share one increasing sequence. */
    default int tokenSeries(String name) {
        return 0;
    }

    /**
     * Returns whether every lock name has its own token counter, so that tokens of different locks are unrelated.
     * {@link #tokenSeries} is then not used. To bound its memory, a client compares tokens only for the 1,024 names that
     * it was granted or has requested most recently. The result must not change.
     */
    default boolean tokenCounterPerName() {
        return false;
    }

    /**
     * Closes the connections, threads and subscriptions that the backend created, but nothing that the application
     * supplied. The client calls this method once, after releasing its locks.
     */
    void close();

    /**
     * The result of probing the servers.
     *
     * @param effective the guarantees that the servers provide
     * @param reasons one human-readable sentence for each observation and its consequence, such as "appendfsync is
     *     everysec: …"; the prefix {@value #ASSUMED} marks an assumption that the probe could not verify
     */
    record Observed(LockGuarantees effective, List<String> reasons) {
        /** The prefix of a reason that states an unverified assumption. */
        public static final String ASSUMED = "assumed: ";

        /** Copies the reasons. */
        public Observed {
            reasons = List.copyOf(reasons);
        }

        /** Returns the reasons that the probe verified. */
        public List<String> observations() {
            return reasons.stream().filter(r -> !r.startsWith(ASSUMED)).toList();
        }

        /** Returns the unverified assumptions, without the prefix {@value #ASSUMED}. */
        public List<String> assumptions() {
            return reasons.stream()
                    .filter(r -> r.startsWith(ASSUMED))
                    .map(r -> r.substring(ASSUMED.length()))
                    .toList();
        }

        /**
         * Builds a result from the claims that a probe confirmed. Lowers {@code fencing} from DURABLE to ORDERED if
         * tokens may decrease under any fault that can occur.
         */
        public static Observed of(LockGuarantees.Builder claims, List<String> reasons) {
            LockGuarantees effective = claims.build();
            boolean lowered = effective.fencing() == Fencing.DURABLE && effective.safety() != Safety.CORRECTNESS;
            return new Observed(
                    lowered ? effective.toBuilder().fencing(Fencing.ORDERED).build() : effective, reasons);
        }
    }
}
