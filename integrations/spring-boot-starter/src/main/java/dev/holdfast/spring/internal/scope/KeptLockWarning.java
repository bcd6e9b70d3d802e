package dev.holdfast.spring.internal.scope;

import static dev.holdfast.spring.internal.StarterLog.LOG;

import dev.holdfast.lock.LockRequest;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/** Warns if one transaction still keeps a lock a second after the work under it. Thread-safe. */
final class KeptLockWarning {
    /** An application can put an ID into each transaction's name. */
    private static final int MAX_WARNINGS = 1000;

    private static final Set<String> WARNED = ConcurrentHashMap.newKeySet();

    private final AtomicBoolean started = new AtomicBoolean();
    private final CompletableFuture<Boolean> endedInTime = new CompletableFuture<>();

    /** Starts the timer. Later calls have no effect, because the first lock is kept for longest. */
    void workEnded(String lock, String transaction) {
        if (!started.getAndSet(true) && !WARNED.contains(transaction)) {
            // All timeouts of the JVM share the timer's thread, so the log must not use it.
            var unused = endedInTime.orTimeout(1, TimeUnit.SECONDS).exceptionallyAsync(timeout -> {
                warn(lock, transaction);
                return false;
            });
        }
    }

    void transactionEnded() {
        endedInTime.complete(true);
    }

    private static void warn(String lock, String transaction) {
        if (WARNED.size() < MAX_WARNINGS && WARNED.add(transaction)) {
            LOG.log(
                    System.Logger.Level.WARNING,
                    "The work under " + LockRequest.of(lock) + " ended 1 s ago, but " + transaction + " keeps the lock"
                            + " until it ends, so other callers must wait. If that work commits by itself or uses no"
                            + " database, put the lock and its work into one bean method with"
                            + " @Transactional(propagation = NOT_SUPPORTED)");
        }
    }
}
