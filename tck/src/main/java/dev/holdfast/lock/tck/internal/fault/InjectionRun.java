package dev.holdfast.lock.tck.internal.fault;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertConclusive;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockException;
import dev.holdfast.lock.LockRefusedException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.tck.Injection;
import dev.holdfast.lock.tck.internal.catalog.Modes;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Describe;
import dev.holdfast.lock.tck.internal.fixture.Parallel;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import dev.holdfast.lock.tck.internal.fixture.Violation;
import dev.holdfast.lock.tck.internal.report.MatrixCell;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** Runs one server fault injection while locks are held, and probes those locks during the fault and after healing. */
final class InjectionRun {
    /**
     * Three times a server restart, because a holder checks its lock, and may notice a loss, after a third of the
     * lease.
     */
    private static final Duration LONG_LEASE = Duration.ofSeconds(30);

    /** Lets a library repeat its wait for a replica before it refuses a grant, within {@link #LONG_LEASE}. */
    private static final String REFUSAL_TIMEOUT = "operation-timeout=20s";

    private static final Duration RETRY_DELAY = Duration.ofMillis(50);

    /** The faults that can lose a write which the servers have just confirmed. */
    private static final Set<Fault> STRUCK_UNDER_LOAD = Set.of(Fault.SERVER_RESTART, Fault.POWER_LOSS, Fault.FAILOVER);

    private final FaultScenario scenario;
    private final CheckContext ctx;
    private final Fault fault;
    private final Injection injection;
    private final List<TestClient> clients = new ArrayList<>();
    private final GrantsInFlight inFlight;

    /** The leases that client A holds throughout the fault. */
    private final List<Lease> held = new ArrayList<>();

    /** The leases of {@link BareQuorums}. */
    private final List<Lease> onBareQuorums = new ArrayList<>();
    /** The modes in which each lock is requested. */
    private final Map<String, Modes> modesOf = new ConcurrentHashMap<>();

    /** The highest token granted so far for each lock that is free during the fault. */
    private final Map<String, Long> lastTokens = new HashMap<>();

    private final AtomicBoolean healed = new AtomicBoolean(true);
    private final AtomicBoolean closed = new AtomicBoolean();

    /** The result of one attempt: a lease, a busy response, or neither if the servers failed or refused. */
    private record Response(Optional<Lease> lease, boolean busy) {
        static final Response NONE = new Response(Optional.empty(), false);
    }

    InjectionRun(FaultScenario scenario, Fault fault, Injection injection) {
        this.scenario = scenario;
        this.ctx = scenario.context();
        this.fault = fault;
        this.injection = injection;
        this.inFlight = new GrantsInFlight(ctx);
    }

