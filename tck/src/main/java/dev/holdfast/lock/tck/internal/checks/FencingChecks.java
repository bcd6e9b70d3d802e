package dev.holdfast.lock.tck.internal.checks;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertEquals;
import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertTrue;
import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.failure;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.FencedResource;
import dev.holdfast.lock.Fencing;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockRefusedException;
import dev.holdfast.lock.Reentrancy;
import dev.holdfast.lock.StaleTokenException;
import dev.holdfast.lock.tck.Rule;
import dev.holdfast.lock.tck.internal.catalog.Condition;
import dev.holdfast.lock.tck.internal.catalog.Exclusive;
import dev.holdfast.lock.tck.internal.catalog.ForAdapters;
import dev.holdfast.lock.tck.internal.catalog.Title;
import dev.holdfast.lock.tck.internal.catalog.Under;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Describe;
import dev.holdfast.lock.tck.internal.fixture.Task;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import dev.holdfast.lock.tck.internal.trial.LocalWaiters;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import org.junit.jupiter.api.Test;

/** Checks that fencing tokens are unique, ordered and constant, as far as the backend declares. */
public interface FencingChecks {
    private static void assumeOrderedTokens(CheckContext ctx) {
        ctx.assumeDeclared(ctx.effective().fencing().compareTo(Fencing.ORDERED) >= 0, "fencing ORDERED or DURABLE");
    }

    private static void assumeTokens(CheckContext ctx) {
        ctx.assumeDeclared(ctx.effective().fencing() != Fencing.NONE, "fencing");
    }

    /** Before failing, passes the lock on, so that the history shows whether the changed token overtakes the next. */
    private static void assertTokenIsConstant(
            CheckContext ctx, TestClient holder, Lease held, long token, String subject) throws Exception {
        long current = held.token();
        if (current != token) {
            holder.release(held);
            ctx.newClient().tryAcquireOrFail(ctx.request(held.name()));
        }
        assertEquals(subject, token, current);
    }

    private static void assertTokenIncreases(Lease before, Lease next, String ending) {
        assertTrue(
                next.token() > before.token(),
                "%s was granted with token %d after a grant with token %d that ended by %s",
                next.name(),
                next.token(),
                before.token(),
                ending);
    }

    @Test
    @Rule("F1")
    @Title("Tokens rise after releases and expiries")
    default void F1_tokensRiseAfterReleasesAndExpiries(CheckContext ctx) throws Exception {
        assumeOrderedTokens(ctx);
        List<TestClient> clients = List.of(ctx.newClient(), ctx.newClient(), ctx.newClient());
        String x = ctx.newLockName();
        Lease before = clients.get(0).assertAcquires(ctx.request(x));
        clients.get(0).assertReleases(before);
        String ending = "release";
        for (int i = 1; i < ctx.rounds(12, 100); i++) {
            TestClient client = clients.get(i % clients.size());
            boolean expires = i % 5 == 3;
            Lease next = client.assertAcquiresWithin(
                    ctx.lease().plus(ctx.handoffLimit()),
                    expires ? ctx.request(x).fixedLease(ctx.lease().dividedBy(2)) : ctx.request(x),
                    "it is free after its " + ending);
            assertTokenIncreases(before, next, ending);
            if (!expires) {
                client.assertReleases(next);
            }
            ending = expires ? "expiry" : "release";
            before = next;
        }
    }

    @Test
    @Rule("F1")
    @Title("Tokens rise across clients")
    @ForAdapters
    default void F1_tokensRiseAcrossClients(CheckContext ctx) throws Exception {
        assumeOrderedTokens(ctx);
        String x = ctx.newLockName();
        Lease before = null;
        for (int i = 0; i < ctx.rounds(3, 20); i++) {
            TestClient client = ctx.newClient().watchReleases();
            Lease next = client.assertAcquires(ctx.request(x));
            if (before != null) {
                assertTokenIncreases(before, next, "closing its client");
            }
            client.close();
            before = next;
        }
    }

    @Test
    @Rule("F1")
    @Title("Tokens rise after a revocation")
    @Under(Condition.REVOCATION)
    default void F1_tokensRiseAfterRevocation(CheckContext ctx) throws Exception {
        assumeOrderedTokens(ctx);
        TestClient a = ctx.newClient();
        TestClient b = ctx.newClient();
        String x = ctx.newLockName();
        Lease before = a.assertAcquires(ctx.request(x));
        for (TestClient next : List.of(b, a, b)) {
            ctx.servers().revoke(x);
            // The next holder may be the same client, which must first detect its loss.
            Lease lease = next.assertAcquiresWithin(
                    ctx.lease().dividedBy(3).plus(ctx.operationTimeout()).plus(ctx.handoffLimit()),
                    ctx.request(x),
                    "it was revoked");
            assertTokenIncreases(before, lease, "revocation");
            before = lease;
        }
    }

