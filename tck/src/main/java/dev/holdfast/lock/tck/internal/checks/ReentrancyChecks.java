package dev.holdfast.lock.tck.internal.checks;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertEquals;
import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertTrue;
import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.failure;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockTimeoutException;
import dev.holdfast.lock.Reentrancy;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.tck.Rule;
import dev.holdfast.lock.tck.internal.catalog.Condition;
import dev.holdfast.lock.tck.internal.catalog.EngineCheck;
import dev.holdfast.lock.tck.internal.catalog.Title;
import dev.holdfast.lock.tck.internal.catalog.Under;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Describe;
import dev.holdfast.lock.tck.internal.fixture.Task;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Function;
import org.junit.jupiter.api.Test;

/** Checks reentrancy, owners and the uniqueness of owner IDs. */
public interface ReentrancyChecks {
    private static void assumeReentrant(CheckContext ctx) {
        ctx.assumeDeclared(ctx.effective().reentrancy() == Reentrancy.PER_OWNER, "reentrancy PER_OWNER");
    }

    private static void assertSharesHold(Lease outer, Lease inner) {
        assertEquals("the owner ID of a reentrant lease", outer.id(), inner.id());
        assertEquals("the token of a reentrant lease", outer.findToken(), inner.findToken());
        assertTrue(
                inner.isHeld() && outer.isHeld(),
                "a reentrant lease is not held: %s in %s",
                Describe.lease(inner),
                Describe.lease(outer));
    }

    private static Lease reenter(TestClient a, LockRequest request, Lease outer) throws InterruptedException {
        Lease inner = a.tryAcquire(request)
                .orElseThrow(() -> failure(
                        "the owner of %s could not reenter it, although both requests are reentrant",
                        Describe.lease(outer)));
        assertSharesHold(outer, inner);
        return inner;
    }

    @Test
    @Rule({"O1", "F2"})
    @Title("The same owner reenters its lock")
    default void O1_sameOwnerReenters(CheckContext ctx) throws Exception {
        assumeReentrant(ctx);
        TestClient a = ctx.newClient();
        TestClient b = ctx.newClient();
        for (Function<String, LockRequest> form : List.<Function<String, LockRequest>>of(
                x -> ctx.request(x).reentrant(), x -> ctx.request(x).owner("job 7"))) {
            String x = ctx.newLockName();
            Lease outer = a.assertAcquires(form.apply(x));
            Lease inner = reenter(a, form.apply(x), outer);
            Lease innermost = reenter(a, form.apply(x).waitUpTo(Duration.ofSeconds(1)), outer);
            b.assertBusy(form.apply(x), "A holds it: " + Describe.lease(outer));
            a.assertReleases(innermost);
            a.assertReleases(inner);
            a.assertReleases(outer);
        }
    }

    @Test
    @EngineCheck
    @Rule("O1")
    @Title("Reentering a lock contacts no server")
    @Under(Condition.CONNECTION_RESET)
    default void O1_reentryContactsNoServer(CheckContext ctx) throws Exception {
        assumeReentrant(ctx);
        TestClient a = ctx.newImpatientClient().warmUp();
        LockRequest request = ctx.requestWithDefaultLease(ctx.newLockName()).reentrant();
        Lease outer = a.assertAcquires(request);
        a.resetConnections();
        Lease inner = reenter(a, request, outer);
        assertEquals("the release of the inner lease without a server", ReleaseOutcome.RELEASED, a.release(inner));
        assertTrue(outer.isHeld(), "the release of the inner lease ended the outer one: %s", Describe.lease(outer));
    }

    @Test
    @Rule("O2")
    @Title("Only the last release frees a reentered lock")
    default void O2_onlyTheLastReleaseFreesTheLock(CheckContext ctx) throws Exception {
        assumeReentrant(ctx);
        TestClient a = ctx.newClient();
        TestClient b = ctx.newClient();
        for (List<Integer> order : List.of(List.of(0, 1, 2), List.of(2, 1, 0), List.of(1, 2, 0))) {
            LockRequest request = ctx.request(ctx.newLockName()).reentrant();
            List<Lease> leases = new ArrayList<>();
            leases.add(a.assertAcquires(request));
            leases.add(reenter(a, request, leases.get(0)));
            leases.add(reenter(a, request, leases.get(0)));
            for (int i : order) {
                b.assertBusy(request, "A has not released all of its three reentrant leases; the order is " + order);
                a.assertReleases(leases.get(i));
                assertEquals(
                        "a second release of the same reentrant lease",
                        ReleaseOutcome.NOT_HELD,
                        a.release(leases.get(i)));
            }
            b.assertReleases(b.assertAcquires(request));
        }
    }

