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
    /** See {@code Lease.name}. */
    String name();

    /** See {@code Lease.id}. */
    String id();

    /** See {@code Lease.findToken}. */
    OptionalLong token();

    /** See {@code Lease.duration}. */
    Duration duration();

    /** See {@code Lease.state}. */
    LeaseState state();

    /** See {@code Lease.remaining}. */
    Duration remaining();

    /** Describes why the lease was lost, or returns the fallback if it was not. */
    String lossDetail(String fallback);

    /** See {@code Lease.onLost}. */
    void onLost(Consumer<? super LeaseLoss> listener);

    /** See {@code Lease.release}. */
    ReleaseOutcome release();

    /** See {@code Lease.releaseAsync}. The default implementation blocks in {@link #release()}. */
    default CompletableFuture<ReleaseOutcome> releaseAsync() {
        return CompletableFuture.completedFuture(release());
    }

    /** See {@code Lease.reportLoss}. The default implementation only releases the lock. */
    default void reportLoss(String detail) {
        var unused = releaseAsync();
    }

    /** See {@code Lease.isShared}. */
    default boolean isShared() {
        return false;
    }

    /** See {@code Lease.permit}. */
    default OptionalInt permit() {
        return OptionalInt.empty();
    }
}
