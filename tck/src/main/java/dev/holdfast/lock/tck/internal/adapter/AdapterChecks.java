package dev.holdfast.lock.tck.internal.adapter;

import static dev.holdfast.lock.tck.internal.adapter.AdapterContext.LONG_LEASE;
import static dev.holdfast.lock.tck.internal.adapter.AdapterContext.SHORT_LEASE;

import dev.holdfast.lock.tck.Rule;
import dev.holdfast.lock.tck.internal.adapter.Caller.Grant;
import dev.holdfast.lock.tck.internal.fixture.Describe;
import dev.holdfast.lock.tck.internal.fixture.Violation;
import dev.holdfast.lock.tck.internal.report.Event;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Future;

/**
 * The checks of a lock adapter. Each method with a {@link Rule} is one check.
 *
 * <p>An adapter is not wrapped as a provider: that would demand an idempotent acquire and renewal, which ordinary locks
 * lack, and would test the client instead of the lock.
 */
final class AdapterChecks {
    /** Not a whole number of seconds, so that a truncated lease ends visibly early. */
    private static final Duration ODD_LEASE = Duration.ofMillis(1900);

    private static final Duration MARGIN = Duration.ofMillis(200);
    private static final int CONTENDED_ROUNDS = 30;

    /** Limits the sweep over an operation that polls. */
    private static final int MAX_REQUESTS = 12;

    private AdapterChecks() {}

    /** Starts an operation on a lock. */
    private interface Operation {
        Future<Optional<Grant>> start();
    }

    /** Brings a new lock into the state that an operation needs. */
    private interface Preparation {
        Operation prepare(Caller caller, String lock) throws Exception;
    }

    @Rule({"E1", "E2"})
    static void required_E1_heldLockIsRefusedToOthers(AdapterContext ctx) throws Exception {
        Caller a = ctx.newClient();
        Grant held = a.acquire(ctx.newLockName(), LONG_LEASE);
        assertRefused(ctx, ctx.newClient(), held, "it is another client");
        assertRefused(ctx, ctx.newThreadOf(a), held, "it is another thread of the same client");
        a.unlock(held);
    }

    @Rule({"E1", "F1"})
    static void required_E1_oneOfSimultaneousCallersWins(AdapterContext ctx) throws Exception {
        Caller a = ctx.newClient();
        Caller b = ctx.newClient();
        List<Caller> callers = List.of(a, b, ctx.newThreadOf(a), ctx.newThreadOf(b));
        String lock = ctx.newLockName();
        Grant previous = null;
        for (int round = 0; round < CONTENDED_ROUNDS; round++) {
            List<Future<Optional<Grant>>> calls = callers.stream()
                    .map(caller -> caller.startTryLock(lock, LONG_LEASE))
                    .toList();
            List<Grant> grants = new ArrayList<>();
            for (int i = 0; i < calls.size(); i++) {
                callers.get(i).await(calls.get(i)).ifPresent(grants::add);
            }
            for (Grant grant : grants) {
                if (!grant.equals(grants.get(0))) {
                    assertNoOverlap(ctx, grants.get(0), grant, "they called at the same time");
                }
            }
            // Contenders may all back off. The lock must then be free.
            Grant winner = grants.isEmpty() ? a.acquire(lock, LONG_LEASE) : grants.get(0);
            if (previous != null) {
                assertTokenRises(previous, winner, "the lock was released in between");
            }
            winner.holder().unlock(winner);
            previous = winner;
        }
    }

    @Rule({"L1", "L8", "F1"})
    static void required_L1_lockLastsForItsLeaseAndThenExpires(AdapterContext ctx) throws Exception {
        Caller a = ctx.newClient();
        Caller b = ctx.newClient();
        Grant held = a.acquire(ctx.newLockName(), ODD_LEASE);
        b.unlock(takeOver(ctx, held, ODD_LEASE, b));
    }

    @Rule({"L1", "N1"})
    static void required_L1_extendedLockLastsForItsNewLease(AdapterContext ctx) throws Exception {
        Caller a = ctx.newClient();
        Caller b = ctx.newClient();
        Grant held = a.acquire(ctx.newLockName(), ODD_LEASE);
        Duration longer = ODD_LEASE.plusSeconds(1);
        Optional<Grant> extended = a.await(a.startExtend(held, longer));
        if (extended.isEmpty()) {
            throw Violation.noProgress("%s could not extend %s right after acquiring it", a, held.lock());
        }
        b.unlock(takeOver(ctx, extended.get(), longer, b));
    }

