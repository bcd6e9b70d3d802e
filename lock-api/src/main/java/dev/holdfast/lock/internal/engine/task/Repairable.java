package dev.holdfast.lock.internal.engine.task;

import org.jspecify.annotations.Nullable;

/**
 * Work that the {@link MaintenanceLoop} finishes if its own thread fails halfway. It is a list node, so that handing it
 * to the loop needs no memory.
 */
public abstract class Repairable {
    // Guarded by the mutex of the MaintenanceLoop.
    @Nullable
    Repairable nextToRepair;

    boolean awaitsRepair;

    /** Finishes the work, without blocking. Must be idempotent, because it is repeated for as long as it throws. */
    protected abstract void repair();
}
