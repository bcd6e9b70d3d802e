package dev.holdfast.lock.tck.internal.trial;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertConclusive;
import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertEquals;
import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertTrue;
import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.failure;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.tck.MissingHook;
import dev.holdfast.lock.tck.internal.catalog.Condition;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Describe;
import dev.holdfast.lock.tck.internal.fixture.Leases;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import dev.holdfast.lock.tck.internal.report.UsualCause;
import dev.holdfast.lock.tck.process.History;
import dev.holdfast.lock.tck.process.TakerProcess;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** A holder that is partitioned until a rival has its lock, and then comes back and acts on its ended lease. */
public final class StaleHolder {
    /** Allows for a lock that rounds its lease up. */
    private static final Duration TWIN_WAIT = Duration.ofSeconds(5);

    /** Outlasts the usual pause between a library's attempts to reconnect. */
    private static final Duration RECONNECT_WAIT = Duration.ofSeconds(3);

    /** Who holds the lock when the stale holder acts. */
    public enum Next {
        RIVAL,
        /** The rival has come and gone, and another caller of the stale holder's own client has the lock. */
        OWN_CLIENT,
        /** Like {@link #OWN_CLIENT}, with equal leases; see {@link Clients#ownerMayDependOnLease}. */
        OWN_CLIENT_AND_LEASE;

        public static List<Next> of(CheckContext ctx) {
            return Clients.ownerMayDependOnLease(ctx) ? List.of(values()) : List.of(RIVAL, OWN_CLIENT);
        }
    }

    private final CheckContext ctx;
    private final TestClient client;
    private final TestClient rival;
    private final String name;

    /** The rival must not be disturbed, and may be shared with other scenarios. */
    public StaleHolder(CheckContext ctx, TestClient rival) throws Exception {
        this.ctx = ctx;
        this.rival = rival;
        client = Clients.connected(ctx);
        name = ctx.newLockName();
    }

    /** Checks that a release after the end of the lease spares the next holder. */
    public void release(Next next, TestClient witness) throws Exception {
        Lease stale = acquire(next);
        Optional<Lease> held = replace(next);
        if (held.isPresent() && next == Next.RIVAL && ctx.isAdapter() && ctx.tellsHolders()) {
            assertDoesNotRegain(stale, held.get());
        }
        if (held.isPresent()) {
            beginStaleCall(ctx, name, Condition.STALE_UNLOCK);
            assertEquals(client + "'s release of its lost lease", ReleaseOutcome.NOT_HELD, client.release(stale));
            String cause = client + " has released its lost lease";
            ctx.testFor(
                    next == Next.RIVAL ? UsualCause.NO_OWNER_CHECK : UsualCause.SHARED_OWNER,
                    () -> LeaseProbe.assertExcludes(ctx, held.get(), witness, cause));
            assertKept(held.get(), next, witness, cause);
            ctx.conditions().trialPassed(name);
        }
    }

    /** A library may report its lock as held again when it has reconnected, without asking the server. */
    private void assertDoesNotRegain(Lease stale, Lease held) throws InterruptedException {
        // The later probes must still fit into a constant lease.
        Duration period = ctx.hasConstantLease() ? ctx.lease().dividedBy(4) : RECONNECT_WAIT;
        long from = ctx.now();
        while (ctx.since(from).compareTo(period) < 0) {
            if (client.regained(stale).isPresent()) {
                assertConclusive(held.isHeld(), "%s regained %s after the lease of %s had ended", client, name, rival);
                throw failure("%s had lost %s, but holds it again after reconnecting, beside %s", client, name, rival);
            }
            ctx.sleep(InterleavingTrial.SETTLE);
        }
    }

    /** Checks that a renewal after the end of the lease neither takes the lock back nor changes the next lease. */
    public void renew(Next next, TestClient witness) throws InterruptedException {
        Lease stale = acquire(next);
        Optional<Lease> held = replace(next);
        if (held.isPresent()) {
            beginStaleCall(ctx, name, Condition.STALE_RENEWAL);
            String cause = client + " has renewed its lost lease";
            boolean renewed = client.renewEnded(stale).isPresent();
            assertTrue(!renewed || !held.get().isHeld(), "%s with success, although %s is held", cause, held.get());
            assertKept(held.get(), next, witness, cause);
            ctx.conditions().trialPassed(name);
        }
    }

    /** Checks that closing the client, without a release, spares the next holder. */
    public void close(TestClient witness) throws InterruptedException {
        acquire(Next.RIVAL);
        Lease held = replace(Next.RIVAL).orElseThrow();
        beginStaleCall(ctx, name, Condition.STALE_UNLOCK);
        client.close();
        assertKept(held, Next.RIVAL, witness, client + " was closed after it had lost its lease");
        ctx.conditions().trialPassed(name);
    }

