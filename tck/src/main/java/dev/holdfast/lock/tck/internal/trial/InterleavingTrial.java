package dev.holdfast.lock.tck.internal.trial;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertTrue;
import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.failure;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Fencing;
import dev.holdfast.lock.HoldModel;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.tck.MissingHook;
import dev.holdfast.lock.tck.internal.catalog.Modes;
import dev.holdfast.lock.tck.internal.fixture.Action;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Describe;
import dev.holdfast.lock.tck.internal.fixture.Leases;
import dev.holdfast.lock.tck.internal.fixture.Task;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import dev.holdfast.lock.tck.internal.fixture.Violation;
import dev.holdfast.lock.tck.internal.history.Evidence;
import dev.holdfast.lock.tck.internal.history.LockId;
import dev.holdfast.lock.tck.internal.report.Event;
import dev.holdfast.lock.tck.internal.report.UsualCause;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * One interleaving: holds back a request of a client's operation, lets a rival take the lock, delivers the request, and
 * checks exclusion, token order and expiry. A third client, the witness, shows what the servers then grant.
 */
public final class InterleavingTrial {
    /** The time for the servers to execute requests whose responses the client does not wait for. */
    static final Duration SETTLE = Duration.ofMillis(30);

    private static final String DELIVERED = "the request was delivered";

    /** What the rival does while the request is held back. */
    public enum Rival {
        /** Waits until the lock is free, and holds it with a longer lease than the client's. */
        WAITS,
        /** Waits until the lock is free, and releases it again before the delivery. */
        OVERTAKES,
        /** Has the lock revoked if it is busy, and holds it with a longer lease than the client's. */
        REVOKES,
        /** Has the lock revoked, takes it with a shorter lease than the client's, and crashes. */
        REVOKES_AND_CRASHES,
        /** Has the lock revoked, takes it, and releases it again while the client's lease is still valid. */
        REVOKES_AND_OVERTAKES,
        /** Is the client's own caller, which gives up its request and takes the lock again over another connection. */
        SAME_CALLER,
        /** Like {@link #SAME_CALLER}, with equal leases; see {@link Clients#ownerMayDependOnLease}. */
        SAME_CALLER_AND_LEASE;

        /** Returns whether the client needs a lease that outlasts the revocation and the rival's lease. */
        boolean revokesLongLease() {
            return this == REVOKES_AND_CRASHES || this == REVOKES_AND_OVERTAKES;
        }

        boolean isSameCaller() {
            return this == SAME_CALLER || this == SAME_CALLER_AND_LEASE;
        }
    }

    /**
     * Identifies a trial.
     *
     * @param index the number of requests that pass
     * @param partial whether only the last byte of the next request is held back
     * @param modes the client is the holder
     * @param fault the fault that hits the next request instead of a delay; see {@link RequestFaultTrial}
     */
    record Plan(
            SweptOperation operation,
            int index,
            boolean partial,
            Rival rival,
            Modes modes,
            @Nullable RequestFault fault) {
        /** Returns the index of the request to hold back, or -1 if the fault must precede the operation. */
        int heldRequest() {
            return fault == null ? index : fault.heldRequest(index);
        }

        @Override
        public String toString() {
            return (partial ? "the end of request " : "request ") + (index + 1) + " of " + operation;
        }
    }

    private final CheckContext ctx;
    private final Plan plan;
    private final Modes modes;
    private final TestClient client;
    private final TestClient rival;
    private final TestClient witness;
    private final String name;

    /** The leases that the client was granted, in order. */
    private final List<Lease> leases = new CopyOnWriteArrayList<>();

    /** The client's calls that return without waiting for the lock. */
    private final List<Task<?>> calls = new CopyOnWriteArrayList<>();

    /** The steps so far, for the failure message. */
    private final StringBuilder steps = new StringBuilder();

