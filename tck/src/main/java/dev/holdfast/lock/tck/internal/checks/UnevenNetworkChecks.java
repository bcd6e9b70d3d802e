package dev.holdfast.lock.tck.internal.checks;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertTrue;
import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.failure;

import dev.holdfast.lock.Fairness;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.tck.Rule;
import dev.holdfast.lock.tck.internal.catalog.Condition;
import dev.holdfast.lock.tck.internal.catalog.Title;
import dev.holdfast.lock.tck.internal.catalog.Under;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Describe;
import dev.holdfast.lock.tck.internal.fixture.Task;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import dev.holdfast.lock.tck.internal.trial.Clients;
import dev.holdfast.lock.tck.internal.trial.LocalWaiters;
import java.time.Duration;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Checks progress when latencies differ between clients or servers, or only some connections work. */
public interface UnevenNetworkChecks {
    Duration FAR = Duration.ofMillis(10);
    Duration WORK = Duration.ofMillis(20);
    int MAX_OVERTAKES = 50;
    Duration RECONNECT_LIMIT = Duration.ofSeconds(10);

    /** A near server announces the release while the lock is still held on the far ones. */
    @Test
    @Rule("W5")
    @Title("A release wakes a waiter when the servers have unequal latency")
    @Under(Condition.SLOW_NETWORK)
    default void W5_waiterIsWokenDespiteUnequalServerLatency(CheckContext ctx) throws Exception {
        int nodes = ctx.harness().nodes().size();
        ctx.assumeApplicable(nodes > 1, "unequal latency between servers needs at least two");
        TestClient a = Clients.connected(ctx, Clients.LONG_TIMEOUT);
        TestClient b = Clients.connected(ctx, Clients.LONG_TIMEOUT);
        for (int round = 0; round < ctx.rounds(2, 6) * nodes; round++) {
            for (int i = 0; i < nodes; i++) {
                boolean far = (i + round) % nodes <= nodes / 2;
                a.route().delayNode(i, far ? FAR : Duration.ZERO);
                b.route().delayNode(i, !far && round % 2 == 1 ? FAR : Duration.ZERO);
            }
            LockRequest request = ctx.requestWithDefaultLease(ctx.newLockName());
            Lease held = a.assertAcquires(request);
            Task<Optional<Lease>> waiter =
                    LocalWaiters.start(ctx, b, () -> b.tryAcquire(request.waitUpTo(LocalWaiters.WAIT)));
            // Lets the waiter subscribe or queue, so that it depends on a notification.
            ctx.sleep(FAR.multipliedBy(10));
            a.assertReleases(held);
            ctx.timing()
                    .waitUntil(
                            "B is granted the lock that A released with " + Describe.duration(FAR)
                                    + " more latency to a majority of the servers",
                            ctx.handoffLimit().multipliedBy(2),
                            waiter::isDone);
            waiter.get(Duration.ZERO).ifPresent(b::release);
        }
    }

    /** Fairness NONE promises no order, so this check would fail correct providers unless their harness opts in. */
    @Test
    @Rule("W12")
    @Title("A near client does not starve a distant waiter")
    @Under(Condition.SLOW_NETWORK)
    default void W12_distantWaiterIsNotStarvedByANearClient(CheckContext ctx) throws Exception {
        ctx.assumeDeclared(
                ctx.effective().fairness() == Fairness.FIFO || ctx.harness().preventsStarvation(),
                "freedom from starvation");
        TestClient a = Clients.connected(ctx, Clients.LONG_TIMEOUT);
        TestClient b = Clients.connected(ctx, Clients.LONG_TIMEOUT);
        b.addLatency(FAR);
        for (String x : ctx.newLockNames(ctx.rounds(3, 10))) {
            LockRequest request = ctx.requestWithDefaultLease(x);
            Optional<Lease> held = Optional.of(a.assertAcquires(request));
            Task<Lease> waiter = LocalWaiters.start(
                    ctx, b, () -> b.assertAcquiresWithin(LocalWaiters.WAIT, request, "A releases it repeatedly"));
            int overtakes = 0;
            while (!waiter.isDone()) {
                ctx.sleep(WORK);
                if (held.isPresent()) {
                    a.release(held.get());
                    assertTrue(
                            ++overtakes <= MAX_OVERTAKES,
                            "B, which has %s more latency than A, is starved: A held the lock %d times while B waited",
                            Describe.duration(FAR),
                            overtakes);
                }
                held = a.tryAcquireOrFail(request);
            }
            b.assertReleases(waiter.get(Duration.ZERO));
        }
    }

    /** Uses long sessions, because a client library may derive its read timeout from the session timeout. */
    @Test
    @Rule({"X6", "X2"})
    @Title("A silently dropped connection is replaced")
    @Under(Condition.CLIENT_PARTITION)
    default void X6_silentlyDroppedConnectionIsReplaced(CheckContext ctx) throws Exception {
        TestClient a = Clients.connected(ctx, ctx.harness().lasting().toArray(String[]::new));
        a.route().dropConnections();
        ctx.log("A's connections are dropped silently");
        try {
            Optional<Lease> lease = a.tryAcquire(ctx.request(ctx.newLockName()).waitUpTo(RECONNECT_LIMIT));
            assertTrue(lease.isPresent(), "A found an unused lock busy after its connections were dropped silently");
        } catch (LockUnavailableException e) {
            throw failure(
                    "A did not replace its silently dropped connections within %s, although new ones work: %s",
                    Describe.duration(RECONNECT_LIMIT), e.getMessage());
        }
    }
}
