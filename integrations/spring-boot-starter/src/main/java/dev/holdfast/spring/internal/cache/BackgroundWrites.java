package dev.holdfast.spring.internal.cache;

import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongPredicate;

/**
 * The cache writes that event loops have sent without waiting. A write does not show which call has made it, so
 * asynchronous work keeps its locks until all writes since its start have ended.
 */
public final class BackgroundWrites {
    /** Limits how long a stalled cache delays locks that have nothing to do with it. */
    private static final long LIMIT_SECONDS = 5;

    private record Write(CompletableFuture<?> end, long sentAtNanos) {}

    private static final Set<Write> PENDING = ConcurrentHashMap.newKeySet();

    private BackgroundWrites() {}

    static void add(CompletableFuture<?> write) {
        Write pending = new Write(write.copy().orTimeout(LIMIT_SECONDS, TimeUnit.SECONDS), System.nanoTime());
        PENDING.add(pending);
        var unused = pending.end().whenComplete((result, failure) -> PENDING.remove(pending));
    }

    static void awaitAll() {
        ended(sentAtNanos -> true).join();
    }

    /** Returns a stage that ends like the work, but only after the writes that were sent while it ran. */
    public static <T> CompletionStage<T> after(CompletionStage<T> work, long startedAtNanos) {
        return work.handle((result, failure) -> ended(sentAtNanos -> sentAtNanos - startedAtNanos >= 0))
                .thenCompose(writes -> writes)
                .thenCompose(written -> work);
    }

    /** Does not complete on a write's event loop, because a release can block. */
    private static CompletableFuture<Boolean> ended(LongPredicate bySendingTime) {
        CompletableFuture<?>[] writes = PENDING.stream()
                .filter(write -> bySendingTime.test(write.sentAtNanos()))
                .map(Write::end)
                .toArray(CompletableFuture<?>[]::new);
        return writes.length == 0
                ? CompletableFuture.completedFuture(true)
                : CompletableFuture.allOf(writes).handleAsync((result, failure) -> true);
    }
}