    private BooleanSupplier ended = () -> false;
    private @Nullable Lease rivalsLease;
    private boolean revoked;
    private boolean reset;
    private volatile boolean heldRequest;
    private volatile boolean sameCallerWasProbed;

    /** The time from the start of the rival's wait until the held request made its call block, if that happened. */
    private @Nullable Duration rivalBlockedAfter;

    InterleavingTrial(CheckContext ctx, Plan plan, TestClient client, TestClient rival, TestClient witness) {
        this.ctx = ctx;
        this.plan = plan;
        modes = plan.modes();
        this.client = client;
        this.rival = rival;
        this.witness = witness;
        name = ctx.newLockName();
    }

    /** Returns the time after which a lock of a silent client counts as never expiring. */
    static Duration expiryLimit(CheckContext ctx) {
        return ctx.actualExpiry().multipliedBy(2).plus(ctx.handoffLimit()).plusSeconds(1);
    }

    CheckContext context() {
        return ctx;
    }

    TestClient client() {
        return client;
    }

    Modes modes() {
        return modes;
    }

    /** Returns the client's request in exclusive mode. */
    LockRequest request() {
        if (plan.rival() == Rival.SAME_CALLER_AND_LEASE) {
            return Clients.equalLease(ctx, name);
        }
        if (plan.operation() == SweptOperation.WAIT_FOR_FIXED_LEASE
                || plan.operation() == SweptOperation.RELEASE_NEAR_EXPIRY) {
            return LockRequest.of(name).fixedLease(ctx.lease());
        }
        return plan.rival().revokesLongLease() ? ctx.requestWithTripleLease(name) : ctx.request(name);
    }

    /** Starts counting the client's requests. */
    void arm() {
        // A recorded fault waives the evidence against a provider that does not claim it.
        if (plan.fault() == null || plan.fault() == RequestFault.LATE_RESPONSE) {
            client.recordFault(Fault.LATE_REQUEST);
        }
        if (plan.rival().isSameCaller()) {
            client.route().delayRequestAfter(plan.index());
        } else if (injectedAtStart()) {
            client.route().holdRequestsAfter(Integer.MAX_VALUE, false);
            client.dropNextReply();
        } else {
            client.route().holdRequestsAfter(plan.heldRequest(), plan.partial());
        }
    }

    /** Returns whether {@link #arm()} injects the fault, because the first request must lose its response. */
    boolean injectedAtStart() {
        return plan.heldRequest() < 0;
    }

    boolean holdsLease() {
        return leases.stream().anyMatch(Lease::isHeld);
    }

    void acquireAsRival() throws InterruptedException {
        rivalsLease = rival.assertAcquires(modes.rival(ctx.requestWithDefaultLease(name)));
    }

    /** Returns the lease from {@link #acquireAsRival()}. */
    Optional<Lease> rivalsLease() {
        return Optional.ofNullable(rivalsLease);
    }

    Lease acquire() throws InterruptedException {
        Lease lease = client.assertAcquiresWithin(expiryLimit(ctx), modes.holder(request()), "the lock is unused");
        leases.add(lease);
        if (ctx.hasConstantLease() && plan.operation() == SweptOperation.RELEASE && plan.rival() == Rival.WAITS) {
            // A release that is held back for a whole lease would outlive the library's timeout, which is another
            // condition.
            ctx.sleep(lease.remaining().minusSeconds(1));
        }
        return lease;
    }

    Lease acquireAsWitness() throws InterruptedException {
        return witness.assertAcquires(modes.rival(ctx.requestWithDefaultLease(name)));
    }

    void releaseAsWitness(Lease lease) {
        witness.release(lease);
    }

    Task<?> startCaller(Duration wait) {
        Task<?> caller = ctx.startTask(
                "a caller of " + client,
                () -> tryAcquire(modes.holder(request()).waitUpTo(wait)));
        if (wait.isZero()) {
            calls.add(caller);
        }
        return caller;
    }

