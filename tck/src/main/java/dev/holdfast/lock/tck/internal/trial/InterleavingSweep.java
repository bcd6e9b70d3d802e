package dev.holdfast.lock.tck.internal.trial;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertConclusive;

import dev.holdfast.lock.HoldModel;
import dev.holdfast.lock.tck.internal.catalog.Modes;
import dev.holdfast.lock.tck.internal.fixture.Action;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import dev.holdfast.lock.tck.internal.trial.InterleavingTrial.Plan;
import dev.holdfast.lock.tck.internal.trial.InterleavingTrial.Rival;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * Runs an operation once to count its requests, and then one {@link InterleavingTrial} for each request, rival and modes.
 * Every trial has its own client and lock, so trials run concurrently.
 *
 * <p>A request is a write on a TCP connection, so the sweep works for any protocol, also an encrypted one. The cost is
 * redundant trials for heartbeats and control frames.
 */
public final class InterleavingSweep {
    /** A pipeline saves requests, so the quick profile splits only the requests of operations that send few. */
    private static final int FEW_REQUESTS = 3;

    /**
     * Every trial opens a client. If an acquire sends more requests than this, as with the control frames of HTTP/2, the
     * quick profile leaves most trials of its variants to the full profile.
     */
    private static final int MANY_REQUESTS = 5;

    /** The gate profile injects a {@link RequestFault} only at this many requests of an operation. */
    private static final int FAULTS_IN_GATE = 2;

    /** Limits the trials of all checks in this JVM, so that they do not overload the servers or delay other checks. */
    private static final Semaphore RUNNING = new Semaphore(16, true);

    private final CheckContext ctx;

    /** The faults to inject at each request; empty if the sweep delays the requests. */
    private final List<RequestFault> faults;

    /** The rival and the witness of all trials, or null if each trial has its own. */
    private final @Nullable Others shared;

    private final List<Plan> plans = new ArrayList<>();

    /** The number of requests of each trial that holds none back. */
    private final Map<Plan, Integer> counts = new HashMap<>();

    private record Others(TestClient rival, TestClient witness) {
        static Others open(CheckContext ctx) throws Exception {
            return new Others(
                    Clients.connected(ctx, Clients.LONG_TIMEOUT), Clients.connected(ctx, Clients.LONG_TIMEOUT));
        }
    }

    public InterleavingSweep(CheckContext ctx, RequestFault... faults) throws Exception {
        this.ctx = ctx;
        this.faults = List.of(faults);
        // An adapter may have one connection, on which a call that blocks behind a transaction would stop all trials.
        shared = ctx.isAdapter() ? null : Others.open(ctx);
    }

    /** Plans a trial for each request of the operation, each of the rivals or faults, and each of the check's modes. */
    public InterleavingSweep add(SweptOperation operation, Rival... rivals) throws Exception {
        for (Modes modes : ctx.modes()) {
            add(modes, operation, rivals);
        }
        return this;
    }

    private void add(Modes modes, SweptOperation operation, Rival... rivals) throws Exception {
        int requests = countRequests(modes, operation);
        if (requests == 0 && operation == SweptOperation.WAIT) {
            add(modes, SweptOperation.WAIT_FOR_FIXED_LEASE, rivals);
            return;
        }
        if (requests == 0 && (operation == SweptOperation.CONTEND || operation == SweptOperation.RELEASE_NEAR_EXPIRY)) {
            // The library knows without a request that a holder in the same JVM has the lock, or that its lease is
            // over.
            return;
        }
        String subject = modes.describe(operation.toString());
        assertConclusive(requests > 0, "not injected: the route saw no request of %s", subject);
        int covered = Math.min(requests, maxRequests(modes, operation, rivals));
        ctx.log("the sweep covers " + covered + " of the " + requests + " requests of " + subject);
        for (RequestFault fault : faults) {
            // The request that decides the outcome, such as a commit, is among the last.
            for (int index = requests - covered; index < requests; index++) {
                plans.add(new Plan(operation, index, false, Rival.WAITS, modes, fault));
            }
        }
        for (Rival each : rivals) {
            for (int index = 0; index < covered; index++) {
                plans.add(new Plan(operation, index, false, each, modes, null));
                if (each == Rival.WAITS && splitsRequests(operation, requests)) {
                    plans.add(new Plan(operation, index, true, each, modes, null));
                }
            }
        }
    }

