package dev.holdfast.lock.tck.internal.trial;

import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/** Opens clients for checks that use many of them at once, which can slow down the servers and the test JVM. */
public final class Clients {
    /** An operation timeout for clients whose speed is not under test. */
    public static final String LONG_TIMEOUT = "operation-timeout=5s";

    /** Lets an operation of four round trips end within a timeout of 2 s, which does not grow with the lease. */
    private static final Duration MAX_LATENCY = Duration.ofMillis(200);

    /** Clients choose their server, so several are needed to have one on each. */
    static final int SEVERAL = 4;

    private Clients() {}

    /** Returns the one-way latency of a client on a slow network. */
    public static Duration latency(CheckContext ctx) {
        return Collections.min(List.of(ctx.lease().dividedBy(10), MAX_LATENCY));
    }

    /**
     * Returns the latency for a holder that must keep renewing the short lease. A renewal must take less than half of the
     * lease, because it counts from before its request and the next one follows it. Four round trips leave that room.
     */
    public static Duration renewableLatency(CheckContext ctx) {
        return Collections.min(List.of(ctx.lease().dividedBy(20), MAX_LATENCY));
    }

    /**
     * Returns whether a client may have another owner ID for each lease length. If a library fixes the lease per
     * instance, its adapter needs one instance for each length. A race between two acquisitions of one client must
     * then also run with equal leases.
     */
    public static boolean ownerMayDependOnLease(CheckContext ctx) {
        return ctx.requestsAdaptersLease();
    }

    /** Returns the request for both acquisitions of such a race. Its lease expires soon, but outlasts the probes. */
    static LockRequest equalLease(CheckContext ctx, String name) {
        return LockRequest.of(name).fixedLease(ctx.lease().multipliedBy(3));
    }

    /** Opens a client and establishes its connections. Timeouts are retried, because setup is not under test. */
    public static TestClient connected(CheckContext ctx, String... options) throws Exception {
        long from = ctx.now();
        while (true) {
            try {
                TestClient client = ctx.newImpatientClient(options);
                client.tryAcquire(ctx.request(ctx.newLockName())
                                .waitUpTo(ctx.harness().recovery()))
                        .ifPresent(client::release);
                return client;
            } catch (LockUnavailableException e) {
                if (ctx.since(from).compareTo(ctx.harness().recovery()) > 0) {
                    throw e;
                }
                ctx.sleep(CheckContext.SHORT_WAIT);
            }
        }
    }

    public static List<TestClient> several(CheckContext ctx) throws Exception {
        List<TestClient> clients = new ArrayList<>();
        for (int i = 0; i < SEVERAL; i++) {
            clients.add(connected(ctx));
        }
        return clients;
    }
}