    /**
     * Checks a stale release between two new processes that have made the same calls. An owner ID that is unique only
     * within a JVM, such as a counter or a thread ID, is then the same in both.
     */
    public static void releaseInTwinProcess(CheckContext ctx, TestClient witness) throws Exception {
        History history = new History();
        // A process with its own environment never reuses a JVM.
        Map<String, String> environment = Map.of("HOLDFAST_TCK_TWIN", "true");
        TakerProcess stale;
        try {
            stale = Processes.start(ctx, "P", history, environment);
        } catch (MissingHook e) {
            ctx.log("no stale release in another process: " + e.getMessage());
            return;
        }
        TakerProcess next = Processes.start(ctx, "Q", history, environment);
        String name = ctx.newLockName();
        String first = acquireFixedLease(stale, name, ctx.lease());
        assertConclusive(first.startsWith("granted"), "P requested %s, which was free: %s", name, first);
        // A refused attempt would advance a counter in only one of the processes.
        ctx.sleep(ctx.actualExpiry().plus(CheckContext.SLACK));
        String second = acquireFixedLease(next, name, CheckContext.LONG_WAIT);
        if (!second.startsWith("granted")) {
            ctx.log("no stale release in another process, because the library may be renewing P's lease: " + second);
            stale.release(name);
            return;
        }
        beginStaleCall(ctx, name, Condition.STALE_UNLOCK);
        stale.release(name);
        ctx.log("P has released its lost lease of " + name);
        boolean granted =
                witness.tryAcquireOrFail(ctx.requestWithDefaultLease(name)).isPresent();
        ctx.testFor(
                UsualCause.SHARED_OWNER,
                () -> assertTrue(
                        !granted || !next.state(name).equals("HELD"),
                        "%s was granted %s while Q holds it, after the process P had released its lost lease",
                        witness,
                        name));
        next.release(name);
        ctx.conditions().trialPassed(name);
    }

    private static void beginStaleCall(CheckContext ctx, String name, Condition condition) {
        ctx.conditions().set(name, condition);
        ctx.conditions().beginPhase(name, condition, ctx.history().now());
    }

    private static String acquireFixedLease(TakerProcess process, String name, Duration lease) throws Exception {
        process.send("fixed " + name + " " + TWIN_WAIT.toMillis() + " " + lease.toMillis());
        return process.finishAcquire(name, TWIN_WAIT);
    }

    private Lease acquire(Next next) throws InterruptedException {
        // A library may drop its lock object when a renewal fails, and would then send no stale request.
        LockRequest request = ctx.isAdapter() ? LockRequest.of(name).fixedLease(ctx.lease()) : ctx.request(name);
        return client.assertAcquiresWithin(
                LocalWaiters.WAIT,
                next == Next.OWN_CLIENT_AND_LEASE ? Clients.equalLease(ctx, name) : request,
                "the lock is unused");
    }

    /** Lets the lease expire, and returns that of the next holder. A client may refuse its own second caller. */
    private Optional<Lease> replace(Next next) throws InterruptedException {
        ctx.conditions()
                .beginPhase(name, Condition.CLIENT_PARTITION, ctx.history().now());
        client.partition();
        Duration expiry = next == Next.OWN_CLIENT_AND_LEASE
                ? Clients.equalLease(ctx, name).lease()
                : ctx.serverExpiry();
        Lease second = rival.assertAcquiresWithin(
                expiry.multipliedBy(2).plus(ctx.handoffLimit()),
                ctx.requestWithDefaultLease(name),
                client + " was partitioned for longer than its lease");
        if (next != Next.RIVAL) {
            rival.release(second);
        }
        client.heal();
        if (next == Next.RIVAL) {
            second = LeaseProbe.restartIfConstant(ctx, rival, second);
        }
        try {
            return switch (next) {
                case RIVAL -> Optional.of(second);
                case OWN_CLIENT ->
                    client.tryAcquire(ctx.requestWithDefaultLease(name).waitUpTo(ctx.handoffLimit()));
                case OWN_CLIENT_AND_LEASE ->
                    client.tryAcquire(Clients.equalLease(ctx, name).waitUpTo(ctx.handoffLimit()));
            };
        } catch (LockUnavailableException e) {
            return Optional.empty();
        }
    }

    /** Probes again when the lock would have expired, had the stale holder set its own lease on it. */
    private void assertKept(Lease held, Next next, TestClient witness, String cause) throws InterruptedException {
        LeaseProbe.assertExcludes(ctx, held, witness, cause);
        LeaseProbe.assertProbedInTime(ctx, held);
        ctx.sleep((ctx.lengthensLease() ? ctx.actualExpiry() : ctx.lease()).plus(CheckContext.SLACK));
        LeaseProbe.assertExcludes(ctx, held, witness, cause);
        // The stale holder's client may lose a new lease too, because its session has ended in the partition.
        assertTrue(
                held.isHeld() || next != Next.RIVAL || Leases.hasExpired(ctx, held),
                "%s lost its lease when %s came back: %s",
                rival,
                client,
                Describe.lease(held));
    }
}
