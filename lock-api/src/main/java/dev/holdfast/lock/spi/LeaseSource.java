package dev.holdfast.lock.spi;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.LeaseState;
import dev.holdfast.lock.ReleaseOutcome;
import java.time.Duration;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * For test tools only: the state behind a {@link Lease}. A tool implements this interface to present another library's
 * lock as a lease. Implementations must be thread-safe, and only {@link #release()} may block.
 *
 * @see Lease#of
 */
public interface LeaseSource {
    /** See {@link Lease#name()}. */
    String name();

    /** See {@link Lease#id()}. */
    String id();

    /** See {@link Lease#findToken()}. */
    OptionalLong token();

    /** See {@link Lease#duration()}. */
    Duration duration();

    /** See {@link Lease#state()}. */
    LeaseState state();

    /** See {@link Lease#remaining()}. */
    Duration remaining();

    /** Describes why the lease was lost, or returns the fallback if it was not. */
    String lossDetail(String fallback);

    /** See {@link Lease#onLost}. */
    void onLost(Consumer<? super LeaseLoss> listener);

    /** See {@link Lease#release()}. */
    ReleaseOutcome release();

    /** See {@link Lease#releaseAsync()}. The default implementation blocks in {@link #release()}. */
    default CompletableFuture<ReleaseOutcome> releaseAsync() {
        return CompletableFuture.completedFuture(release());
    }

    /** See {@link Lease#reportLoss}. The default implementation only releases the lock. */
    default void reportLoss(String detail) {
        var unused = releaseAsync();
    }

    /** See {@link Lease#isShared()}. */
    default boolean isShared() {
        return false;
    }

    /** See {@link Lease#permit()}. */
    default OptionalInt permit() {
        return OptionalInt.empty();
    }
}
