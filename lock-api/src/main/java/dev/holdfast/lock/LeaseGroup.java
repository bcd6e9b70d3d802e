package dev.holdfast.lock;

import dev.holdfast.lock.internal.Names;
import dev.holdfast.lock.internal.engine.pattern.GroupAcquirer;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;

/**
 * Several locks that were acquired together by {@link LockClient#acquireAll}. Each has its own lease and fencing token.
 * The group counts as lost as soon as any lease is lost. Close the group to release all locks. This class is
 * thread-safe.
 */
public final class LeaseGroup implements AutoCloseable {
    private final List<Lease> leases;
    private final GroupAcquirer groups;

    LeaseGroup(List<Lease> leases, GroupAcquirer groups) {
        this.groups = groups;
        this.leases = List.copyOf(leases);
    }

    /** Returns the leases, sorted by lock name. */
    public List<Lease> leases() {
        return leases;
    }

    /**
     * Returns the lease of one lock.
     *
     * @throws IllegalArgumentException if the group has no lock of that name
     */
    public Lease lease(String name) {
        return leases.stream()
                .filter(lease -> lease.name().equals(name))
                .findFirst()
                .orElseThrow(() -> new IllegalArgumentException("The group has no lock " + Names.quoted(name)));
    }

    /** Returns whether all locks are still held. */
    public boolean isHeld() {
        return leases.stream().allMatch(Lease::isHeld);
    }

    /**
     * Throws unless all locks are still held.
     *
     * @throws LeaseLostException if any lease is lost or released
     */
    public void ensureHeld() {
        leases.forEach(Lease::ensureHeld);
    }

    /** Calls the listener once, when the first lease is lost. The other locks stay held until the group is closed. */
    public void onLost(Consumer<? super LeaseLoss> listener) {
        AtomicBoolean notified = new AtomicBoolean();
        leases.forEach(lease -> lease.onLost(loss -> {
            if (notified.compareAndSet(false, true)) {
                listener.accept(loss);
            }
        }));
    }

    /**
     * Releases all locks concurrently. Blocks for at most the operation timeout, or twice that for a single lock, and
     * leaves unconfirmed releases to the background. This method is idempotent and does not throw for a lost lease.
     */
    @Override
    public void close() {
        groups.release(leases);
    }

    @Override
    public String toString() {
        return "LeaseGroup" + leases;
    }
}
