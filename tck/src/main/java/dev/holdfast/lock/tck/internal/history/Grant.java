package dev.holdfast.lock.tck.internal.history;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.ReleaseOutcome;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.LongSupplier;

/** Keeps the record of one hold up to date. Reentrant leases share their hold. Thread-safe. */
public final class Grant {
    private final LongSupplier clock;
    private final AtomicReference<LeaseRecord> record;

    /** The leases that may still be valid. */
    private final List<Lease> leases = new CopyOnWriteArrayList<>();

    Grant(LeaseRecord record, LongSupplier clock) {
        this.record = new AtomicReference<>(record);
        this.clock = clock;
    }

    LeaseRecord record() {
        return Objects.requireNonNull(record.get());
    }

    void add(Lease lease) {
        leases.add(lease);
    }

    /** Returns whether the given grant has this hold's owner ID and client, and was requested before the hold ended. */
    boolean isReenteredBy(LeaseRecord inner) {
        LeaseRecord outer = record();
        return outer.id().equals(inner.id())
                && outer.holder().equals(inner.holder())
                && (mayBeValid() || inner.requestedAt() < record().validUntil());
    }

    Duration remaining() {
        return leases.stream().map(Lease::remaining).max(Duration::compareTo).orElse(Duration.ZERO);
    }

    boolean mayBeValid() {
        return !leases.isEmpty();
    }

    /** Returns whether the hold is valid, and if so extends its recorded validity. */
    public boolean observe() {
        long before = clock.getAsLong();
        for (Lease lease : List.copyOf(leases)) {
            OptionalLong token = lease.findToken();
            if (lease.isHeld()) {
                record.updateAndGet(current -> current.observedValidAt(before, token));
                return true;
            }
            leases.remove(lease);
        }
        return false;
    }

    /** Releases one of the hold's leases. */
    public ReleaseOutcome release(Lease lease) {
        observe();
        ReleaseOutcome outcome = lease.release();
        if (!observe()) {
            end("released: " + outcome);
        }
        return outcome;
    }

    /** Records that the holder was told of the loss. */
    public void lost(LeaseLoss loss) {
        end("lost: " + loss.cause());
    }

    private void end(String how) {
        LeaseRecord.End end = new LeaseRecord.End(clock.getAsLong(), how);
        record.updateAndGet(current -> current.end() == null ? current.endedBy(end) : current);
    }
}