    @Rule({"R1", "R2"})
    static void required_R1_unlockAfterExpirySparesTheNextHolder(AdapterContext ctx) throws Exception {
        afterExpiry(ctx, "unlock", AdapterChecks::unlock);
    }

    @Rule("N4")
    static void required_N4_extendAfterExpirySparesTheNextHolder(AdapterContext ctx) throws Exception {
        afterExpiry(ctx, "extend", AdapterChecks::extend);
    }

    @Rule({"G1", "G2", "L8"})
    static void required_G1_everyRequestOfTryLockMayBeLate(AdapterContext ctx) throws Exception {
        sweep(ctx, "tryLock", false, (caller, lock) -> () -> caller.startTryLock(lock, SHORT_LEASE));
    }

    @Rule({"G1", "G2", "L8"})
    static void required_G1_pipelineOfTryLockMayBeCutShort(AdapterContext ctx) throws Exception {
        sweep(ctx, "tryLock", true, (caller, lock) -> () -> caller.startTryLock(lock, SHORT_LEASE));
    }

    @Rule({"R1", "G1"})
    static void required_R1_everyRequestOfUnlockMayBeLate(AdapterContext ctx) throws Exception {
        sweep(ctx, "unlock", false, AdapterChecks::unlock);
    }

    @Rule({"N4", "G1"})
    static void required_N4_everyRequestOfExtendMayBeLate(AdapterContext ctx) throws Exception {
        sweep(ctx, "extend", false, AdapterChecks::extend);
    }

    private static Operation unlock(Caller caller, String lock) throws Exception {
        Grant held = caller.acquire(lock, SHORT_LEASE);
        return () -> caller.startUnlock(held);
    }

    private static Operation extend(Caller caller, String lock) throws Exception {
        Grant held = caller.acquire(lock, SHORT_LEASE);
        // This loads any script before the fault, and skips the check if the adapter cannot extend.
        caller.await(caller.startExtend(held, SHORT_LEASE));
        return () -> caller.startExtend(held, SHORT_LEASE);
    }

    /** Partitions a holder, so that it cannot renew, and returns the rival's grant after the lease has expired. */
    private static Grant takeOver(AdapterContext ctx, Grant held, Duration lease, Caller rival) throws Exception {
        held.holder().route().hold();
        ctx.log(held.holder(), Event.Kind.CUT, "is partitioned from the server");
        Grant next = rival.acquireAfterExpiry(held.lock(), lease, "its holder was partitioned");
        assertNoOverlap(ctx, held, next, "the server ended a lease of " + Describe.duration(lease) + " early");
        assertTokenRises(held, next, "the first lease expired");
        return next;
    }

    /** Runs an operation after its lease has expired and another client, or another thread, has taken the lock. */
    private static void afterExpiry(AdapterContext ctx, String name, Preparation preparation) throws Exception {
        Caller a = ctx.newClient();
        Caller b = ctx.newClient();
        Caller observer = ctx.newThreadOf(b);
        for (Caller next : List.of(b, ctx.newThreadOf(a))) {
            String lock = ctx.newLockName();
            Operation operation = preparation.prepare(a, lock);
            a.route().hold();
            observer.unlock(observer.acquireAfterExpiry(lock, SHORT_LEASE, "its holder was partitioned"));
            a.route().mend();
            // A lock that also excludes the threads of one client locally may refuse the second thread.
            Optional<Grant> held =
                    next.equals(b) ? Optional.of(b.acquire(lock, LONG_LEASE)) : next.tryLock(lock, LONG_LEASE);
            Optional<Grant> stale = a.awaitAllowingFailure(operation.start());
            if (held.isPresent()) {
                String cause = a + " called " + name + " after its own lease had expired";
                if (stale.isPresent()) {
                    assertNoOverlap(ctx, held.get(), stale.get(), cause);
                }
                assertStaysHeld(ctx, held.get(), observer, cause);
            }
        }
    }

