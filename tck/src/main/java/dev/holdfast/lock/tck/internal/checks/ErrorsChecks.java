package dev.holdfast.lock.tck.internal.checks;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertTrue;
import static dev.holdfast.lock.tck.internal.fixture.CheckContext.CLEANUP_LIMIT;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockRefusedException;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.tck.Rule;
import dev.holdfast.lock.tck.internal.catalog.Condition;
import dev.holdfast.lock.tck.internal.catalog.Exclusive;
import dev.holdfast.lock.tck.internal.catalog.Title;
import dev.holdfast.lock.tck.internal.catalog.Under;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Describe;
import dev.holdfast.lock.tck.internal.fixture.Task;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Checks how a client reports unavailable servers, and that it recovers from an outage. */
public interface ErrorsChecks {
    @Test
    @Rule("X1")
    @Title("Refused connections are reported as unavailable")
    @Under(Condition.CONNECTION_RESET)
    default void X1_refusedConnectionsAreUnavailable(CheckContext ctx) throws Exception {
        TestClient a = ctx.newImpatientClient().warmUp();
        a.resetConnections();
        for (Duration wait : List.of(Duration.ZERO, Duration.ofMillis(300))) {
            long from = ctx.now();
            LockUnavailableException e =
                    a.assertUnavailable(ctx.request(ctx.newLockName()).waitUpTo(wait), "it cannot reach any server");
            assertTrue(e.getMessage() != null && !e.getMessage().isEmpty(), "the exception has no message");
            assertTrue(
                    e.getCause() != null || !e.nodes().isEmpty(),
                    "the exception has neither a cause nor per-node errors: %s",
                    e);
            ctx.timing().assertNotBefore("A's call failed", from, ctx.now(), wait);
            ctx.timing()
                    .assertWithin(
                            "reporting unreachable servers",
                            from,
                            ctx.now(),
                            (wait.isZero() ? ctx.operationTimeout() : wait).plus(CheckContext.SLACK));
        }
    }

    @Test
    @Rule({"X1", "W2", "P1"})
    @Title("Unreachable servers are reported as unavailable in time")
    @Under(Condition.CLIENT_PARTITION)
    default void X1_unresponsiveServersAreUnavailableInTime(CheckContext ctx) throws Exception {
        TestClient a = ctx.newImpatientClient().warmUp();
        a.partition();
        for (Duration wait : List.of(
                Duration.ZERO, Duration.ofMillis(200), ctx.operationTimeout().multipliedBy(2))) {
            long from = ctx.now();
            a.assertUnavailable(ctx.request(ctx.newLockName()).waitUpTo(wait), "no server responds to it");
            ctx.timing().assertNotBefore("A's call failed", from, ctx.now(), wait);
            ctx.timing()
                    .assertWithin(
                            "reporting unresponsive servers, with a wait of " + Describe.duration(wait),
                            from,
                            ctx.now(),
                            (wait.isZero() ? ctx.operationTimeout() : wait).plus(CheckContext.SLACK));
        }
    }

    @Test
    @Exclusive
    @Rule({"X1", "X5"})
    @Title("Paused servers are reported as unavailable")
    @Under(Condition.SERVER_PAUSE)
    default void X1_pausedServersAreUnavailable(CheckContext ctx) throws Exception {
        TestClient a = ctx.newImpatientClient().warmUp();
        String x = ctx.newLockName();
        ctx.servers().pause();
        a.assertUnavailable(ctx.request(x).waitUpTo(Duration.ofMillis(200)), "the servers are paused");
        ctx.servers().resume();
        a.assertAcquiresWithin(CLEANUP_LIMIT.plus(ctx.serverExpiry()), ctx.request(x), "the servers have resumed");
    }

    @Test
    @Exclusive
    @Rule({"X1", "X5"})
    @Title("A client works again after a server restart")
    @Under(Condition.SERVER_CRASH)
    default void X5_sameClientWorksAfterAServerRestart(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient("operation-timeout=2s").warmUp();
        ctx.servers().kill();
        a.assertUnavailable(ctx.request(ctx.newLockName()).waitUpTo(Duration.ofMillis(300)), "the servers are down");
        ctx.servers().start();
        if (!ctx.effective().survives(Property.TOKEN_ORDER, Fault.SERVER_RESTART)) {
            // The client may reject the first grant, because its token reveals the data loss (F5).
            try {
                a.assertReleases(a.lockClient().acquire(ctx.request(ctx.newLockName())));
            } catch (LockRefusedException e) {
                ctx.log("A's first grant is rejected: " + e.getMessage());
            }
        }
        a.assertReleases(a.assertAcquiresWithin(
                Duration.ofSeconds(10), ctx.request(ctx.newLockName()), "the servers are up again"));
    }

    @Test
    @Rule("X2")
    @Title("A waiter retries unavailable servers until its wait limit")
    @Under(Condition.CONNECTION_RESET)
    default void X2_unavailableServersAreRetriedUntilTheLimit(CheckContext ctx) throws Exception {
        TestClient a = ctx.newImpatientClient().warmUp();
        a.resetConnections();
        Task<Lease> waiter = ctx.startTask(
                "A waits through an outage",
                () -> a.acquire(ctx.request(ctx.newLockName()).waitUpTo(Duration.ofSeconds(10))));
        ctx.sleep(Duration.ofMillis(400));
        assertTrue(!waiter.isDone(), "A gave up long before its limit of 10 s");
        a.heal();
        long healedAt = ctx.now();
        a.assertReleases(waiter.get(Duration.ofSeconds(11)));
        ctx.timing().assertWithin("retrying after the outage", healedAt, waiter.endedAt(), CLEANUP_LIMIT);
    }

    @Test
    @Rule("X5")
    @Title("A client works again after a network outage")
    @Under(Condition.CLIENT_PARTITION)
    default void X5_sameClientWorksAfterAnOutage(CheckContext ctx) throws Exception {
        TestClient a = ctx.newImpatientClient().warmUp();
        for (int i = 0; i < ctx.rounds(2, 10); i++) {
            if (i % 2 == 0) {
                a.resetConnections();
            } else {
                a.partition();
            }
            a.assertUnavailable(
                    ctx.request(ctx.newLockName()).waitUpTo(Duration.ofMillis(100)), "it cannot reach any server");
            a.heal();
            Lease lease = a.assertAcquiresWithin(CLEANUP_LIMIT, ctx.request(ctx.newLockName()), "the outage is over");
            ctx.sleep(ctx.lease().dividedBy(2));
            assertTrue(lease.isHeld(), "a lease acquired after the outage was not renewed: %s", Describe.lease(lease));
            a.assertReleases(lease);
        }
    }
}
