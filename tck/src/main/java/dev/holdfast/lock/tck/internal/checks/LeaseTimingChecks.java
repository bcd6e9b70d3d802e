package dev.holdfast.lock.tck.internal.checks;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertTrue;
import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.failure;

import dev.holdfast.lock.HoldModel;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.tck.Route;
import dev.holdfast.lock.tck.Rule;
import dev.holdfast.lock.tck.internal.catalog.Condition;
import dev.holdfast.lock.tck.internal.catalog.Exclusive;
import dev.holdfast.lock.tck.internal.catalog.ForAdapters;
import dev.holdfast.lock.tck.internal.catalog.LockKind;
import dev.holdfast.lock.tck.internal.catalog.Title;
import dev.holdfast.lock.tck.internal.catalog.Under;
import dev.holdfast.lock.tck.internal.fault.Proxies;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Describe;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import dev.holdfast.lock.tck.internal.trial.Clients;
import dev.holdfast.lock.tck.internal.trial.LeaseProbe;
import dev.holdfast.lock.tck.internal.trial.LocalWaiters;
import dev.holdfast.lock.tck.internal.trial.Scenarios;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/** Checks that the holder and the servers agree on when a lease starts and how long it lasts. */
public interface LeaseTimingChecks {
    /** The ways in which a lease starts. A backend may compute the expiry separately for each. */
    enum Start {
        ACQUIRE("an acquire"),
        RENEWAL("a renewal"),
        HANDOFF("a handoff"),
        RETRY("an acquire that was repeated after a lost response");

        private final String description;

        Start(String description) {
            this.description = description;
        }
    }

    /** Detects both truncation and rounding to the nearest second. */
    @Test
    @Rule({"L1", "E1"})
    @Title("A lease with a fraction of a second is kept in full")
    @ForAdapters({LockKind.FIXED_LEASE, LockKind.EXTENSIBLE_LEASE})
    default void L1_leaseWithAFractionOfASecondIsKept(CheckContext ctx) throws Exception {
        ctx.assumeApplicable(!ctx.hasConstantLease(), "all leases have the same length");
        TestClient rival = Clients.connected(ctx, Clients.LONG_TIMEOUT);
        Duration seconds = Duration.ofSeconds(Math.max(1, ctx.lease().toSeconds()));
        Scenarios scenarios = new Scenarios(ctx);
        for (Duration lease : List.of(seconds.plusMillis(900), seconds.plusMillis(437))) {
            for (Start start : starts(ctx)) {
                String fault = "a lease of " + Describe.duration(lease) + ", which is no whole number of seconds";
                TestClient holder = newHolder(ctx, start);
                scenarios.start(fault, () -> assertKept(ctx, holder, rival, start, lease, fault));
            }
        }
        scenarios.await();
    }

    /**
     * Detects a server that expires leases in batches, at the time of the earliest. A slow machine contests fewer leases
     * in each round, and cannot fail the check. The check is exclusive because its load could delay other checks.
     */
    @Test
    @Rule({"L1", "E1"})
    @Title("Each of many concurrent leases is kept in full")
    @ForAdapters({LockKind.FIXED_LEASE, LockKind.EXTENSIBLE_LEASE})
    @Exclusive
    default void L1_eachOfManyLeasesIsKept(CheckContext ctx) throws Exception {
        ctx.assumeApplicable(ctx.effective().hold() == HoldModel.LEASE, "the servers do not expire single leases");
        TestClient holder = Clients.connected(ctx, Clients.LONG_TIMEOUT);
        TestClient rival = Clients.connected(ctx, Clients.LONG_TIMEOUT);
        AtomicInteger contested = new AtomicInteger();
        Scenarios scenarios = new Scenarios(ctx);
        int enough = ctx.isGateProfile() ? 1 : 120;
        for (int round = 0; round < 3 && contested.get() < enough; round++) {
            for (int thread = 0; thread < 4; thread++) {
                scenarios.start("a series of leases", () -> contestSeries(ctx, holder, rival, contested));
            }
            scenarios.await();
        }
        ctx.log(contested + " leases were contested before their end");
        ctx.assumeApplicable(contested.get() > 0, "the servers were too slow to contest a lease before its end");
    }

    /** Starts fixed leases 15 ms apart, and then lets the rival request each lock shortly before its lease ends. */
    private static void contestSeries(CheckContext ctx, TestClient holder, TestClient rival, AtomicInteger contested)
            throws InterruptedException {
        Duration margin = Collections.min(List.of(ctx.lease().dividedBy(10), Duration.ofMillis(200)));
        Duration window = ctx.lease().minus(margin.multipliedBy(2));
        List<Lease> leases = new ArrayList<>();
        long from = ctx.now();
        for (int i = 1; i <= 50 && ctx.since(from).compareTo(window) < 0; i++) {
            try {
                holder.tryAcquire(LockRequest.of(ctx.newLockName()).fixedLease(ctx.lease()))
                        .ifPresent(leases::add);
            } catch (LockUnavailableException e) {
                // Other checks judge availability.
            }
            ctx.sleep(Duration.ofMillis(15L * i).minus(ctx.since(from)));
        }
        for (Lease held : leases) {
            ctx.sleep(held.remaining().minus(margin));
            // A rival that has fallen behind skips leases, or all its later responses would come too late.
            if (held.remaining().compareTo(margin.dividedBy(2)) > 0) {
                LeaseProbe.assertExcludes(ctx, held, rival, "many leases began a few milliseconds apart");
                contested.addAndGet(held.isHeld() ? 1 : 0);
            }
        }
    }

