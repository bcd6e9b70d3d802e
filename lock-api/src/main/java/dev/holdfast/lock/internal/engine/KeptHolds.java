package dev.holdfast.lock.internal.engine;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockListener;
import dev.holdfast.lock.internal.Names;
import dev.holdfast.lock.internal.engine.request.RequestSpec;
import dev.holdfast.lock.internal.engine.state.HeldLock;
import dev.holdfast.lock.internal.engine.state.LeaseHandle;
import dev.holdfast.lock.internal.hooks.HoldKeeper;
import dev.holdfast.lock.internal.hooks.ThreadOwner;
import dev.holdfast.lock.spi.support.Deadlines;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * Lets transactions keep the locks of blocking calls, through a {@link HoldKeeper}.
 *
 * <p>A transaction keeps a lock by a further lease of the same hold, so the last of the application and its transactions
 * frees the lock. A later request of the thread takes that hold over without a request to the server; see
 * {@code HeldLock.takeOver}.
 */
public final class KeptHolds {
    private final LockEngine engine;
    private volatile @Nullable HoldKeeper keeper;

    KeptHolds(LockEngine engine) {
        this.engine = engine;
    }

    LockListener.Registration register(HoldKeeper added) {
        keeper = added;
        return () -> keeper = null;
    }

    /**
     * Returns when a blocking request of the thread can take a kept hold over, if it must first wait for the end of that
     * hold's minimum hold time. No release would end that wait.
     */
    OptionalLong takeoverAt(RequestSpec request, @Nullable Thread thread) {
        HeldLock held = thread == null || request.permits() > 1
                ? null
                : engine.client().table().exclusiveHold(request.name());
        return held != null
                        && !Deadlines.hasPassed(engine.config().time(), held.minimumHoldUntil())
                        && held.isOnlyKeptFor(thread)
                ? OptionalLong.of(held.minimumHoldUntil())
                : OptionalLong.empty();
    }

    /** Returns whether a transaction of the current thread would keep the lock. */
    public boolean wouldKeep(RequestSpec request) {
        HoldKeeper known = keeper;
        return known != null && canBeKept(request) && known.wouldKeep(request.name());
    }

    private static boolean canBeKept(RequestSpec request) {
        return !request.shared() && request.permits() <= 1 && !request.ignoresTransactions();
    }

    /** Does the same as {@link #deliver(List, List)} for one lease. */
    public Lease deliver(RequestSpec request, Lease lease) {
        return deliver(List.of(request), List.of(lease)).get(0);
    }

    /** Shows the keeper the leases that a blocking call is about to return, and gives them all back after a refusal. */
    public List<Lease> deliver(List<RequestSpec> requests, List<Lease> leases) {
        try {
            HoldKeeper known = keeper;
            List<Lease> seen = new ArrayList<>(0);
            for (int i = 0; i < leases.size(); i++) {
                if (admit(requests.get(i), engine.handleOf(leases.get(i))) && known != null) {
                    seen.add(leases.get(i));
                }
            }
            if (known != null && !seen.isEmpty()) {
                show(known, seen);
            }
            for (int i = 0; i < leases.size(); i++) {
                LeaseHandle handle = engine.handleOf(leases.get(i));
                if (handle.isTakeover()) {
                    handle.lock().restartHoldTimes(requests.get(i));
                }
            }
            return leases;
        } catch (Throwable e) {
            for (Lease lease : leases) {
                engine.client().views().remove(engine.handleOf(lease));
                engine.handleOf(lease).withhold();
            }
            engine.releaseAll(leases, engine.config().operationDeadline());
            throw e;
        }
    }

    /** Throws if the request or its owner cannot have this lease. Returns whether the keeper sees the lease. */
    private static boolean admit(RequestSpec request, LeaseHandle handle) {
        if (handle.isTakeover()) {
            requireSuitableLease(request, handle.lock());
        }
        if (!canBeKept(request)) {
            return false;
        }
        if (!(request.explicitOwner() instanceof ThreadOwner owner)) {
            return true;
        }
        if (handle.beginsHold()) {
            owner.granted();
        }
        return false;
    }

    private void show(HoldKeeper keeper, List<Lease> leases) {
        List<HandleOffer> offers = leases.stream()
                .map(lease -> new HandleOffer(engine, engine.handleOf(lease)))
                .toList();
        keeper.granted(offers.stream()
                .filter(HandleOffer::isNew)
                .map(HoldKeeper.Offer.class::cast)
                .toList());
        for (HandleOffer offer : offers) {
            keeper.offer(offer);
            offer.handle().beforeRelease(() -> keeper.offer(offer));
        }
    }

    private record HandleOffer(LockEngine engine, LeaseHandle handle) implements HoldKeeper.Offer {
        @Override
        public String name() {
            return handle.name();
        }

        @Override
        public String id() {
            return handle.id();
        }

        @Override
        public boolean isNew() {
            return handle.beginsHold() && !handle.isReleased();
        }

        @Override
        public boolean coversCurrentThread() {
            return handle.endsOnCurrentThread() && !handle.isReleased();
        }

        @Override
        public boolean isPlainLeaseOfCurrentThread() {
            return handle.isPlainLeaseOfCurrentThread();
        }

        @Override
        public boolean hasEndedWork() {
            return handle.isReleased() && (handle.beginsHold() || handle.isTakeover());
        }

        @Override
        public boolean isReleased() {
            return handle.lock().wasReleased();
        }

        @Override
        public Lease lease() {
            return engine.leaseOf(handle);
        }

        @Override
        public Lease keep(String reason) {
            return engine.leaseOf(handle.keep(reason));
        }
    }

    /** The server's lease cannot change, and it is what ends a fixed lease and outlasts the client for a minimum. */
    private static void requireSuitableLease(RequestSpec request, HeldLock kept) {
        RequestSpec first = kept.attempt().caller().request();
        boolean otherFixedLease =
                !request.renewed() && (first.renewed() || !first.lease().equals(request.lease()));
        if (otherFixedLease
                || request.minimumHoldNanos() > kept.attempt().lease().toNanos()) {
            throw new IllegalStateException("Cannot acquire lock " + Names.quoted(request.name()) + " with "
                    + (otherFixedLease ? "this fixedLease()" : "this holdAtLeast()")
                    + ", because the current transaction keeps it with the lease of an earlier call. Make this call"
                    + " after the transaction");
        }
    }
}