    Task<?> startWaiter(LockRequest request) throws InterruptedException {
        return LocalWaiters.start(
                ctx, client, () -> tryAcquire(request.waitUpTo(LocalWaiters.WAIT.plus(expiryLimit(ctx)))));
    }

    Task<?> startRelease(Lease lease) {
        Task<?> release = ctx.startTask("a release of " + client, () -> client.release(lease));
        calls.add(release);
        return release;
    }

    /** Runs the operation undisturbed, and returns the number of its requests. */
    int countRequests() throws Exception {
        startAndAwaitHeldRequest();
        int requests = client.route().requestsSeen();
        client.route().mend();
        client.close();
        return requests;
    }

    void run() throws Exception {
        RequestFault fault = plan.fault();
        if (fault != null) {
            run(() -> new RequestFaultTrial(this, rival, witness).run(fault, ended));
            return;
        }
        run(
                switch (plan.rival()) {
                    case REVOKES_AND_CRASHES -> this::assertRivalIsNotExtended;
                    case REVOKES_AND_OVERTAKES -> this::assertLockIsNotRecreated;
                    case SAME_CALLER, SAME_CALLER_AND_LEASE -> this::assertSameCallerIsUnharmed;
                    default -> this::assertRivalIsUnharmed;
                });
    }

    /** Returns whether the operation sent the request that this trial holds back. */
    boolean heldRequest() {
        return heldRequest;
    }

    /** Returns whether the trial created the race without which its check must not pass. */
    boolean createdRace() {
        if (!plan.rival().isSameCaller()) {
            return true;
        }
        boolean sameOwner = plan.rival() == Rival.SAME_CALLER_AND_LEASE || !Clients.ownerMayDependOnLease(ctx);
        // Only a late release shows that an adapter's owner is a thread or a client.
        return sameCallerWasProbed && sameOwner && (plan.operation() == SweptOperation.RELEASE || !ctx.isAdapter());
    }

    /** Returns how long the rival of {@link #run()} had waited when its call blocked, or empty if it did not block. */
    Optional<Duration> rivalBlockedAfter() {
        return Optional.ofNullable(rivalBlockedAfter).filter(after -> plan.rival() == Rival.WAITS);
    }

    /**
     * Delivers the request while the rival's call is blocked behind it, as behind an open transaction. That call must
     * not act on what it has read before it blocked.
     */
    void runWithBlockedRival(Duration blockedAfter) throws Exception {
        run(() -> {
            Task<Optional<Lease>> call =
                    ctx.startTask("the blocked rival", () -> tryAcquire(rival, blockedAfter.plus(ctx.handoffLimit())));
            ctx.sleep(blockedAfter.plus(ctx.lease().dividedBy(4)));
            step(rival + " was blocked");
            step(DELIVERED);
            deliver();
            Optional<Lease> second = call.get(expiryLimit(ctx).plus(LocalWaiters.WAIT));
            second.ifPresent(this::assertClientYieldsTo);
            for (Lease lease : leases) {
                LeaseProbe.assertExcludes(ctx, modes, lease, witness, "its request was delivered");
            }
            if (second.isPresent()) {
                LeaseProbe.assertExcludes(ctx, modes, second.get(), witness, "its blocked call was granted the lock");
                rival.release(second.get());
            }
            client.close();
        });
    }

