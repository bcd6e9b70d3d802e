package dev.holdfast.lock.tck.internal.fault;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Parallel;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Supplier;

/**
 * Clients that take new locks until a fault strikes. A server that confirms a write just before it is durable survives
 * every crash while it is idle.
 *
 * <p>A crash loses the newest writes, so each client releases a lease once it has the next. A call that fails yields no
 * lease, and so no evidence. A client stops when it notices the fault, because later grants would replace the lease that
 * is at risk, and could raise a token counter that has fallen.
 */
final class GrantsInFlight {
    /** Some servers batch only the requests of different connections. */
    private static final int CLIENTS = 8;

    /** A client may retry a call until the servers are back, so a call that takes this long counts as the fault. */
    private static final Duration STALL = Duration.ofMillis(250);

    /** Ends the calls for an injection that waits until the servers are idle. */
    private static final Duration MAX_DURATION = Duration.ofSeconds(5);

    private final CheckContext ctx;
    private final List<TestClient> clients = new CopyOnWriteArrayList<>();
    private final Deque<Lease> held = new ConcurrentLinkedDeque<>();
    private final Deque<Lease> released = new ConcurrentLinkedDeque<>();
    private final CompletableFuture<Void> underWay = new CompletableFuture<>();
    private volatile boolean stopped;

    GrantsInFlight(CheckContext ctx) {
        this.ctx = ctx;
    }

    /** Opens the clients, and establishes their connections. */
    void connect() throws Exception {
        Parallel.forEach(ctx.clock(), Collections.nCopies(CLIENTS, "connect"), unused -> {
            try {
                TestClient client = ctx.newLongLivedClient();
                clients.add(client);
                client.tryAcquire(ctx.request(ctx.newLockName())).ifPresent(client::release);
            } catch (LockException e) {
                ctx.log("a client for the grants in flight could not connect: " + e.getMessage());
            }
        });
    }

    /** The last writes before a fault, which start the calls. An injection that knows when the fault has struck ends them. */
    record LastWrites(Callable<?> writes, Runnable endCalls) implements Callable<Object> {
        @Override
        public Object call() throws Exception {
            return writes.call();
        }
    }

    /** Wraps the argument of {@code Injection.strike}. */
    LastWrites startedBy(Callable<?> writes) {
        return new LastWrites(writes, () -> stopped = true);
    }

    /** Starts the calls, and returns when they are under way. Each request must have an unused name. */
    void start(Supplier<LockRequest> requests) throws InterruptedException {
        for (TestClient client : clients) {
            // Any call may fail at the fault. Its exception is in the event log, and ends only that client's task.
            ctx.startTask(client + " takes new locks", () -> {
                takeLocks(client, requests);
                return client;
            });
        }
        if (!clients.isEmpty()) {
            ctx.clock().await(underWay, STALL);
        }
    }

    private void takeLocks(TestClient client, Supplier<LockRequest> requests) throws InterruptedException {
        long start = ctx.now();
        long callStart = start;
        Lease previous = null;
        while (!hasStruck(callStart) && ctx.since(start).compareTo(MAX_DURATION) < 0) {
            callStart = ctx.now();
            Lease lease = client.tryAcquire(requests.get()).orElseThrow();
            held.addFirst(lease);
            if (previous != null && !hasStruck(callStart)) {
                held.remove(previous);
                client.release(previous);
                released.addFirst(previous);
                underWay.complete(null);
            }
            previous = lease;
            if (ctx.clock().isVirtual()) {
                ctx.sleep(Duration.ofMillis(1)); // Otherwise no time would pass.
            }
        }
    }

    private boolean hasStruck(long callStart) {
        return stopped || ctx.since(callStart).compareTo(STALL) > 0;
    }

    /**
     * Ends the calls, and returns the leases whose locks a rival must request, newest first. The last released lease is
     * among them, because a counter can fall below its token and still exceed the tokens from before these calls.
     */
    List<Lease> stop() {
        stopped = true;
        List<Lease> atRisk = new ArrayList<>(held);
        Optional.ofNullable(released.pollFirst()).ifPresent(atRisk::add);
        ctx.omit(List.copyOf(released));
        return atRisk;
    }

    void close() throws Exception {
        stopped = true;
        Parallel.forEach(ctx.clock(), clients, ctx::retire);
    }
}
