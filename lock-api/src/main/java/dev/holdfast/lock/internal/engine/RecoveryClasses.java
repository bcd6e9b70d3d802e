package dev.holdfast.lock.internal.engine;

import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.LeaseState;
import dev.holdfast.lock.LockListener;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.internal.Durations;
import dev.holdfast.lock.internal.Log;
import dev.holdfast.lock.internal.engine.state.ActivityLog;
import dev.holdfast.lock.internal.engine.state.Admission;
import dev.holdfast.lock.internal.engine.state.WaitQueue;
import dev.holdfast.lock.internal.engine.state.Waiter;
import dev.holdfast.lock.internal.engine.upkeep.LocalHandoff;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.support.Deadlines;
import java.lang.invoke.MethodHandles;
import java.util.List;
import java.util.concurrent.locks.LockSupport;

/**
 * Initializes the classes that may otherwise be first used while the heap is full. Loading a class allocates, even in a
 * {@code catch} block, and a class whose initializer has failed is unusable for the life of the JVM.
 */
final class RecoveryClasses {
    private static final List<Class<?>> CLASSES = List.of(
            LockSupport.class,
            System.Logger.Level.class,
            Log.class,
            ActivityLog.class,
            Durations.class,
            Deadlines.class,
            BackendException.Kind.class,
            LeaseLoss.Cause.class,
            LeaseState.class,
            ReleaseOutcome.class,
            LockListener.Failure.class,
            LocalHandoff.class,
            Waiter.Signal.class,
            WaitQueue.Status.class,
            Admission.Rejected.class);

    private RecoveryClasses() {}

    static void initialize() {
        for (Class<?> type : CLASSES) {
            try {
                MethodHandles.lookup().ensureInitialized(type);
            } catch (IllegalAccessException e) {
                throw new IllegalStateException(e);
            }
        }
    }
}
