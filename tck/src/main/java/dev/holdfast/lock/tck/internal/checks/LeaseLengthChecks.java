package dev.holdfast.lock.tck.internal.checks;

import dev.holdfast.lock.HoldModel;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.tck.Rule;
import dev.holdfast.lock.tck.internal.catalog.Condition;
import dev.holdfast.lock.tck.internal.catalog.ForAdapters;
import dev.holdfast.lock.tck.internal.catalog.LockKind;
import dev.holdfast.lock.tck.internal.catalog.Title;
import dev.holdfast.lock.tck.internal.catalog.Under;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Describe;
import dev.holdfast.lock.tck.internal.fixture.Task;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import dev.holdfast.lock.tck.internal.trial.BackendDriver;
import dev.holdfast.lock.tck.internal.trial.Clients;
import dev.holdfast.lock.tck.internal.trial.LeaseProbe;
import dev.holdfast.lock.tck.internal.trial.LocalWaiters;
import dev.holdfast.lock.tck.internal.trial.Scenarios;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Checks that the servers keep a lease for its whole length, however long it is and whatever preceded its grant. */
public interface LeaseLengthChecks {
    /**
     * Nobody can wait for a lease of weeks to end. Instead, each lease exceeds a range of a number or a unit of time by
     * so little that it ends during the check if it overflows. The rival's own lease is short, which exposes a lock that
     * judges the expiry by the rival's settings.
     */
    @Test
    @Title("Leases from under a second to several weeks are kept")
    @ForAdapters({LockKind.FIXED_LEASE, LockKind.EXTENSIBLE_LEASE})
    @Rule({"L1", "E1"})
    default void L1_leasesOfEveryMagnitudeAreKept(CheckContext ctx) throws Exception {
        ctx.assumeApplicable(!ctx.hasConstantLease(), "all leases have the same length");
        ctx.assumeApplicable(ctx.effective().hold() == HoldModel.LEASE, "all locks last as long as their session");
        TestClient holder = Clients.connected(ctx, Clients.LONG_TIMEOUT);
        TestClient rival = Clients.connected(ctx, Clients.LONG_TIMEOUT);
        TestClient renewer = BackendDriver.newClient(ctx, Duration.ZERO);
        Optional<Lease> brief = grant(ctx, holder, Duration.ofMillis(437));
        if (brief.isPresent()) {
            LeaseProbe.assertExcludesUntilItEnds(ctx, brief.get(), rival, "a lease of less than a second");
        }

        Map<Lease, String> leases = new LinkedHashMap<>();
        for (Duration range : List.of(
                Duration.ofNanos(1L << 32),
                Duration.ofMinutes(1),
                Duration.ofMillis(1L << 16),
                Duration.ofHours(1),
                Duration.of(1L << 32, ChronoUnit.MICROS),
                Duration.ofSeconds(1L << 16),
                Duration.ofDays(1),
                Duration.ofMillis(1L << 32))) {
            Duration length = range.plusSeconds(1).truncatedTo(ChronoUnit.MILLIS);
            String situation = "a lease of " + length;
            grant(ctx, holder, length).ifPresent(lease -> leases.put(lease, situation));
            // Unlike a provider's renewal, an adapter's extend must also be able to lengthen a lease.
            Optional<Lease> first = grant(ctx, renewer, ctx.isAdapter() ? Duration.ofSeconds(2) : length);
            if (first.isPresent() && renewer.renew(first.get(), length)) {
                leases.put(first.get(), situation + ", after a renewal");
            }
        }

        // The period also exposes a silent upper limit that is shorter.
        Duration period = Duration.ofSeconds(ctx.rounds(4, 65));
        long from = ctx.now();
        do {
            ctx.sleep(Duration.ofMillis(1300));
            for (Map.Entry<Lease, String> held : leases.entrySet()) {
                LeaseProbe.assertExcludes(ctx, held.getKey(), rival, held.getValue());
            }
        } while (ctx.since(from).plusSeconds(1).compareTo(period) < 0);
        if (brief.isPresent()) {
            // The history shows whether the token counter has expired after several leases without a holder.
            LeaseProbe.assertExcludes(ctx, brief.get(), rival, "a lease that has ended long ago");
        }
    }

    /** Acquires a lease that nobody renews, or returns empty if the backend rejects its length. */
    private static Optional<Lease> grant(CheckContext ctx, TestClient holder, Duration length)
            throws InterruptedException {
        LockRequest request = LockRequest.of(ctx.newLockName()).fixedLease(length);
        try {
            // An adapter may reject a length in any way: with another exception, a server error, or by returning false.
            return ctx.isAdapter()
                    ? holder.tryAcquire(request)
                    : Optional.of(holder.assertAcquiresWithin(LocalWaiters.WAIT, request, "the lock is unused"));
        } catch (IllegalArgumentException | LockUnavailableException e) {
            ctx.log("the backend does not grant this lease: " + e.getMessage());
            return Optional.empty();
        }
    }

    /** The previous holder has a shorter lease, which exposes a length that stays with the lock. */
    @Test
    @Title("A lease has its full length after a long wait, or after another lease")
    @Under(Condition.CLIENT_PARTITION)
    @ForAdapters
    @Rule({"L1", "L3", "E1"})
    default void L1_leaseHasItsFullLengthAfterAWaitOrAnotherLease(CheckContext ctx) throws Exception {
        TestClient rival = Clients.connected(ctx, Clients.LONG_TIMEOUT);
        Scenarios scenarios = new Scenarios(ctx);
        for (boolean sameClient : List.of(false, true)) {
            TestClient holder = Clients.connected(ctx, Clients.LONG_TIMEOUT);
            TestClient previous = sameClient ? holder : rival;
            Duration wait = ctx.lease().multipliedBy(ctx.rounds(1, 12));
            String situation = "after a wait of " + Describe.duration(wait) + " for "
                    + (sameClient ? "a caller of the same client" : "another client");
            scenarios.start(situation, () -> {
                String name = ctx.newLockName();
                Lease first = previous.assertAcquiresWithin(LocalWaiters.WAIT, ctx.request(name), "the lock is unused");
                Task<Lease> waiter = ctx.startTask(
                        "a waiter of " + holder,
                        () -> holder.assertAcquiresWithin(
                                LocalWaiters.WAIT.plus(wait), ctx.requestWithTripleLease(name), "it was released"));
                ctx.sleep(wait);
                previous.release(first);
                assertKept(ctx, holder, waiter.get(LocalWaiters.WAIT.multipliedBy(2)), rival, situation);
            });
        }
        TestClient crashing = Clients.connected(ctx, Clients.LONG_TIMEOUT);
        TestClient heir = Clients.connected(ctx, Clients.LONG_TIMEOUT);
        String situation = "long after the previous holder's lease had expired";
        scenarios.start(situation, () -> {
            String name = ctx.newLockName();
            crashing.assertAcquiresWithin(LocalWaiters.WAIT, ctx.request(name), "the lock is unused");
            crashing.partition();
            ctx.sleep(ctx.actualExpiry().plus(ctx.lease()));
            Lease held = heir.assertAcquiresWithin(
                    LocalWaiters.WAIT, ctx.requestWithTripleLease(name), "its holder is partitioned");
            assertKept(ctx, heir, held, rival, situation);
        });
        scenarios.await();
    }

    private static void assertKept(CheckContext ctx, TestClient holder, Lease held, TestClient rival, String situation)
            throws InterruptedException {
        holder.partition();
        LeaseProbe.assertExcludesUntilItEnds(ctx, held, rival, "a lease that was granted " + situation);
    }
}
