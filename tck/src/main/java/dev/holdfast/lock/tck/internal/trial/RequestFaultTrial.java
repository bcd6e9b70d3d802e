package dev.holdfast.lock.tck.internal.trial;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.failure;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Task;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import dev.holdfast.lock.tck.internal.history.Evidence;
import dev.holdfast.lock.tck.internal.history.LockId;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.BooleanSupplier;

/**
 * Injects a {@link RequestFault} into the operation of an {@link InterleavingTrial}, while a rival wants the lock. Any
 * call may fail or stay blocked, so only the history decides the result.
 */
final class RequestFaultTrial {
    private static final Duration POLL_INTERVAL = Duration.ofMillis(10);

    private final InterleavingTrial trial;
    private final CheckContext ctx;
    private final TestClient client;
    private final TestClient rival;
    private final TestClient witness;
    private final String name;

    RequestFaultTrial(InterleavingTrial trial, TestClient rival, TestClient witness) {
        this.trial = trial;
        this.rival = rival;
        this.witness = witness;
        ctx = trial.context();
        client = trial.client();
        name = trial.request().name();
    }

    void run(RequestFault fault, BooleanSupplier ended) throws Exception {
        long from = ctx.now();
        if (!trial.injectedAtStart()) {
            fault.inject(ctx, client);
        }
        // The client's request reaches the servers before the rival's.
        ctx.sleep(InterleavingTrial.SETTLE);
        Duration wait = InterleavingTrial.expiryLimit(ctx);
        LockRequest request = trial.modes().rival(ctx.requestWithDefaultLease(name));
        Task<Optional<Lease>> waiter = ctx.startTask(
                "a caller of " + rival,
                () -> trial.rivalsLease().isPresent()
                        ? trial.rivalsLease()
                        : tryAcquire(rival, request.waitUpTo(wait)));

        await(ended, CheckContext.SHORT_WAIT);
        // Healing resets a connection that has lost a response, which saves the long timeout of an adapter's library.
        if (fault != RequestFault.LOST_RESPONSE || ctx.isAdapter()) {
            client.route().mend();
        }
        await(ended, RequestFault.delay(ctx).plus(ctx.operationTimeout()));

        boolean holds = trial.holdsLease();
        if (holds && ctx.effective().survives(Property.EXCLUSION, Fault.CLIENT_PARTITION)) {
            // The next renewal could repair the servers' state, or reveal the loss before the rival gets the lock.
            client.partition();
        }
        Optional<Lease> second = waiter.get(wait.plus(LocalWaiters.WAIT));
        if (!holds && second.isPresent()) {
            ctx.sleep(
                    fault == RequestFault.LATE_RESPONSE
                            ? RequestFault.delay(ctx).minus(ctx.since(from))
                            : Duration.ZERO);
            // The client's cleanup must spare the rival, and its next call must not read the response to an earlier
            // one.
            ctx.sleep(CheckContext.SHORT_WAIT);
            for (TestClient prober : List.of(witness, client)) {
                tryAcquire(prober, trial.modes().holder(ctx.request(name))).ifPresent(prober::release);
            }
        }
        second.ifPresent(rival::release);
        client.route().mend();
        client.close();
        List<Evidence> violations = ctx.history().snapshot().of(LockId.of(name)).violations();
        if (!violations.isEmpty()) {
            throw failure("%s", violations.get(0));
        }
    }

    private void await(BooleanSupplier condition, Duration limit) throws InterruptedException {
        long from = ctx.now();
        while (!condition.getAsBoolean() && ctx.since(from).compareTo(limit) < 0) {
            ctx.sleep(POLL_INTERVAL);
        }
    }

    private static Optional<Lease> tryAcquire(TestClient caller, LockRequest request) throws InterruptedException {
        try {
            return caller.tryAcquire(request);
        } catch (LockException e) {
            return Optional.empty();
        }
    }
}