    @Test
    @Rule("O3")
    @Title("A request that is not reentrant does not reenter a lock")
    default void O3_nonReentrantRequestDoesNotReenter(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient();
        for (List<Boolean> isReentrant : List.of(List.of(false, false), List.of(true, false), List.of(false, true))) {
            String x = ctx.newLockName();
            Lease held = a.assertAcquires(isReentrant.get(0) ? ctx.request(x).reentrant() : ctx.request(x));
            LockRequest again = isReentrant.get(1) ? ctx.request(x).reentrant() : ctx.request(x);
            String reason =
                    "the same thread holds it, and at least one request is not reentrant: " + Describe.lease(held);
            a.assertBusy(again, reason);
            a.assertBusyFor(Duration.ofMillis(60), again, reason);
            a.assertReleases(held);
        }
    }

    @Test
    @Rule("O4")
    @Title("Another owner does not reenter a lock")
    default void O4_anotherOwnerDoesNotReenter(CheckContext ctx) throws Exception {
        assumeReentrant(ctx);
        TestClient a = ctx.newClient();
        String x = ctx.newLockName();
        Lease outer = a.assertAcquires(ctx.request(x).reentrant());
        ctx.startTask("another thread", () -> {
                    a.assertBusy(
                            ctx.request(x).reentrant(),
                            "another thread of the same client holds it: " + Describe.lease(outer));
                    return null;
                })
                .get(Duration.ofSeconds(5));
        a.assertBusy(ctx.request(x).owner("somebody else"), "its owner is a thread: " + Describe.lease(outer));
        a.assertReleases(outer);
        Lease mine = a.assertAcquires(ctx.request(x).owner("me"));
        a.assertBusy(ctx.request(x).owner("you"), "its owner is \"me\": " + Describe.lease(mine));
        a.assertBusy(ctx.request(x).reentrant(), "its owner is \"me\": " + Describe.lease(mine));
    }

    @Test
    @Rule("O5")
    @Title("A request does not reenter an expired lease")
    default void O5_expiredLeaseIsNotReentered(CheckContext ctx) throws Exception {
        assumeReentrant(ctx);
        TestClient a = ctx.newClient();
        LockRequest request = ctx.request(ctx.newLockName()).reentrant();
        Lease outer = a.assertAcquires(request.fixedLease(ctx.lease().dividedBy(2)));
        ctx.timing().waitUntil("a fixed lease has ended", ctx.lease(), () -> !outer.isHeld());
        Lease next = a.assertAcquiresWithin(ctx.handoffLimit().plusMillis(20), request, "its earlier lease has ended");
        assertTrue(
                !next.id().equals(outer.id()),
                "a request reentered an expired lease: %s in %s",
                Describe.lease(next),
                Describe.lease(outer));
        a.assertReleases(next);
    }

    @Test
    @Rule({"O5", "E1"})
    @Title("Reentering at the end of a lease creates no second holder")
    default void O5_reentryAtExpiryCreatesNoSecondHolder(CheckContext ctx) throws Exception {
        assumeReentrant(ctx);
        TestClient a = ctx.newClient();
        TestClient b = ctx.newClient();
        for (int i = 0; i < ctx.rounds(2, 25); i++) {
            LockRequest request = ctx.request(ctx.newLockName())
                    .reentrant()
                    .fixedLease(ctx.lease().dividedBy(2));
            List<Lease> own = new CopyOnWriteArrayList<>();
            long from = ctx.now();
            Lease outer = a.assertAcquires(request);
            own.add(outer);
            Task<Lease> contender = ctx.startTask("B waits", () -> {
                Lease lease = b.assertAcquiresWithin(Duration.ofSeconds(10), request, "A's fixed lease has ended");
                for (Lease mine : own) {
                    assertTrue(!mine.isHeld(), "B was granted %s while A holds it: %s", lease, Describe.lease(mine));
                }
                return lease;
            });
            ctx.sleep(outer.remaining().minusMillis(5));
            while (outer.isHeld()) {
                Optional<Lease> inner = a.tryAcquire(request);
                inner.ifPresent(own::add);
                assertTrue(
                        ctx.since(from).compareTo(ctx.lease().multipliedBy(2)) < 0,
                        "a fixed lease of %s is held after %s",
                        Describe.duration(request.lease()),
                        Describe.duration(ctx.since(from)));
                ctx.sleep(Duration.ofNanos(500_000));
            }
            own.forEach(a::release);
            b.assertReleases(contender.get(Duration.ofSeconds(11)));
        }
    }

