package dev.holdfast.spring.internal.cache;

import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * The cache writes that event loops have sent without waiting. Asynchronous work keeps its locks until they have ended,
 * because a write does not show which call has made it.
 */
public final class BackgroundWrites {
    private static final Set<CompletableFuture<?>> PENDING = ConcurrentHashMap.newKeySet();

    private BackgroundWrites() {}

    static void add(CompletableFuture<?> write) {
        PENDING.add(write);
        var unused = write.whenComplete((result, failure) -> PENDING.remove(write));
    }

    /** Completes when the writes so far have ended, and not on their event loop, because a release can block. */
    static CompletableFuture<?> ended() {
        return PENDING.isEmpty()
                ? CompletableFuture.completedFuture(true)
                : CompletableFuture.allOf(PENDING.toArray(CompletableFuture<?>[]::new))
                        .handleAsync((result, failure) -> true);
    }

    /** Returns a stage that ends like the work, but only after the writes that are pending at that time. */
    public static <T extends @Nullable Object> CompletionStage<T> after(CompletionStage<T> work) {
        return work.handle((result, failure) -> ended())
                .thenCompose(writes -> writes)
                .thenCompose(written -> work);
    }
}