    @Test
    @Rule({"F1", "P6"})
    @Title("Tokens rise across handoffs within a client")
    default void F1_tokensRiseAcrossHandoffs(CheckContext ctx) throws Exception {
        assumeOrderedTokens(ctx);
        TestClient a = ctx.newClient();
        TestClient b = ctx.newClient();
        String x = ctx.newLockName();

        Lease first = a.assertAcquires(ctx.request(x));

        List<Task<Object>> callers = new ArrayList<>();
        for (int i = 0; i < 4; i++) {
            callers.add(LocalWaiters.start(ctx, a, () -> {
                Lease lease = a.assertAcquiresWithin(
                        Duration.ofSeconds(30), ctx.request(x), "every holder releases it immediately");

                a.assertReleases(lease);
                return a;
            }));
        }

        a.assertReleases(first);
        for (Task<Object> caller : callers) {
            caller.get(Duration.ofSeconds(60));
        }
        b.assertReleases(b.assertAcquires(ctx.request(x)));
        ctx.assertSafe("five callers of A, then B");
    }

    @Test
    @Rule("F1")
    @Title("Tokens rise in grant order under contention")
    @ForAdapters
    default void F1_tokensRiseInOrderOfGrantUnderContention(CheckContext ctx) throws Exception {
        assumeOrderedTokens(ctx);
        String x = ctx.newLockName();

        List<Task<Object>> tasks = new ArrayList<>();
        for (TestClient client : List.of(ctx.newClient(), ctx.newClient(), ctx.newClient())) {
            for (int thread = 0; thread < 2; thread++) {
                tasks.add(ctx.startTask("a worker of " + client, () -> {
                    for (int i = 0; i < ctx.rounds(4, 50); i++) {
                        Lease lease = client.assertAcquiresWithin(
                                Duration.ofSeconds(30), ctx.request(x), "every holder releases it immediately");

                        client.assertReleases(lease);
                    }
                    return client;
                }));
            }
        }
        for (Task<Object> task : tasks) {
            task.get(Duration.ofSeconds(60));
        }
        ctx.assertSafe("six callers of three clients contended");
    }

    @Test
    @Exclusive
    @Rule("F1")
    @Title("Tokens rise beyond 2^31, 2^32 and 2^53")
    default void F1_tokensRiseBeyondIntAndDoubleLimits(CheckContext ctx) throws Exception {
        assumeOrderedTokens(ctx);
        for (long limit : List.of(1L << 31, 1L << 32, 1L << 53)) {
            // Use a separate namespace, so that the clients of other checks do not see the tokens jump.
            String namespace = ctx.newLockName();
            ctx.servers().setLastToken(namespace, limit - 3);
            // Two clients take turns, because a client rejects a token that does not exceed its own last one.
            List<TestClient> clients =
                    List.of(ctx.newClient("namespace=" + namespace), ctx.newClient("namespace=" + namespace));
            String x = ctx.newLockName();
            long before = limit - 3;
            boolean counts = true;
            for (int i = 0; i < 6; i++) {
                TestClient a = clients.get(i % 2);
                Lease lease = a.assertAcquires(ctx.request(x));
                // A backend that derives tokens from a clock may start far above the counter.
                counts &= i > 0 || lease.token() < limit + 1000;
                assertTrue(
                        lease.token() > before && (!counts || lease.token() < limit + 1000),
                        "near %d, token %d followed token %d",
                        limit,
                        lease.token(),
                        before);
                before = lease.token();
                a.assertReleases(lease);
            }
        }
    }

    @Test
    @Exclusive
    @Rule("F1")
    @Title("Tokens rise across a server restart")
    @Under(Condition.SERVER_CRASH)
    default void F1_tokensRiseAcrossServerRestart(CheckContext ctx) throws Exception {
        ctx.assumeDeclared(
                ctx.effective().tokenOrder().contains(Fault.SERVER_RESTART), "token order across SERVER_RESTART");
        TestClient a = ctx.newClient("operation-timeout=2s");
        String x = ctx.newLockName();
        Lease before = a.assertAcquires(ctx.request(x));
        a.assertReleases(before);
        ctx.servers().restart();
        TestClient b = ctx.newClient("operation-timeout=2s");
        Lease next =
                b.assertAcquiresWithin(Duration.ofSeconds(5), ctx.request(x), "it was released before the restart");
        assertTokenIncreases(before, next, "release, before the servers were killed and started again");
        b.assertReleases(next);
        assertTokenIncreases(
                next, a.assertAcquiresWithin(Duration.ofSeconds(5), ctx.request(x), "it is free"), "release");
    }

    @Test
    @Rule("F2")
    @Title("A lease's token is positive and constant")
    default void F2_tokenIsPositiveAndConstant(CheckContext ctx) throws Exception {
        assumeTokens(ctx);
        TestClient a = ctx.newClient();
        String x = ctx.newLockName();
        Lease held = a.assertAcquires(ctx.request(x).owner("me"));
        long token = held.token();
        assertTrue(token > 0, "the token is %d", token);
        long from = ctx.now();
        while (ctx.since(from).compareTo(ctx.lease()) < 0) {
            ctx.sleep(ctx.lease().dividedBy(6));
            assertTokenIsConstant(ctx, a, held, token, "the token during renewals");
        }
        if (ctx.effective().reentrancy() == Reentrancy.PER_OWNER) {
            Lease inner = a.assertAcquires(ctx.request(x).owner("me"));
            assertEquals("the token of a reentrant lease", token, inner.token());
            a.assertReleases(inner);
        }
        a.assertReleases(held);
        assertEquals("the token after the release", token, held.token());
    }

