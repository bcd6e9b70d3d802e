package dev.holdfast.lock.tck.internal.trial;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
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
    private static final int RENEWING_CLIENTS = 6;

    private final CheckContext ctx;
    private final List<TestClient> clients = new ArrayList<>();
    private final List<LockRequest> againstRenewals = new ArrayList<>();
    private final List<LockRequest> againstHandoffs = new ArrayList<>();
    private final Deque<LockRequest> againstGrants = new ConcurrentLinkedDeque<>();
    private final Scenarios callers;
    private volatile long backoffFrom;
    private volatile boolean struck;
    private volatile boolean stopped;

    FaultTraffic(CheckContext ctx) {
        this.ctx = ctx;
        callers = new Scenarios(ctx);
        ctx.onCleanup(() -> stopped = true);
    }

    /** Connects the clients and starts their calls. */
    void start(List<Modes> allModes) throws Exception {
        List<TestClient> lasting = new ArrayList<>();
        for (int i = 0; i < Clients.SEVERAL; i++) {
            lasting.add(Clients.connected(ctx, ctx.harness().lasting().toArray(String[]::new)));
        }
        clients.addAll(lasting);
        for (int i = 0; i < RENEWING_CLIENTS; i++) {
            // Each period has its own client, because one renewal may extend all the leases of a session.
            TestClient direct = BackendDriver.newClient(ctx, Duration.ZERO);
            clients.add(direct);
            for (Modes modes : allModes) {
                startRenewals(direct, modes, ctx.harness().recovery().dividedBy(1L << i));
            }
        }
        backoffFrom = ctx.now();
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
     * Renews a lease until the fault has lasted for the period. A stale renewal shows only if it is the lease's last one,
     * because a renewal on the new leader repairs the lease. The time of the step-down is unknown, so the periods vary.
     */
    private void startRenewals(TestClient direct, Modes modes, Duration period) throws InterruptedException {
        LockRequest request = ctx.request(ctx.newLockName());
        Lease lease = acquireLongLease(direct, modes.holder(request));
        againstRenewals.add(modes.rival(request));
        callers.start(direct + " renews", () -> {
            while (!stopped
                    && (!struck || ctx.since(backoffFrom).compareTo(period) < 0)
                    && lease.isHeld()
                    && direct.renew(lease, lease.duration())) {
                ctx.sleep(INTERVAL.multipliedBy(2));
            }
        });
    }

    /** Acquires a lease that outlasts an election, if the backend allows that length. */
    private Lease acquireLongLease(TestClient direct, LockRequest request) throws InterruptedException {
        Duration length = ctx.harness().recovery();
        while (length.compareTo(ctx.lease()) > 0) {
            try {
                return direct.assertAcquiresAfterRecovery(request.lease(length), "the lock is unused");
            } catch (IllegalArgumentException aboveBackendMaximum) {
                length = length.dividedBy(2);
            }
        }
        return direct.assertAcquiresAfterRecovery(request, "the lock is unused");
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

    /** Starts the renewal periods, and makes the acquires of new locks frequent again. */
    void onStrike() {
        backoffFrom = ctx.now();
        struck = true;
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
        Parallel.forEach(ctx.clock(), clients, TestClient::close);
    }
}