    void run() throws Exception {
        ctx.onCleanup(this::close);
        ctx.onCleanup(this::heal);
        injection.prepare();
        TestClient holder = mayRefuse() ? ctx.newClient(REFUSAL_TIMEOUT) : ctx.newLongLivedClient();
        clients.add(holder);
        TestClient rival = ctx.newLongLivedClient();
        clients.add(rival);
        // The claims come from a client opened after the set-up, because a replica, for example, changes them.
        scenario.beginFault(injection.name(), rival.guarantees());

        List<Modes> allModes = rival.guarantees().sharedLocks() ? ctx.modes() : List.of(Modes.EXCLUSIVE);
        List<String> freeLocks = newLocks(allModes, ctx.rounds(2, 10));
        List<String> heldLocks = newLocks(allModes, ctx.rounds(3, 20));
        for (String name : freeLocks) {
            Lease lease = holder.assertAcquires(ctx.request(name));
            lastTokens.put(name, FaultScenario.tokenOrZero(lease));
            holder.assertReleases(lease);
        }
        Duration leaseTime = longestLease(holder);
        BareQuorums quorums = new BareQuorums(ctx);
        if (STRUCK_UNDER_LOAD.contains(fault)) {
            inFlight.connect();
        }
        // If the lock refuses all grants during the fault, only an earlier lease can show that it keeps exclusion.
        List<Lease> earlier = new ArrayList<>();
        for (String name : newLocks(List.of(Modes.EXCLUSIVE), mayRefuse() ? 1 : 0)) {
            earlier.add(holder.assertAcquires(ctx.request(name).fixedLease(leaseTime)));
        }
        assertConclusive(
                !injection.hasStruck(),
                "not proved: the servers show a fault that was not injected yet: %s",
                injection.name());
        healed.set(false);
        injection.strike(inFlight.startedBy(() -> {
            onBareQuorums.addAll(quorums.acquire(leaseTime));
            try {
                for (String name : heldLocks) {
                    held.add(hold(holder, modesOf(name).holder(ctx.request(name).fixedLease(leaseTime))));
                }
                for (String name : freeLocks) {
                    Lease lease = rival.assertAcquires(modesOf(name).holder(requestBeforeFault(name)));
                    lastTokens.put(name, FaultScenario.tokenOrZero(lease));
                    rival.assertReleases(lease);
                }
                inFlight.start(newRequests(allModes, leaseTime));
            } catch (Violation refusal) {
                if (!mayRefuse()) {
                    throw refusal;
                }
                assertConclusive(!holder.isInCall(), "the library may still grant the lock: %s", refusal.getMessage());
                ctx.log("the lock was refused before the failover: " + refusal.getMessage());
            }
            // This lease ends first and is probed last. If it is still valid then, no other was probed too late.
            held.addAll(earlier);
            return null;
        }));
        List<Lease> lastGrants = inFlight.stop();
        assertConclusive(!held.isEmpty(), "Injection.strike did not call its argument: %s", injection.name());
        assertConclusive(
                injection.hasStruck(), "not injected: the servers show nothing of the fault: %s", injection.name());

        if (isCluster() && onBareQuorums.isEmpty()) {
            scenario.recordOmission("no lock was granted on a bare quorum");
        }
        probe(
                rival,
                lastGrants,
                Stream.concat(onBareQuorums.stream(), held.stream()).toList());
        heal();
        // A lost node returns by a restart. If that erases a necessary vote, the verdict on restarts says so.
        probe(rival, List.of(), held);
        quorums.close();
        close();
    }

    /** An adapter's failover stops replication before the last grants, and its library may wait for a replica. */
    private boolean mayRefuse() {
        return fault == Fault.FAILOVER && ctx.isAdapter();
    }

    /**
     * Returns the request for a lock that is released just before the fault. Its lease is short, because the fault may
     * undo that release. Before a failover, a provider can wait so long for a departed replica that the lease expires,
     * so the request has a wait in which the client tries again.
     */
    private LockRequest requestBeforeFault(String name) {
        LockRequest request = ctx.request(name);
        return fault == Fault.FAILOVER && !ctx.isAdapter()
                ? request.waitUpTo(ctx.harness().recovery())
                : request;
    }

    /** Returns this many names for the exclusive modes, and half as many for each of the others. */
    private List<String> newLocks(List<Modes> allModes, int count) {
        List<String> names = new ArrayList<>();
        for (Modes modes : allModes) {
            for (String name : ctx.newLockNames(modes == Modes.EXCLUSIVE ? count : count / 2)) {
                modesOf.put(name, modes);
                names.add(name);
            }
        }
        return names;
    }

    /** Returns a thread-safe source of requests for new names, which uses the modes in turn. */
    private Supplier<LockRequest> newRequests(List<Modes> allModes, Duration leaseTime) {
        AtomicInteger count = new AtomicInteger();
        return () -> {
            String name = ctx.newLockName();
            modesOf.put(name, allModes.get(count.getAndIncrement() % allModes.size()));
            return modesOf(name).holder(ctx.request(name).fixedLease(leaseTime));
        };
    }

    private Modes modesOf(String name) {
        return modesOf.getOrDefault(name, Modes.EXCLUSIVE);
    }

