package dev.holdfast.lock.tck.internal.runner;

import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import dev.holdfast.lock.tck.internal.history.Evidence;
import dev.holdfast.lock.tck.internal.trial.Clients;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * States that an adapter's lock does not expire as its user has described it.
 *
 * @param message the cause and the remedy
 * @param constant the time for which the lock lasts whatever lease is requested, if its user has not declared that
 */
record ExpiryDiagnosis(String message, @Nullable Duration constant) {
    /** The longest lease that every adapter must grant, and also a common constant. */
    private static final Duration LONG_LEASE = Duration.ofSeconds(30);

    /** Returns how long the probe waits for an expiry. */
    static Duration patience(CheckContext ctx) {
        return Collections.max(List.of(ctx.serverExpiry().multipliedBy(2), LONG_LEASE))
                .plus(ctx.livenessAllowance());
    }

    /**
     * Partitions the holder of a short and a long lease, and returns empty if they expire as described.
     *
     * @param measured receives the time after which the short lease expired, if it did
     */
    static Optional<ExpiryDiagnosis> probe(CheckContext ctx, Consumer<Duration> measured) throws Exception {
        TestClient holder = Clients.connected(ctx);
        TestClient rival = ctx.newClient().warmUp();
        LockRequest longer = LockRequest.of(ctx.newLockName()).fixedLease(LONG_LEASE);
        LockRequest shorter = LockRequest.of(ctx.newLockName()).fixedLease(ctx.lease());
        holder.assertAcquires(longer);
        holder.assertAcquires(shorter);
        long from = ctx.now();
        holder.partition();
        boolean expired = rival.tryAcquire(shorter.waitUpTo(patience(ctx))).isPresent();
        Duration kept = ctx.since(from);
        if (!expired) {
            holder.resetConnections();
            boolean freed =
                    rival.tryAcquire(shorter.waitUpTo(ctx.handoffLimit())).isPresent();
            return Optional.of(freed ? tiedToConnection(kept) : neverExpires(kept));
        }
        measured.accept(kept);
        if (ctx.requestsAdaptersLease()) {
            return rival.tryAcquire(longer).map(alsoExpired -> ignoresRequest(kept));
        }
        Duration limit = ctx.serverExpiry().multipliedBy(2).plus(ctx.livenessAllowance());
        return kept.compareTo(limit) > 0 ? Optional.of(outlastsDeclaration(kept, ctx.lease())) : Optional.empty();
    }

    private static ExpiryDiagnosis tiedToConnection(Duration kept) {
        return new ExpiryDiagnosis(
                "the lock lives as long as its connection: the server kept it for a client that was silent for "
                        + seconds(kept) + ", and freed it at a connection reset. Let the server close idle connections"
                        + " (wait_timeout in MySQL; idle_session_timeout or idle_in_transaction_session_timeout in"
                        + " PostgreSQL), keep them alive with pings, and declare that timeout with AdapterTck.session",
                null);
    }

    private static ExpiryDiagnosis neverExpires(Duration kept) {
        return new ExpiryDiagnosis(
                "the lock never expires: the server still kept it " + seconds(kept) + " after its holder had gone, so a"
                        + " crash blocks all other clients. Store an expiry with the lock, or check its unit. If the lock has a longer"
                        + " constant expiry, shorten that for the test and declare it with AdapterTck.lease",
                null);
    }

    private static ExpiryDiagnosis ignoresRequest(Duration kept) {
        return new ExpiryDiagnosis(
                "the lock has a constant expiry of about " + seconds(kept) + ", whatever lease tryLock requests. Pass"
                        + " that lease to the lock, or declare the constant with AdapterTck.lease (with watchdog or"
                        + " session if the library renews it)",
                kept);
    }

    private static ExpiryDiagnosis outlastsDeclaration(Duration kept, Duration declared) {
        return new ExpiryDiagnosis(
                "the lock expired after about " + seconds(kept) + ", but " + seconds(declared)
                        + " was declared. Configure the lock with the declared length",
                null);
    }

    private static String seconds(Duration duration) {
        return duration.plusMillis(500).toSeconds() + " s";
    }

    /** Returns whether the constant had ended the first lease, on which only the TCK still relied. */
    boolean explains(Evidence evidence) {
        return constant != null && followsExpiry(evidence, constant);
    }

    /** Returns whether the second grant came at least about this long after the first request. */
    static boolean followsExpiry(Evidence evidence, Duration lease) {
        // A stall can lengthen a measured lease.
        return evidence.property() == Property.EXCLUSION
                && evidence.second().grantedAt() - evidence.first().requestedAt() > lease.toNanos() * 3 / 4;
    }
}
