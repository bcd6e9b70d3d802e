package dev.holdfast.lock.internal.engine.acquire;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.internal.engine.request.EngineConfig;
import dev.holdfast.lock.internal.engine.request.EngineErrors;
import dev.holdfast.lock.internal.engine.state.HeldLock;
import dev.holdfast.lock.internal.engine.state.LeaseHandle;
import dev.holdfast.lock.internal.engine.state.LeaseValidity;
import dev.holdfast.lock.internal.engine.state.LockAttempt;
import dev.holdfast.lock.internal.engine.state.LockEntry;
import dev.holdfast.lock.internal.engine.state.LockTable;
import dev.holdfast.lock.internal.engine.upkeep.CleanupRetrier;
import dev.holdfast.lock.internal.engine.upkeep.GuaranteeMonitor;
import dev.holdfast.lock.internal.engine.upkeep.LeakDetector;
import dev.holdfast.lock.internal.engine.upkeep.LeaseRenewer;
import dev.holdfast.lock.internal.engine.upkeep.Releaser;
import dev.holdfast.lock.internal.engine.upkeep.TokenValidator;
import dev.holdfast.lock.spi.AcquireResult;
import java.util.List;

/** Validates a grant and turns it into a lease. A grant that is rejected for any reason is released. */
public final class GrantAcceptor {
    private final EngineConfig config;
    private final LockTable table;
    private final GuaranteeMonitor guarantees;
    private final TokenValidator tokens;
    private final LeaseRenewer renewer;
    private final Releaser releaser;
    private final CleanupRetrier cleanup;
    private final LeakDetector leaks;

    public GrantAcceptor(
            EngineConfig config,
            LockTable table,
            GuaranteeMonitor guarantees,
            TokenValidator tokens,
            LeaseRenewer renewer,
            Releaser releaser,
            CleanupRetrier cleanup,
            LeakDetector leaks) {
        this.config = config;
        this.table = table;
        this.guarantees = guarantees;
        this.tokens = tokens;
        this.renewer = renewer;
        this.releaser = releaser;
        this.cleanup = cleanup;
        this.leaks = leaks;
    }

    /**
     * Begins the hold and returns its lease.
     *
     * @param tokenFloor the highest token that the client had received before it requested this grant
     */
    Lease accept(
            LockEntry entry,
            LockAttempt attempt,
            AcquireResult.Granted grant,
            LeaseValidity validity,
            long tokenFloor) {
        try {
            // In this order, a grant from a server that no longer qualifies cannot start a new token series.
            guarantees.requireMet();
            tokens.validate(attempt.name(), grant.hold().token(), tokenFloor);
        } catch (RuntimeException | Error e) {
            cleanup.release(attempt, grant.hold());
            throw e;
        }
        HeldLock lock = new HeldLock(config.time(), releaser, entry, attempt, grant.hold(), validity);
        LeaseHandle handle =
                lock.addHandle(attempt.caller().thread(), attempt.caller().owner());
        List<LockAttempt> displaced = table.recordGrant(entry, attempt);
        try {
            try {
                // Published before the hold begins, so that no loss can be published ahead of the grant.
                lock.events().acquired();
            } finally {
                attempt.beginHold(lock);
            }
            for (LockAttempt holder : displaced) {
                holder.lost(LeaseLoss.Cause.REVOKED, "the server granted the lock to another caller of this client");
            }
            renewer.start(lock, grant.confirmedAt());
            guarantees.watch();
            return deliver(lock, handle);
        } catch (Throwable e) {
            handle.release();
            throw e;
        }
    }

    /**
     * Closing the client and lowering the guarantees each end all holds that have begun. Checking both after the hold
     * has begun ensures that this hold is either ended by them or rejected here.
     */
    private Lease deliver(HeldLock lock, LeaseHandle handle) {
        if (table.isClosed()) {
            throw EngineErrors.clientClosed(config);
        }
        guarantees.requireMet();
        Lease lease = leaks.newLease(handle);
        if (!lock.markDelivered() && table.isClosed()) {
            throw EngineErrors.clientClosed(config);
        }
        return lease;
    }

    /** Returns the lease for a reentrant acquire. */
    Lease acceptReentry(LeaseHandle handle) {
        try {
            guarantees.requireMet();
            return leaks.newLease(handle);
        } catch (Throwable e) {
            handle.release();
            throw e;
        }
    }
}