    /** A reader joins another that then leaves, so that the servers must also keep these two changes. */
    private static Lease hold(TestClient holder, LockRequest request) throws InterruptedException {
        Lease first = holder.assertAcquires(request);
        if (!request.isShared()) {
            return first;
        }
        Lease second = holder.assertAcquires(request);
        holder.assertReleases(first);
        return second;
    }

    /**
     * Makes one attempt in the rival's mode. After a fault, such as a restart without data, a client may withdraw its
     * claim of shared locks at any time, and then contends as a writer.
     */
    private Optional<Lease> tryAsRival(TestClient contender, LockRequest exclusive) throws InterruptedException {
        LockRequest request = modesOf(exclusive.name()).rival(exclusive);
        try {
            return contender.tryAcquire(request);
        } catch (UnsupportedOperationException e) {
            if (!request.isShared()) {
                throw e;
            }
            ctx.log(contender + " contends as a writer: " + e.getMessage());
            return contender.tryAcquire(exclusive);
        }
    }

    private void heal() throws Exception {
        if (!healed.getAndSet(true)) {
            injection.heal();
            ctx.events().healed(injection.name() + ": healed");
        }
    }

    private void close() throws Exception {
        if (!closed.getAndSet(true)) {
            inFlight.close();
            for (TestClient client : clients) {
                ctx.retire(client);
            }
            injection.close();
        }
    }

    /** Returns {@link #LONG_LEASE}, or the backend's maximum if that is shorter. */
    private Duration longestLease(TestClient client) throws InterruptedException {
        try {
            client.assertReleases(
                    client.assertAcquires(ctx.request(ctx.newLockName()).fixedLease(LONG_LEASE)));
            return LONG_LEASE;
        } catch (IllegalArgumentException tooLong) {
            // The default lease is capped at the backend's maximum.
            Lease longest = client.assertAcquires(LockRequest.of(ctx.newLockName()));
            client.assertReleases(longest);
            return longest.duration();
        }
    }

    /** Probes all locks with a newly opened client and with one that was opened before the fault. */
    private void probe(TestClient rival, List<Lease> lastGrants, List<Lease> leases) throws Exception {
        long from = ctx.now();
        List<TestClient> contenders = new ArrayList<>();
        tryOpenClient("operation-timeout=2s", from).ifPresent(contenders::add);
        clients.addAll(contenders);
        contenders.add(rival);
        probeLastGrants(contenders.get(0), lastGrants, from);
        for (Lease lease : leases) {
            for (TestClient contender : contenders) {
                probeHeldLock(contender, lease, from);
            }
        }
        for (String name : List.copyOf(lastTokens.keySet())) {
            for (TestClient contender : contenders) {
                probeFreeLock(contender, name, from);
            }
        }
    }

    /** These leases can refute a claim but prove none, because they may have been granted after the fault. */
    private void probeLastGrants(TestClient contender, List<Lease> grants, long from) throws Exception {
        if (!ctx.isAdapter() || grants.isEmpty()) {
            for (Lease lease : grants) {
                tryAndRelease(contender, lease, from);
            }
            return;
        }
        // One by one, slow refusals could outlast a constant lease. The long timeout lets the calls queue for a single
        // connection, because the grant to an abandoned call would go unnoticed.
        Optional<TestClient> patient = tryOpenClient(REFUSAL_TIMEOUT, from);
        patient.ifPresent(clients::add);
        Parallel.forEach(ctx.clock(), grants, lease -> tryAndRelease(patient.orElse(contender), lease, from));
    }

    private void tryAndRelease(TestClient contender, Lease lease, long from) throws Exception {
        tryUntilResponse(contender, ctx.request(lease.name()), from).lease().ifPresent(contender::release);
    }

    private void probeHeldLock(TestClient contender, Lease lease, long from) throws Exception {
        Response response = tryUntilResponse(contender, ctx.request(lease.name()), from);
        if (response.lease().isEmpty()) {
            if (response.busy() && lease.isHeld() && provesExclusion(lease)) {
                scenario.recordPreserved(Property.EXCLUSION);
            }
            return;
        }
        Lease second = response.lease().get();
        scenario.compareTokens(second, FaultScenario.tokenOrZero(lease));
        contender.release(second);
    }