    private void run(Action race) throws Exception {
        try {
            heldRequest = startAndAwaitHeldRequest();
        } catch (MissingHook e) {
            if (!plan.rival().isSameCaller() || plan.index() == 0) {
                throw e;
            }
        }
        if (!heldRequest) {
            ctx.log(plan + " was not held back this time");
            client.route().mend();
            client.close();
            return;
        }
        RequestFault fault = plan.fault();
        step(modes.describe(plan + " " + (fault == null ? "was held back" : fault)));
        ctx.events()
                .add(
                        client.toString(),
                        Event.Kind.NOTE,
                        modes.describe("has " + plan + (fault == null ? " held back" : " disturbed")));
        if (plan.heldRequest() == plan.index()) {
            ctx.conditions().setDelayedClient(name, client.toString());
        }
        if (fault != null) {
            ctx.conditions().set(name, fault.condition());
        } else if (plan.rival() == Rival.WAITS || plan.rival() == Rival.OVERTAKES) {
            ctx.conditions().requestDelayed(name, plan.operation().followsTimeout());
        }
        try {
            race.run();
            ctx.conditions().trialPassed(name);
        } catch (AssertionError e) {
            ctx.history().snapshot().of(LockId.of(name)).violations().stream()
                    .findFirst()
                    .flatMap(this::usualCause)
                    .ifPresent(ctx.conditions()::suspect);
            throw new AssertionError(steps + "; then " + e.getMessage(), e);
        }
    }

    /** Returns the defect that usually lets this trial's delayed request produce the evidence. */
    private Optional<UsualCause> usualCause(Evidence evidence) {
        boolean laterRequest = plan.index() > 0;
        if (plan.fault() != null) {
            return Optional.empty();
        }
        if (plan.operation() == SweptOperation.ACQUIRE && evidence.property() == Property.TOKEN_ORDER) {
            return laterRequest ? Optional.of(UsualCause.SEPARATE_TOKEN) : Optional.empty();
        }
        if (plan.operation() != SweptOperation.RELEASE || evidence.property() != Property.EXCLUSION) {
            return Optional.empty();
        }
        if (plan.rival().isSameCaller()) {
            return laterRequest ? Optional.empty() : Optional.of(UsualCause.SHARED_OWNER);
        }
        return Optional.of(laterRequest ? UsualCause.SEPARATE_DELETE : UsualCause.NO_OWNER_CHECK);
    }

    private boolean tryAcquire(LockRequest request) throws InterruptedException {
        try {
            return client.tryAcquire(request).map(leases::add).isPresent();
        } catch (LockException | IllegalStateException e) {
            // A call may fail while its request is held back, and the trial closes the client at its end.
            return false;
        }
    }

    /** Requests the lock as the next holder, and returns empty if it is busy or the servers do not respond. */
    private Optional<Lease> tryAcquire(TestClient caller, Duration wait) throws InterruptedException {
        LockRequest request = plan.rival() == Rival.SAME_CALLER_AND_LEASE
                ? request().waitUpTo(wait.plus(request().lease()))
                : ctx.requestWithDefaultLease(name).waitUpTo(wait);
        // The same caller comes back as a reader, which a late request of either mode could mistake for its own.
        boolean staysReader = caller == client && modes == Modes.SHARED_HOLDER;
        try {
            return caller.tryAcquire(staysReader ? request.shared() : modes.rival(request));
        } catch (LockUnavailableException e) {
            return Optional.empty();
        }
    }

    private boolean startAndAwaitHeldRequest() throws Exception {
        if (plan.rival() == Rival.SAME_CALLER_AND_LEASE) {
            // A new instance of the library may connect first, and that must not be the request that is held back.
            useUntilBlocked(ctx.newLockName(), 1);
        }
        ended = plan.operation().start(this);
        BooleanSupplier held = () -> client.route().requestsSeen() > Math.max(0, plan.heldRequest());
        ctx.timing()
                .waitUntil(
                        plan.operation() + " ends",
                        LocalWaiters.WAIT.plus(expiryLimit(ctx).multipliedBy(2)),
                        () -> held.getAsBoolean() || ended.getAsBoolean());
        ctx.sleep(SETTLE);
        return held.getAsBoolean();
    }