    @Test
    @Rule("O6")
    @Title("No request reenters a lock if reentrancy is not claimed")
    default void O6_noReentryUnlessDeclared(CheckContext ctx) throws Exception {
        ctx.assumeApplicable(ctx.effective().reentrancy() == Reentrancy.NONE, "reentrancy is PER_OWNER, see O1 to O5");
        TestClient a = ctx.newClient();
        String x = ctx.newLockName();
        Lease held = a.assertAcquires(ctx.request(x).reentrant());
        a.assertBusy(ctx.request(x).reentrant(), "reentrancy is declared NONE: " + Describe.lease(held));
        a.assertBusyFor(
                Duration.ofMillis(60),
                ctx.request(x).reentrant(),
                "reentrancy is declared NONE: " + Describe.lease(held));
        a.assertReleases(held);
        Lease mine = a.assertAcquires(ctx.request(x).owner("me"));
        a.assertBusy(ctx.request(x).owner("me"), "reentrancy is declared NONE: " + Describe.lease(mine));
    }

    @Test
    @EngineCheck
    @Rule({"O7", "W4"})
    @Title("A timeout on the caller's own lock names the self-deadlock")
    default void O7_timeoutReportsASelfDeadlock(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient();
        TestClient b = ctx.newClient();
        Lease held = a.assertAcquires(ctx.request(ctx.newLockName()));
        String own = timeoutMessage(ctx, a, held);
        assertTrue(
                own.contains("current thread already holds it"),
                "the message does not say that the thread holds it itself: %s",
                own);
        String foreign = timeoutMessage(ctx, b, held);
        assertTrue(
                !foreign.contains("current thread"),
                "the thread holds nothing through B, but B's message says: %s",
                foreign);
    }

    private static String timeoutMessage(CheckContext ctx, TestClient client, Lease held) throws InterruptedException {
        try {
            Lease wrong = client.acquireOrThrow(ctx.request(held.name()).waitUpTo(CheckContext.SHORT_WAIT));
            throw failure("%s acquired %s, which is held: %s", client, wrong, Describe.lease(held));
        } catch (LockTimeoutException e) {
            return String.valueOf(e.getMessage());
        }
    }

    @Test
    @Rule("O8")
    @Title("Every acquisition has its own owner ID")
    default void O8_everyAcquisitionHasAUniqueOwnerId(CheckContext ctx) throws Exception {
        Set<String> ids = Collections.synchronizedSet(new HashSet<>());
        List<Task<Object>> tasks = new ArrayList<>();
        int rounds = ctx.rounds(25, 500);
        for (TestClient client : List.of(ctx.newClient(), ctx.newClient(), ctx.newClient())) {
            String x = ctx.newLockName();
            tasks.add(ctx.startTask(client + " acquires repeatedly", () -> {
                for (int i = 0; i < rounds; i++) {
                    Lease lease = client.assertAcquires(ctx.request(x));
                    assertTrue(ids.add(lease.id()), "the owner ID %s of %s was used before", lease.id(), lease);
                    assertTrue(
                            lease.id().length() >= 16, "the owner ID \"%s\" is short enough to be guessed", lease.id());
                    client.assertReleases(lease);
                }
                return client;
            }));
        }
        for (Task<Object> task : tasks) {
            task.get(Duration.ofSeconds(60));
        }
    }
}
