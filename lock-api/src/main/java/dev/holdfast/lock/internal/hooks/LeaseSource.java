package dev.holdfast.lock.internal.hooks;

import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.LeaseState;
import dev.holdfast.lock.ReleaseOutcome;
import java.time.Duration;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * The state behind a {@code Lease}, whose methods give the contracts. The engine implements this interface for its own
 * grants, and the TCK for a backend's holds and for the locks of other libraries. Implementations must be thread-safe,
 * and only {@link #release()} may block.
 */
public interface LeaseSource {
    String name();

    String id();

    OptionalLong token();

    Duration duration();

    LeaseState state();

    Duration remaining();

    /** Describes why the lease was lost, or returns the fallback if it was not. */
    String lossDetail(String fallback);

    void onLost(Consumer<? super LeaseLoss> listener);

    ReleaseOutcome release();

    /** The default implementation blocks in {@link #release()}. */
    default CompletableFuture<ReleaseOutcome> releaseAsync() {
        return CompletableFuture.completedFuture(release());
    }

    /** The default implementation only releases the lock. */
    default void reportLoss(String detail) {
        var unused = releaseAsync();
    }

    default boolean isShared() {
        return false;
    }

    default OptionalInt permit() {
        return OptionalInt.empty();
    }
}