    @Test
    @Rule("F3")
    @Title("A lease without fencing has no token")
    default void F3_leaseWithoutFencingHasNoToken(CheckContext ctx) throws Exception {
        ctx.assumeApplicable(ctx.effective().fencing() == Fencing.NONE, "the backend has tokens; see F1, F2 and F4");
        Lease held = ctx.newClient().assertAcquires(ctx.request(ctx.newLockName()));
        assertEquals("findToken()", OptionalLong.empty(), held.findToken());
        try {
            throw failure("fencing is NONE, and token() returned %d", held.token());
        } catch (IllegalStateException e) {
            ctx.log("token() throws: " + e.getMessage());
        }
    }

    @Test
    @Rule("F4")
    @Title("Two grants never have the same token")
    default void F4_tokensAreNeverRepeated(CheckContext ctx) throws Exception {
        assumeTokens(ctx);
        Map<Long, Lease> seen = new HashMap<>();
        String x = ctx.newLockName();
        for (TestClient client : List.of(ctx.newClient(), ctx.newClient())) {
            for (int i = 0; i < ctx.rounds(10, 100); i++) {
                Lease lease = client.assertAcquires(ctx.request(x));
                Lease before = seen.put(lease.token(), lease);
                assertTrue(before == null, "two grants of %s have the same token: %s and %s", x, before, lease);
                client.assertReleases(lease);
            }
        }
    }

    @Test
    @Exclusive
    @Rule({"F5", "X2"})
    @Title("A client rejects and releases a grant whose token has fallen after data loss")
    @Under(Condition.DATA_LOSS)
    default void F5_grantWithARegressedTokenIsRejectedAndReleased(CheckContext ctx) throws Exception {
        assumeOrderedTokens(ctx);
        TestClient a = ctx.newClient();
        String x = ctx.newLockName();
        FencedResource resource = FencedResource.inMemory("the resource");
        long last = 0;
        for (int i = 0; i < 5; i++) {
            Lease lease = a.assertAcquires(ctx.request(x));
            resource.admit(lease, () -> {});
            last = lease.token();
            a.assertReleases(lease);
        }
        ctx.servers().wipe();
        long from = ctx.now();
        try {
            Lease wrong = a.lockClient().acquire(ctx.requestWithDefaultLease(x).waitUpTo(Duration.ofSeconds(10)));
            ctx.assumeApplicable(wrong.token() <= last, "tokens keep increasing even after all data is deleted");
            throw failure("the servers lost their data, and A, which has seen token %d, was granted %s", last, wrong);
        } catch (LockRefusedException e) {
            ctx.log("A's grant is rejected: " + e.getMessage());
            ctx.timing()
                    .assertWithin(
                            "ending the wait after a rejected grant", from, ctx.now(), CheckContext.RESPONSE_LIMIT);
        }
        TestClient b = ctx.newClient();
        Lease next = b.assertAcquiresWithin(
                ctx.handoffLimit().plusMillis(500), ctx.request(x), "A's grant was rejected and must be released");
        try {
            resource.admit(next, () -> {});
            throw failure("a client that saw no token before was granted %s, which the resource admitted", next);
        } catch (StaleTokenException e) {
            ctx.log("B, which saw no token before, is refused by the resource: " + e.getMessage());
        }
        b.assertReleases(next);
        if (ctx.effective().fencing() == Fencing.DURABLE) {
            try {
                Lease wrong = a.lockClient().acquire(ctx.requestWithDefaultLease(x));
                throw failure("tokens are declared DURABLE and have decreased, but A was granted %s", wrong);
            } catch (LockRefusedException e) {
                ctx.log("A's grant is rejected again: " + e.getMessage());
            }
        } else {
            a.assertReleases(a.assertAcquiresWithin(
                    ctx.handoffLimit(), ctx.request(x), "the data loss was already reported once"));
        }
    }

    @Test
    @Rule("F6")
    @Title("Failed attempts do not change the holder's token")
    default void F6_failedAttemptsDoNotChangeTheToken(CheckContext ctx) throws Exception {
        assumeTokens(ctx);
        TestClient a = ctx.newClient();
        TestClient b = ctx.newClient();
        String x = ctx.newLockName();
        Lease held = a.assertAcquires(ctx.request(x));
        long token = held.token();
        for (Duration wait : List.of(Duration.ZERO, CheckContext.SHORT_WAIT)) {
            b.assertBusyFor(wait, ctx.request(x), "A holds it: " + Describe.lease(held));
            assertTokenIsConstant(ctx, a, held, token, "A's token after B's failed attempt");
        }
        ctx.sleep(ctx.lease().dividedBy(2));
        assertTokenIsConstant(ctx, a, held, token, "A's token after renewal");
        a.assertReleases(held);
    }
}