    private void assertRivalIsUnharmed() throws Exception {
        Lease second = admit(rival, modes.rival(ctx.requestWithDefaultLease(name)));
        if (ctx.isAdapter() && !calls.isEmpty() && !reset) {
            // The TCK cannot lengthen the timeout of an adapter's library.
            ctx.conditions().requestDelayed(name, !client.isInCall());
        }
        assertClientYieldsTo(second);
        if (plan.rival() == Rival.OVERTAKES) {
            int earlier = leases.size();
            rival.assertReleases(second);
            // After a single grant, a late request that writes its own token plus one would do no harm.
            if (hasOrderedTokens()) {
                tryAcquire(rival, Duration.ZERO).ifPresent(rival::release);
            }
            step(rival + " released it");
            step(DELIVERED);
            deliver();
            ctx.sleep(CheckContext.SHORT_WAIT);
            for (Lease late : leases.stream().skip(earlier).toList()) {
                // An adapter may return a grant from before the rival's, which has expired during a later request.
                if (!ctx.isAdapter() || late.isHeld()) {
                    assertTokenRises(second, late);
                }
                LeaseProbe.assertExcludes(ctx, modes, late, witness, "the servers do not keep the late grant");
            }
        } else {
            String twoHolders = rival + " holds it, so there are two holders: " + second;
            deliverOneByOne(twoHolders);
            if (ctx.hasConstantLease() || ctx.expiresLate()) {
                witness.assertBusy(ctx.request(name), twoHolders);
                LeaseProbe.assertProbedInTime(ctx, second);
            }
            watch(second);
            witness.assertBusy(modes.holder(ctx.request(name)), twoHolders);
            ReleaseOutcome outcome = rival.release(second);
            assertTrue(
                    outcome != ReleaseOutcome.NOT_HELD || Leases.hasExpired(ctx, second),
                    "the servers no longer kept the lock for %s: its release reported %s",
                    rival,
                    outcome);
        }
        client.close();
        Lease last = witness.assertAcquiresWithin(
                expiryLimit(ctx), ctx.request(name), "its holders have released it or closed their clients");
        assertTokenRises(second, last);
        witness.release(last);
    }

    /** A lock that identifies its holder by a thread or a client cannot tell the late request from a current one. */
    private void assertSameCallerIsUnharmed() throws Exception {
        // Like the other threads of an application, these calls make a pool open a second connection, and later
        // occupy the blocked one if the pool hands it out again.
        String other = ctx.newLockName();
        int otherCalls = ctx.isAdapter() ? 2 : 0;
        useUntilBlocked(other, otherCalls);
        for (Task<?> call : calls) {
            call.assertEndsWithin(LocalWaiters.WAIT);
        }
        Optional<Lease> second = Optional.empty();
        if (client.awaitCalls()) {
            leases.stream().filter(Lease::isHeld).forEach(client::release);
            if (ctx.isAdapter()
                    && plan.operation() == SweptOperation.RELEASE
                    && ctx.effective().hold() == HoldModel.LEASE) {
                // Before the expiry, a reentrant lock would count a second hold, and the late release would end only
                // the first.
                Duration lease = plan.rival() == Rival.SAME_CALLER
                        ? ctx.actualExpiry()
                        : Collections.max(List.of(request().lease(), ctx.actualExpiry()));
                ctx.sleep(lease.plus(CheckContext.SLACK));
            }
            useUntilBlocked(other, otherCalls);
            second = tryAcquire(client, ctx.actualExpiry().plus(ctx.handoffLimit()));
        }
        if (second.isEmpty()) {
            ctx.log(client + " did not get " + name + " again while " + plan + " was held back");
            client.route().mend();
        } else {
            step("its caller gave up, the same caller was granted " + second.get());
            ctx.conditions().requestDelayed(name, true);
            step(DELIVERED);
            deliver();
            ctx.sleep(SETTLE);
            LeaseProbe.assertExcludes(ctx, modes, second.get(), witness, "the late request has freed the lock");
            // A short lease that has ended before the probe shows nothing.
            sameCallerWasProbed = (plan.rival() == Rival.SAME_CALLER && !ctx.hasConstantLease())
                    || second.get().isHeld();
            ctx.sleep(shortenedLeaseLimit());
            LeaseProbe.assertExcludes(ctx, modes, second.get(), witness, "the late request has shortened the lease");
        }
        client.close();
    }