    /** Holds back each request of an operation in turn, admits a rival, and then delivers the request. */
    private static void sweep(AdapterContext ctx, String name, boolean partial, Preparation preparation)
            throws Exception {
        Caller a = ctx.newClient();
        Caller b = ctx.newClient();
        Caller observer = ctx.newThreadOf(b);
        for (int passed = 0; passed < MAX_REQUESTS; passed++) {
            String lock = ctx.newLockName();
            Operation operation = preparation.prepare(a, lock);
            a.route().holdRequestsAfter(passed, partial);
            Future<Optional<Grant>> call = operation.start();
            if (!isHeldBack(ctx, a, call, passed)) {
                a.route().deliver();
                a.awaitAllowingFailure(call);
                return;
            }
            String cause = (partial ? "the last byte of request " : "request ") + (passed + 1) + " of " + a + "'s "
                    + name + " was held back";
            ctx.log(a, Event.Kind.CUT, "waits: " + cause);
            // Let the server execute what it has received.
            ctx.clock().sleep(MARGIN.dividedBy(4));
            Optional<Grant> atOnce = b.tryLock(lock, LONG_LEASE);
            Grant rival = atOnce.isPresent() ? atOnce.get() : b.acquireAfterExpiry(lock, SHORT_LEASE, cause);
            a.route().deliver();
            ctx.log(a, Event.Kind.MENDED, "has its request delivered");
            Optional<Grant> late = a.awaitAllowingFailure(call);
            if (late.isPresent()) {
                assertNoOverlap(ctx, rival, late.get(), cause);
                // The rival holds the lock now, so a fenced resource must prefer its token.
                assertTokenRises(late.get(), rival, cause);
            }
            assertStaysHeld(ctx, rival, observer, cause);
        }
    }

    /** Waits until the call has sent more than {@code passed} requests, or has returned without doing so. */
    private static boolean isHeldBack(AdapterContext ctx, Caller caller, Future<?> call, int passed)
            throws InterruptedException {
        long from = ctx.clock().now();
        while (caller.route().requestsSeen() <= passed
                && !call.isDone()
                && ctx.clock().now() - from < LONG_LEASE.toNanos()) {
            ctx.clock().sleep(Duration.ofMillis(2));
        }
        return caller.route().requestsSeen() > passed;
    }

    /** Asserts that a late operation has neither freed the lock nor given it a short lease, and then unlocks it. */
    private static void assertStaysHeld(AdapterContext ctx, Grant held, Caller rival, String cause) throws Exception {
        assertRefused(ctx, rival, held, cause + ", and then freed the lock");
        ctx.clock().sleep(SHORT_LEASE.plus(MARGIN));
        assertRefused(ctx, rival, held, cause + ", and then shortened the lease");
        held.holder().unlock(held);
    }

    private static void assertRefused(AdapterContext ctx, Caller rival, Grant held, String cause) throws Exception {
        Optional<Grant> second = rival.tryLock(held.lock(), SHORT_LEASE);
        if (second.isPresent()) {
            assertNoOverlap(ctx, held, second.get(), cause);
            throw Violation.inconclusive("the lease of %s ended before the check did", held.holder());
        }
    }

    /** Fails if two grants that have both been returned are valid now. */
    private static void assertNoOverlap(AdapterContext ctx, Grant first, Grant second, String cause) {
        long now = ctx.clock().now();
        if (first.validUntil() - now > 0 && second.validUntil() - now > 0) {
            throw Violation.twoHolders(
                    "two holders: %s has %s while the lease of %s has %s left; %s",
                    second.holder(),
                    first.lock(),
                    first.holder(),
                    Describe.duration(Duration.ofNanos(first.validUntil() - now)),
                    cause);
        }
    }

    private static void assertTokenRises(Grant earlier, Grant later, String cause) {
        if (earlier.token().isPresent()
                && later.token().orElseThrow() <= earlier.token().getAsLong()) {
            throw Violation.tokenOrder(
                    "%s holds %s with token %d, but the earlier holder %s has token %d; %s",
                    later.holder(),
                    later.lock(),
                    later.token().getAsLong(),
                    earlier.holder(),
                    earlier.token().getAsLong(),
                    cause);
        }
    }
}
