package dev.holdfast.lock.tck.internal.trial;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Task;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import java.time.Duration;
import java.util.function.BooleanSupplier;

/** The operations whose requests an {@link InterleavingSweep} holds back one by one. */
public enum SweptOperation {
    ACQUIRE("an acquire") {
        @Override
        BooleanSupplier start(InterleavingTrial trial) {
            trial.arm();
            return trial.startCaller(Duration.ZERO)::isDone;
        }
    },

    /** Finds the entry of a crashed holder, on backends that leave it to the next client to remove that entry. */
    TAKEOVER("an acquire of an expired lock") {
        @Override
        BooleanSupplier start(InterleavingTrial trial) throws Exception {
            CheckContext ctx = trial.context();
            TestClient crashed = Clients.connected(ctx, Clients.LONG_TIMEOUT);
            crashed.assertAcquires(trial.modes().rival(trial.request()));
            crashed.partition();
            ctx.sleep(ctx.actualExpiry().plus(CheckContext.SLACK));
            return ACQUIRE.start(trial);
        }
    },

    WAIT("a waiter's acquire") {
        @Override
        BooleanSupplier start(InterleavingTrial trial) throws Exception {
            Lease previous = trial.acquireAsWitness();
            Task<?> waiter = trial.startWaiter(trial.modes().holder(trial.request()));
            // Subscribing or queueing may take further requests.
            trial.context().sleep(CheckContext.SHORT_WAIT);
            trial.arm();
            trial.releaseAsWitness(previous);
            return waiter::isDone;
        }
    },

    /** Replaces {@link #WAIT} on backends that grant a renewed lease to a waiter without any further request. */
    WAIT_FOR_FIXED_LEASE("a waiter's acquire of a fixed lease") {
        @Override
        BooleanSupplier start(InterleavingTrial trial) throws Exception {
            return WAIT.start(trial);
        }
    },

    /** Waits for a lock that stays busy, and gives up. The TCK waits for an adapter's lock by repeating one attempt. */
    CONTEND("an acquire of a busy lock") {
        @Override
        BooleanSupplier start(InterleavingTrial trial) throws Exception {
            trial.acquireAsRival();
            trial.arm();
            return trial.startCaller(trial.context().isAdapter() ? Duration.ZERO : CheckContext.SHORT_WAIT)::isDone;
        }
    },

    RETRY("an acquire that is repeated after a lost response") {
        @Override
        BooleanSupplier start(InterleavingTrial trial) {
            trial.arm();
            trial.client().dropNextReply();
            return trial.startCaller(LocalWaiters.WAIT)::isDone;
        }
    },

    ABANDON("an acquire that is undone after a lost response") {
        @Override
        BooleanSupplier start(InterleavingTrial trial) {
            CheckContext ctx = trial.context();
            trial.arm();
            trial.client().dropNextReply();
            Task<?> caller = trial.startCaller(Duration.ZERO);
            // The cleanup runs in the background, and nothing signals its end.
            return () -> caller.isDone() && ctx.since(caller.endedAt()).compareTo(CheckContext.SHORT_WAIT) > 0;
        }
    },

    RENEW("a renewal") {
        @Override
        BooleanSupplier start(InterleavingTrial trial) throws Exception {
            Lease held = trial.acquire();
            trial.arm();
            return LeaseProbe.renewedOrLost(trial.context(), held);
        }
    },

    RELEASE("a release") {
        @Override
        BooleanSupplier start(InterleavingTrial trial) throws Exception {
            Lease held = trial.acquire();
            trial.arm();
            return trial.startRelease(held)::isDone;
        }
    },

    /** Meets the expiry of a lock that outlasts its lease before the library's timeout ends the call. */
    RELEASE_NEAR_EXPIRY("a release just before the expiry") {
        @Override
        BooleanSupplier start(InterleavingTrial trial) throws Exception {
            Lease held = trial.acquire();
            trial.context().sleep(trial.context().actualExpiry().minusMillis(750));
            trial.arm();
            return trial.startRelease(held)::isDone;
        }
    },

    HANDOFF("a handoff between two callers of one client") {
        @Override
        BooleanSupplier start(InterleavingTrial trial) throws Exception {
            Lease held = trial.acquire();
            // The waiter is a writer in all modes, because a reader would not wait for a reader.
            Task<?> waiter = trial.startWaiter(trial.request());
            trial.arm();
            trial.startRelease(held);
            return waiter::isDone;
        }
    };

    private final String description;

    SweptOperation(String description) {
        this.description = description;
    }

    /** Sets up the lock, arms the trial, and starts the operation. Returns a test for the end of the operation. */
    abstract BooleanSupplier start(InterleavingTrial trial) throws Exception;

    /** Returns whether the operation begins with a request that times out. */
    boolean followsTimeout() {
        return this == RETRY || this == ABANDON;
    }

    /** Returns whether the operation is {@link #ACQUIRE} in special circumstances. */
    boolean isAcquireVariant() {
        return this == TAKEOVER || this == WAIT || this == WAIT_FOR_FIXED_LEASE || this == CONTEND || followsTimeout();
    }

    @Override
    public String toString() {
        return description;
    }
}