    /** Acquires and releases a lock up to the given number of times, until a call gets no response. */
    private void useUntilBlocked(String lock, int times) throws InterruptedException {
        LockRequest request =
                plan.rival() == Rival.SAME_CALLER_AND_LEASE ? Clients.equalLease(ctx, lock) : ctx.request(lock);
        try {
            for (int i = 0; i < times; i++) {
                Optional<ReleaseOutcome> outcome = client.tryAcquire(request).map(client::release);
                if (outcome.equals(Optional.of(ReleaseOutcome.UNKNOWN))) {
                    return;
                }
            }
        } catch (LockUnavailableException e) {
            // The call now waits on the blocked connection.
        }
    }

    /** Returns the time within which the lock would expire if the late request had set its own lease. */
    private Duration shortenedLeaseLimit() {
        Duration expiry = ctx.lengthensLease() ? ctx.actualExpiry() : ctx.serverExpiry();
        return (ctx.effective().hold() == HoldModel.LEASE ? expiry : Duration.ZERO).plus(CheckContext.SLACK);
    }

    private void watch(Lease second) throws InterruptedException {
        long from = ctx.now();
        do {
            assertClientYieldsTo(second);
            ctx.sleep(SETTLE);
        } while (ctx.since(from).compareTo(shortenedLeaseLimit()) < 0);
    }

    private void assertRivalIsNotExtended() throws Exception {
        TestClient crashing = Clients.connected(ctx, Clients.LONG_TIMEOUT);
        admit(crashing, modes.rival(ctx.request(name)));
        crashing.partition();
        step(crashing + " crashed");
        step(DELIVERED);
        deliver();
        witness.release(witness.assertAcquiresWithinFixedLimit(
                ctx.serverExpiry().plus(ctx.handoffLimit()),
                ctx.request(name),
                "the lease of " + crashing + " has ended; the late request must not extend another client's lock"));
    }

    private void assertLockIsNotRecreated() throws Exception {
        rival.assertReleases(admit(rival, modes.rival(ctx.requestWithDefaultLease(name))));
        step(rival + " released it");
        step(DELIVERED);
        deliver();
        ctx.timing().waitUntil(plan.operation() + " ends", expiryLimit(ctx).multipliedBy(2), ended);
        Duration limit = ctx.serverExpiry().plus(ctx.handoffLimit()).plus(ctx.livenessAllowance());
        witness.release(witness.tryAcquireOrFail(ctx.request(name).waitUpTo(limit))
                .orElseThrow(
                        () -> failure("%s found %s busy: the late request recreated the revoked lock", witness, name)));
        client.close();
    }

