package dev.holdfast.spring.internal.scope;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseState;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Checks a growing set of leases repeatedly, in amortized constant time. One thread calls all methods.
 *
 * <p>No lease expires before the earliest expiry that was seen, and a loss for another reason calls a listener. The
 * leases are therefore read again only after that expiry.
 */
final class LeaseWatch {
    private final List<Lease> leases = new ArrayList<>();
    private int watched;

    private @Nullable Lease earliest;
    private long earliestExpiryNanos;
    private volatile @Nullable Lease lost;

    void addAll(List<Lease> added) {
        leases.addAll(added);
    }

    void ensureHeld() {
        // The lease itself is asked too, because its client may have another clock.
        if (earliest != null && (System.nanoTime() - earliestExpiryNanos >= 0 || !earliest.isHeld())) {
            earliest = null;
            leases.subList(0, watched).forEach(this::read);
        }
        while (watched < leases.size()) {
            Lease lease = leases.get(watched++);
            lease.onLost(loss -> lost = lease);
            read(lease);
        }
        Lease known = lost;
        if (known != null) {
            known.ensureHeld();
        }
    }

    private void read(Lease lease) {
        long expiryNanos = System.nanoTime() + lease.remaining().toNanos();
        LeaseState state = lease.state();
        if (state == LeaseState.LOST) {
            lost = lease;
        } else if (state == LeaseState.HELD && (earliest == null || expiryNanos - earliestExpiryNanos < 0)) {
            earliest = lease;
            earliestExpiryNanos = expiryNanos;
        }
    }
}
