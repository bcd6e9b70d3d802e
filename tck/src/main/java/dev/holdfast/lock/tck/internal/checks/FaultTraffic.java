package dev.holdfast.lock.tck.internal.checks;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.tck.MissingHook;
import dev.holdfast.lock.tck.internal.catalog.Modes;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Parallel;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.stream.Stream;

/**
 * Acquires, renews and hands off locks in the background while a node fault begins and lasts. The clients connect before
 * the fault, so they still reach a leader that has lost its peers. Any call may fail; the history records the grants.
 */
final class FaultTraffic {
    private static final Duration INTERVAL = Duration.ofMillis(50);

    private final CheckContext ctx;
    private final List<TestClient> clients = new ArrayList<>();
    private final List<LockRequest> againstRenewals = new ArrayList<>();
    private final List<LockRequest> againstHandoffs = new ArrayList<>();
    private final Deque<LockRequest> againstGrants = new ConcurrentLinkedDeque<>();
    private final Scenarios callers;
    private volatile long backoffFrom;
    private volatile boolean stopped;

    FaultTraffic(CheckContext ctx) {
        this.ctx = ctx;
        callers = new Scenarios(ctx);
        ctx.onCleanup(() -> stopped = true);
    }

    /** Connects the clients and starts their calls. */
    void start(List<Modes> allModes) throws Exception {
        List<TestClient> lasting = new ArrayList<>();
        for (int i = 0; i < GrayFailureChecks.CLIENTS; i++) {
            lasting.add(Clients.connected(ctx, ctx.harness().lasting().toArray(String[]::new)));
            clients.add(Clients.connected(ctx));
        }
        for (TestClient holder : clients) {
            for (Modes modes : allModes) {
                holdRenewedLocks(holder, modes);
            }
            Lease shortest = holder.assertAcquiresAfterRecovery(ctx.newLockName(), "the lock is unused");
            callers.start(holder + " renews", () -> partitionOnceRenewalsFail(holder, shortest));
        }
        clients.addAll(lasting);
        resetBackoff();
        for (TestClient client : lasting) {
            allModes.forEach(modes -> callers.start(client + " acquires locks", () -> acquireNewLocks(client, modes)));
            String name = ctx.newLockName();
            againstHandoffs.add(ctx.request(name));
            for (int caller = 0; caller < 2; caller++) {
                callers.start(client + " hands off a lock", () -> takeTurns(client, name));
            }
        }
    }

    /**
     * A stale renewal shows only in a lease that is renewed before the old leader steps down, and then outlasts the
     * election. Both times are unknown, so the lease lengths double up to the recovery time.
     */
    private void holdRenewedLocks(TestClient holder, Modes modes) throws InterruptedException {
        Duration length = ctx.lease();
        do {
            LockRequest request = ctx.request(ctx.newLockName());
            try {
                holder.assertAcquiresAfterRecovery(modes.holder(request.lease(length)), "the lock is unused");
            } catch (IllegalArgumentException aboveBackendMaximum) {
                return;
            }
            againstRenewals.add(modes.rival(request));
            length = length.multipliedBy(2);
        } while (length.compareTo(ctx.harness().recovery()) <= 0);
    }

    /** Keeps the new leader from telling the holder of its losses before a rival can show the overlap. */
    private void partitionOnceRenewalsFail(TestClient holder, Lease shortest) throws InterruptedException {
        while (!stopped && shortest.remaining().compareTo(shortest.duration().dividedBy(4)) > 0) {
            ctx.sleep(INTERVAL);
        }
        try {
            if (!stopped && holder.guarantees().survives(Property.EXCLUSION, Fault.CLIENT_PARTITION)) {
                holder.partition();
            }
        } catch (MissingHook e) {
            ctx.log(holder + " stays connected: " + e.getMessage());
        }
    }

    /** Renews a long lease through a {@link BackendDriver} until a renewal fails, which catches a brief stale leader too. */
    void renewContinuously(TestClient direct) throws InterruptedException {
        LockRequest request = ctx.request(ctx.newLockName());
        Lease lease;
        try {
            lease = direct.assertAcquiresAfterRecovery(
                    request.lease(ctx.harness().recovery()), "the lock is unused");
        } catch (IllegalArgumentException aboveBackendMaximum) {
            return;
        }
        againstRenewals.add(request);
        callers.start(direct + " renews", () -> {
            while (!stopped && lease.isHeld() && direct.renew(lease, lease.duration())) {
                ctx.sleep(INTERVAL.multipliedBy(2));
            }
        });
    }

    /** Keeps each lock. The calls are densest at the start of the fault, because a stale leader soon steps down. */
    private void acquireNewLocks(TestClient client, Modes modes) throws InterruptedException {
        while (!stopped) {
            String name = ctx.newLockName();
            try {
                if (client.tryAcquire(modes.holder(ctx.requestWithDefaultLease(name)))
                        .isPresent()) {
                    againstGrants.addFirst(modes.rival(ctx.request(name)));
                }
            } catch (LockUnavailableException e) {
                // Allowed during the fault, and already in the event log.
            } catch (LockException | UnsupportedOperationException refused) {
                return;
            }
            long last = ctx.now();
            do {
                ctx.sleep(INTERVAL);
            } while (!stopped && ctx.now() - last < last - backoffFrom);
        }
    }

    private void takeTurns(TestClient client, String name) throws InterruptedException {
        while (!stopped) {
            try {
                Optional<Lease> lease =
                        client.tryAcquire(ctx.requestWithDefaultLease(name).waitUpTo(ctx.lease()));
                ctx.sleep(CheckContext.SHORT_WAIT);
                lease.ifPresent(client::release);
            } catch (LockUnavailableException e) {
                ctx.sleep(INTERVAL);
            } catch (LockException refused) {
                // If the token has fallen, more calls would raise the counter before a rival records that.
                return;
            }
        }
    }

    /** Makes the acquires of new locks frequent again. */
    void resetBackoff() {
        backoffFrom = ctx.now();
    }

    /** Returns requests that conflict with the leases from before the fault. */
    List<LockRequest> againstRenewals() {
        return againstRenewals;
    }

    /** Returns requests that conflict with the later grants. The locks with the latest tokens come first. */
    List<LockRequest> againstGrants() {
        return Stream.concat(againstHandoffs.stream(), againstGrants.stream()).toList();
    }

    /** Ends the calls. The clients keep their locks. */
    void stop() throws Exception {
        stopped = true;
        callers.await();
    }

    void closeClients() throws Exception {
        clients.forEach(client -> client.route().mend());
        Parallel.forEach(ctx.clock(), clients, TestClient::close);
    }
}