    /** Gets the lock for the rival, after an expiry or a revocation if the client's requests so far have taken it. */
    private Lease admit(TestClient next, LockRequest request) throws Exception {
        Optional<Lease> lease = Optional.empty();
        Duration waited = Duration.ZERO;
        try {
            long from = ctx.now();
            lease = next.tryAcquire(request);
            if (ctx.since(from).compareTo(ctx.lease()) > 0) {
                rivalBlockedAfter = waited;
            }
            waited = ctx.actualExpiry();
            if (lease.isEmpty()
                    && (plan.rival() == Rival.REVOKES || plan.rival().revokesLongLease())) {
                revoke();
            }
            // If the history showed one long wait, an undeclared constant expiry would explain any later violation.
            while (lease.isEmpty() && ctx.expiresLate() && ctx.since(from).compareTo(ctx.actualExpiry()) < 0) {
                lease = next.tryAcquire(request.waitUpTo(CheckContext.SHORT_WAIT));
            }
            if (lease.isEmpty()) {
                lease = next.tryAcquire(request.waitUpTo(expiryLimit(ctx)));
            }
        } catch (LockUnavailableException e) {
            rivalBlockedAfter = waited;
            ctx.log("the unfinished operation may be blocking " + next + ": " + e.getMessage());
        }
        if (lease.isEmpty() && (plan.partial() || ctx.isAdapter())) {
            // A database may keep a transaction open until it has read the whole request, which no provider can avoid.
            // Other locks may also keep one open between requests, because rule L8 binds only providers.
            client.resetConnections();
            reset = true;
            step("the connections of " + client + " were reset");
            // A request of the rival that has timed out behind that transaction can take the lock now.
            Duration orphaned = rivalBlockedAfter == null ? next.driver().orphanedLease(name) : request.lease();
            lease = next.tryAcquireOrFail(request.waitUpTo(
                    orphaned.plus(ctx.serverExpiry()).plus(ctx.handoffLimit()).plus(ctx.livenessAllowance())));
        }
        boolean halfDone = plan.operation() == SweptOperation.ACQUIRE && (plan.index() > 0 || plan.partial());
        if (lease.isEmpty() && halfDone && ctx.effective().hold() == HoldModel.LEASE) {
            ctx.conditions().suspect(UsualCause.SEPARATE_EXPIRY);
        }
        Lease granted = lease.orElseThrow(() -> Violation.noProgress(
                "the lock never expired: %s was not granted %s, although %s sent nothing for %s",
                next, name, client, Describe.duration(expiryLimit(ctx))));
        step(next + " was granted " + granted);
        return granted;
    }

    private void revoke() throws InterruptedException {
        try {
            ctx.servers().revoke(name);
            revoked = true;
            step("the lock was revoked");
        } catch (MissingHook | InterruptedException e) {
            throw e;
        } catch (Exception e) {
            // A lock can be busy without having a holder, and it may have expired meanwhile.
            ctx.log(name + " was not revoked: " + e);
        }
    }

    /** Probes the lock between the client's remaining requests, because a later one may repair the damage. */
    private void deliverOneByOne(String reason) throws InterruptedException {
        step(DELIVERED);
        for (int i = 0; i < ctx.rounds(2, 8); i++) {
            client.route().holdRequestsAfter(0, false);
            long from = ctx.now();
            while (client.route().requestsSeen() == 0 && ctx.since(from).compareTo(CheckContext.SLACK) < 0) {
                ctx.sleep(SETTLE);
            }
            if (client.route().requestsSeen() == 0) {
                break;
            }
            witness.assertBusyOrUnavailable(modes.holder(ctx.request(name)), reason);
        }
        deliver();
    }

    private void deliver() throws InterruptedException {
        client.deliverDelayed();
        client.route().mend();
        for (Task<?> call : calls) {
            ctx.clock().await(call.future(), ctx.operationTimeout().multipliedBy(4));
        }
    }

    /** Checks the client's leases while the rival holds the lock. A revoked lease may overlap, with a lower token. */
    private void assertClientYieldsTo(Lease second) {
        for (Lease lease : leases) {
            String state = Describe.lease(lease);
            assertTrue(
                    revoked || !lease.isHeld() || !second.isHeld(),
                    "there were two holders: %s held %s",
                    client,
                    state);
            assertTrue(
                    !hasOrderedTokens() || lease.token() < second.token() || !second.isHeld(),
                    "%s, which no longer owns the lock, had the larger token: %s",
                    client,
                    lease);
        }
    }

    private void assertTokenRises(Lease earlier, Lease later) {
        assertTrue(
                !hasOrderedTokens() || later.token() > earlier.token(), "a later grant had no larger token: %s", later);
    }

    private boolean hasOrderedTokens() {
        return ctx.effective().fencing().compareTo(Fencing.ORDERED) >= 0;
    }

    private void step(String text) {
        steps.append(steps.isEmpty() ? "" : ", ").append(text);
    }
}