    /** Also detects a timestamp between two requests of one operation, which the holder's view alone cannot show. */
    @Test
    @Rule({"P2", "L3", "E1"})
    @Title("A distant holder's lease ends before a near client gets the lock")
    @Under(Condition.SLOW_NETWORK)
    default void P2_distantHoldersLeaseEndsBeforeTheNextGrant(CheckContext ctx) throws Exception {
        TestClient rival = Clients.connected(ctx, Clients.LONG_TIMEOUT);
        Duration oneWay = Clients.latency(ctx);
        String fault = "the holder has " + Describe.duration(oneWay) + " of one-way latency";
        Scenarios scenarios = new Scenarios(ctx);
        for (Start start : List.of(Start.ACQUIRE, Start.RENEWAL, Start.HANDOFF)) {
            TestClient holder = newHolder(ctx, start);
            holder.addLatency(oneWay);
            scenarios.start(
                    fault,
                    () -> assertKept(ctx, holder, rival, start, ctx.lease().multipliedBy(2), fault));
        }
        scenarios.await();
    }

    /** Calls the backend directly, because the client hides the timestamp of a check behind the end of a fixed lease. */
    @Test
    @Rule("P2")
    @Title("Ownership checks and renewals are timestamped before their request")
    @Under(Condition.SLOW_NETWORK)
    default void P2_checkAndRenewalAreTimestampedBeforeTheirRequest(CheckContext ctx) throws Exception {
        AtomicReference<Hold> granted = new AtomicReference<>();
        TestClient a = ctx.newClient(exposingHolds(ctx.harness().route(), granted::set), Clients.LONG_TIMEOUT);
        Lease lease = a.assertAcquires(ctx.requestWithDefaultLease(ctx.newLockName()));
        ctx.assumeApplicable(granted.get() != null, "the backend queues even the request for a free lock");
        Hold hold = Objects.requireNonNull(granted.get());
        Duration oneWay = Clients.latency(ctx);
        a.addLatency(oneWay);
        long timeout = Duration.ofSeconds(5).toNanos();
        assertTimestampPrecedesRoundTrip(ctx, "Hold.check", oneWay, () -> hold.check(ctx.now() + timeout));
        assertTimestampPrecedesRoundTrip(
                ctx, "Hold.renew", oneWay, () -> hold.renew(lease.duration(), ctx.now() + timeout));
    }

    private static void assertTimestampPrecedesRoundTrip(
            CheckContext ctx, String method, Duration oneWay, Callable<HoldState> call) throws Exception {
        HoldState state = call.call();
        if (!(state instanceof HoldState.Held held)) {
            throw failure("%s of a held lock returned %s", method, state);
        }
        Duration age = ctx.since(held.confirmedAt());
        assertTrue(
                age.compareTo(oneWay.multipliedBy(2)) >= 0,
                "%s takes its timestamp after sending the request: confirmedAt was %s old after a round trip of %s",
                method,
                Describe.duration(age),
                Describe.duration(oneWay.multipliedBy(2)));
    }

    /** An adapter has no handoffs, and the TCK does not repeat its calls. */
    private static List<Start> starts(CheckContext ctx) {
        if (ctx.isAdapter(LockKind.EXTENSIBLE_LEASE)) {
            return List.of(Start.ACQUIRE, Start.RENEWAL);
        }
        return ctx.isAdapter() ? List.of(Start.ACQUIRE) : List.of(Start.values());
    }

    private static TestClient newHolder(CheckContext ctx, Start start) throws Exception {
        return start == Start.RETRY ? Clients.connected(ctx) : Clients.connected(ctx, Clients.LONG_TIMEOUT);
    }

    /** Starts a lease, partitions its holder, and checks that the rival is not granted the lock before it ends. */
    private static void assertKept(
            CheckContext ctx, TestClient holder, TestClient rival, Start start, Duration lease, String fault)
            throws Exception {
        LockRequest request = LockRequest.of(ctx.newLockName()).lease(lease);
        if (start == Start.RETRY) {
            holder.dropNextReply();
        }
        Lease held;
        try {
            held = holder.assertAcquiresWithin(LocalWaiters.WAIT, request, "the lock is unused");
        } catch (IllegalArgumentException e) {
            ctx.log("the backend does not grant this lease: " + e.getMessage());
            return;
        }
        if (start == Start.RENEWAL) {
            ctx.timing().waitUntil("the lease is renewed", held.duration(), LeaseProbe.renewedOrLost(ctx, held));
        } else if (start == Start.HANDOFF) {
            held = LocalWaiters.handOff(ctx, holder, held, request);
        }
        holder.partition();
        LeaseProbe.assertExcludesUntilItEnds(ctx, held, rival, fault + ", after " + start.description);
    }

    /** Returns a view of the route whose backend passes each hold that it grants directly to the consumer. */
    private static Route exposingHolds(Route route, Consumer<Hold> holds) {
        LockProvider provider = Proxies.override(LockProvider.class, route.provider(), "open", (options, open) -> {
            LockBackend backend = (LockBackend) Objects.requireNonNull(open.call());
            return Proxies.override(LockBackend.class, backend, "acquire", (attempt, acquire) -> {
                Object result = acquire.call();
                if (result instanceof AcquireResult.Granted granted) {
                    holds.accept(granted.hold());
                }
                return result;
            });
        });
        return Proxies.override(Route.class, route, "provider", (none, original) -> provider);
    }
}
