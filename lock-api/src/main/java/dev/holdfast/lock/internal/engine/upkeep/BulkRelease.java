package dev.holdfast.lock.internal.engine.upkeep;

import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.internal.Log;
import dev.holdfast.lock.internal.Names;
import dev.holdfast.lock.internal.engine.state.HeldLock;
import dev.holdfast.lock.spi.TimeSource;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Frees many locks concurrently, so that silent servers cost one deadline instead of one per lock. Thread-safe. */
public final class BulkRelease {
    private static final int THREADS = 64;
    private static final int NAMES_IN_MESSAGES = 5;

    private final Releaser releaser;
    private final int size;
    private final Queue<HeldLock> unsent;
    private final AtomicInteger unfinished;
    private final AtomicInteger confirmed = new AtomicInteger();
    private final CompletableFuture<Void> finished = new CompletableFuture<>();

    /** @param locks locks whose holds have ended */
    BulkRelease(Releaser releaser, List<HeldLock> locks) {
        this.releaser = releaser;
        this.size = locks.size();
        this.unsent = new ConcurrentLinkedQueue<>(locks);
        this.unfinished = new AtomicInteger(size);
    }

    /** Starts the requests. Returns a future that completes when all have ended. */
    CompletableFuture<Void> start(TimeSource time) {
        if (size == 0) {
            finished.complete(null);
        } else {
            time.execute(() -> work(time, Math.min(size, THREADS) - 1));
        }
        return finished;
    }

    /** Each thread starts the next, because starting threads can take longer than the caller may wait. */
    private void work(TimeSource time, int moreThreads) {
        if (moreThreads > 0 && !unsent.isEmpty()) {
            Log.runAndLogFailure(() -> time.execute(() -> work(time, moreThreads - 1)));
        }
        for (HeldLock lock; (lock = unsent.poll()) != null; ) {
            try {
                if (releaser.free(lock, false) != ReleaseOutcome.UNKNOWN) {
                    confirmed.incrementAndGet();
                }
            } finally {
                if (unfinished.decrementAndGet() == 0) {
                    finished.complete(null);
                }
            }
        }
    }

    /** Removes and returns a lock that no thread has begun to free, or returns null if there is none. */
    @Nullable
    HeldLock takeUnsent() {
        return unsent.poll();
    }

    /** Returns the number of locks whose release the server has not confirmed so far. */
    int unconfirmed() {
        return size - confirmed.get();
    }

    /** Names the first few locks, for a message about all of them. */
    public static String describe(List<HeldLock> locks) {
        String names = locks.stream()
                .limit(NAMES_IN_MESSAGES)
                .map(lock -> Names.quoted(lock.attempt().name()))
                .collect(Collectors.joining(", "));
        return locks.size() == 1
                ? "lock " + names
                : locks.size() + " locks (" + names + (locks.size() > NAMES_IN_MESSAGES ? ", ...)" : ")");
    }
}