    /** Unlike a restart, a clock jump never hits all nodes, so a lease with every vote outlasts it on any lock. */
    private boolean provesExclusion(Lease lease) {
        return fault != Fault.CLOCK_JUMP || !ctx.isAdapter() || !isCluster() || onBareQuorums.contains(lease);
    }

    private boolean isCluster() {
        return ctx.harness().nodes().size() > 2;
    }

    private void probeFreeLock(TestClient contender, String name, long from) throws Exception {
        // An adapter's failed call may keep the lock for its lease, which must end within the recovery time.
        LockRequest request = ctx.isAdapter() && scenario.isClaimed(Property.PROGRESS)
                ? ctx.request(name).fixedLease(ctx.lease())
                : ctx.request(name);
        Lease next = acquireDuringRecovery(contender, request, from).orElse(null);
        if (next == null) {
            if (scenario.isClaimed(Property.PROGRESS)) {
                contender.assertNotMerelySlow();
            }
            scenario.recordNoProgress(
                    "%s was not granted the free lock %s within %s",
                    contender, name, Describe.duration(ctx.harness().recovery()));
            return;
        }
        scenario.recordPreserved(Property.PROGRESS);
        scenario.compareTokens(next, Objects.requireNonNull(lastTokens.get(name)));
        lastTokens.merge(name, FaultScenario.tokenOrZero(next), Math::max);
        contender.release(next);
        if (next.isHeld()) {
            scenario.recordNoProgress("%s could not release %s", contender, name);
        }
    }

    /** Opens a client, or returns empty if the servers accept none during the fault. */
    private Optional<TestClient> tryOpenClient(String timeout, long from) throws Exception {
        while (true) {
            try {
                return Optional.of(ctx.newClient(timeout));
            } catch (LockException e) {
                ctx.log("a new client cannot be opened: " + e.getMessage());
                if (isPastRetryLimit(from)) {
                    return Optional.empty();
                }
                ctx.sleep(RETRY_DELAY);
            }
        }
    }

    /** Makes one attempt, and repeats it only while the servers are unavailable. */
    private Response tryUntilResponse(TestClient client, LockRequest request, long from) throws Exception {
        while (true) {
            try {
                Optional<Lease> lease = tryAsRival(client, request);
                return new Response(lease, lease.isEmpty());
            } catch (LockRefusedException e) {
                return Response.NONE;
            } catch (LockUnavailableException e) {
                if (isPastRetryLimit(from)) {
                    return Response.NONE;
                }
                ctx.sleep(RETRY_DELAY);
            }
        }
    }

    /** Acquires a free lock, retrying for as long as the servers may need to recover. */
    private Optional<Lease> acquireDuringRecovery(TestClient client, LockRequest request, long from) throws Exception {
        while (true) {
            try {
                Optional<Lease> lease = tryAsRival(client, request.waitUpTo(ctx.handoffLimit()));
                if (lease.isPresent()) {
                    return lease;
                }
            } catch (LockRefusedException | LockUnavailableException e) {
                ctx.log(Objects.toString(e.getMessage()));
                if (e instanceof LockRefusedException && !MatrixCell.PROGRESS_FAULTS.contains(fault)) {
                    // No rule limits how long a refusal may last under this fault.
                    return Optional.empty();
                }
            }
            if (isPastRetryLimit(from)) {
                return Optional.empty();
            }
            ctx.sleep(RETRY_DELAY);
        }
    }

    private boolean isPastRetryLimit(long from) {
        Duration limit = MatrixCell.PROGRESS_FAULTS.contains(fault)
                ? ctx.harness()
                        .recovery()
                        .plus(ctx.livenessAllowance())
                        .plus(ctx.clock().stalls(from, ctx.now()))
                : ctx.operationTimeout().multipliedBy(2);
        return ctx.since(from).compareTo(limit) > 0;
    }
}
