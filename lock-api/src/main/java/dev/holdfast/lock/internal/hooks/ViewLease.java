package dev.holdfast.lock.internal.hooks;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import org.jspecify.annotations.Nullable;

/** Implemented by the results of {@link LockClient#asLock}. */
public interface ViewLease {
    /** Returns the lease of the thread that has locked a view of this lock, even if it is lost, or null if none has. */
    @Nullable
    Lease lease();
}
