package dev.holdfast.lock.tck.internal.checks;

import dev.holdfast.lock.Fencing;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.tck.Rule;
import dev.holdfast.lock.tck.internal.catalog.Exclusive;
import dev.holdfast.lock.tck.internal.catalog.ForAdapters;
import dev.holdfast.lock.tck.internal.catalog.Title;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Describe;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Checks that token counters outlive unused locks and their clients. */
public interface IdleTokenChecks {
    /** The system property for the idle time on a real clock. */
    String IDLE_PROPERTY = "holdfast.idle";

    /**
     * The check waits with the servers to itself. Another check could keep a common counter alive with its grants or its
     * connections, or could delete the counter with a fault that the provider does not claim to survive.
     */
    @Test
    @Exclusive
    @Timeout(value = 1, unit = TimeUnit.DAYS)
    @Rule({"F1", "F4"})
    @Title("Tokens do not restart after a lock was idle and all clients had left")
    @ForAdapters
    default void F1_tokensRiseAfterAnIdleTime(CheckContext ctx) throws Exception {
        ctx.assumeDeclared(ctx.effective().fencing() != Fencing.NONE, "fencing");
        Duration idle = idleTime(ctx);
        LockRequest expiring = ctx.request(ctx.newLockName()).fixedLease(ctx.lease());
        List<LockRequest> requests = new ArrayList<>(List.of(ctx.request(ctx.newLockName()), expiring));
        if (ctx.effective().sharedLocks()) {
            requests.add(ctx.request(ctx.newLockName()).shared());
        }
        TestClient first = ctx.newClient();
        for (LockRequest request : requests) {
            for (int i = 0; i < 3; i++) {
                first.assertReleases(first.assertAcquires(request));
            }
        }
        first.assertAcquires(expiring);
        ctx.sleep(ctx.serverExpiry());
        first.close();

        ctx.log("no client is open for " + Describe.duration(idle));
        ctx.sleep(idle);
        for (LockRequest request : requests) {
            // A client that has seen a token would reject a smaller one before the history records it.
            TestClient next = ctx.newClient();
            next.assertReleases(next.assertAcquiresAfterRecovery(request.name(), "its last client has left"));
        }
        ctx.assertSafe("after an idle time of " + Describe.duration(idle));
        ctx.conditions().recordIdleTime(idle);
    }

    /** Returns how long the check leaves its locks unused. */
    static Duration idleTime(CheckContext ctx) {
        if (ctx.clock().isVirtual()) {
            return Duration.ofHours(2);
        }
        // The default outlasts a cleanup job that runs once a minute, such as MongoDB's TTL monitor.
        return NemesisChecks.length(System.getProperty(IDLE_PROPERTY, ctx.isGateProfile() ? "2s" : "70s"));
    }
}