    /** Runs the planned trials, and fails with the first one that found a violation. */
    public void run() throws Exception {
        Scenarios scenarios = new Scenarios(ctx);
        List<InterleavingTrial> trials = new ArrayList<>();
        // A defect that also shows without readers is reported in its simpler form.
        plans.sort(Comparator.comparing(Plan::modes));
        for (Plan plan : plans) {
            // Virtual time does not advance while a thread blocks on a semaphore, and has no load to limit.
            int permits = ctx.clock().isVirtual() ? 0 : shared == null ? 2 : 1;
            if (permits > 0) {
                RUNNING.acquire(permits);
            }
            // A trial that blocks forever must not keep its permits from later checks.
            AtomicInteger held = new AtomicInteger(permits);
            Action release = () -> RUNNING.release(held.getAndSet(0));
            ctx.onCleanup(release);
            try {
                Others others = others();
                InterleavingTrial trial = trial(plan, others);
                trials.add(trial);
                scenarios.start(plan.modes().describe(plan.toString()), () -> {
                    try {
                        trial.run();
                        Optional<Duration> blocked = trial.rivalBlockedAfter();
                        if (blocked.isPresent()) {
                            trial(plan, others).runWithBlockedRival(blocked.get());
                        }
                    } finally {
                        close(others);
                        release.run();
                    }
                });
            } catch (Exception | Error e) {
                release.run();
                throw e;
            }
        }
        scenarios.await();
        ctx.assumeApplicable(
                trials.stream().anyMatch(InterleavingTrial::createdRace),
                "a caller does not give up a delayed request and take the lock over another connection");
        if (trials.stream().noneMatch(InterleavingTrial::heldRequest)) {
            throw ctx.missedRace("the route held back no request in any trial");
        }
    }

    private int countRequests(Modes modes, SweptOperation operation) throws Exception {
        Plan undisturbed = new Plan(operation, Integer.MAX_VALUE, false, Rival.WAITS, modes, null);
        Integer requests = counts.get(undisturbed);
        if (requests == null) {
            Others others = others();
            requests = trial(undisturbed, others).countRequests();
            close(others);
            counts.put(undisturbed, requests);
        }
        return requests;
    }

    private int maxRequests(Modes modes, SweptOperation operation, Rival... rivals) throws Exception {
        if (!faults.isEmpty() && ctx.isGateProfile()) {
            return FAULTS_IN_GATE;
        }
        if (!faults.isEmpty() && modes == Modes.EXCLUSIVE) {
            return ctx.rounds(16, 64);
        }
        if (List.of(rivals).contains(Rival.SAME_CALLER) && !ctx.isAdapter()) {
            // Each of these trials waits for a timeout, and the engine already gives each acquisition its own ID.
            return ctx.rounds(2, 32);
        }
        if (List.of(rivals).equals(List.of(Rival.OVERTAKES))) {
            // Other sweeps cover the later requests of these operations, with a rival that stays.
            return ctx.rounds(ctx.isAdapter() ? 16 : 2, 32);
        }
        if (operation.isAcquireVariant() && countRequests(modes, SweptOperation.ACQUIRE) > MANY_REQUESTS) {
            return ctx.rounds(2, 32);
        }
        // After a timeout, the count includes connection setup and repeated requests.
        return operation.followsTimeout() ? ctx.rounds(8, 32) : ctx.rounds(16, 64);
    }

    /**
     * Only a lease expires whatever the state of the connection. A server that has read a part of a request may not
     * count a session as idle, and an administrator's revocation may block behind that request.
     */
    private boolean splitsRequests(SweptOperation operation, int requests) {
        boolean likelyPipeline = !operation.isAcquireVariant()
                && requests <= Math.max(FEW_REQUESTS, ctx.harness().nodes().size());
        return ctx.effective().hold() == HoldModel.LEASE && (likelyPipeline || ctx.rounds(0, 1) == 1);
    }

    private Others others() throws Exception {
        return shared == null ? Others.open(ctx) : shared;
    }

    private void close(Others others) {
        if (shared == null) {
            others.rival().close();
            others.witness().close();
        }
    }

    private InterleavingTrial trial(Plan plan, Others others) throws Exception {
        // A client that is still waiting when its request is delivered goes on with the rest of the operation.
        boolean missesResponse = plan.fault() != null && plan.fault() != RequestFault.RESET && !ctx.isAdapter();
        Duration timeout = plan.operation().followsTimeout() || plan.rival().isSameCaller() || missesResponse
                ? ctx.operationTimeout()
                : InterleavingTrial.expiryLimit(ctx).plusSeconds(5);
        TestClient client = Clients.connected(ctx, "operation-timeout=" + timeout.toMillis() + "ms");
        // Skips the check now if the route lacks a hook.
        client.route().holdRequestsAfter(Integer.MAX_VALUE, false);
        return new InterleavingTrial(ctx, plan, client, others.rival(), others.witness());
    }
}
