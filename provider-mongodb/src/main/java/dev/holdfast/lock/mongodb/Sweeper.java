package dev.holdfast.lock.mongodb;

import com.mongodb.client.MongoDatabase;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;

/**
 * Deletes the documents of free locks. Only acquires add documents, so they start the sweeps. This class is thread-safe.
 *
 * <p>A document is its lock's token counter, so it may go only once the floor has reached its token. An acquire that the
 * server is already running may have read an older floor. A sweep therefore deletes only up to the floor that the
 * previous sweep made durable, at least one interval ago.
 */
final class Sweeper {
    /** Exceeds the longest operation timeout of any client, after which the server aborts that client's request. */
    static final Duration INTERVAL = Duration.ofMinutes(6);

    private static final System.Logger LOG = System.getLogger("dev.holdfast.lock.mongodb");

    private record Sweep(long floor, long dueAt) {}

    private final LockCollection locks;
    private final MongoDatabase database;
    private final Function<Throwable, BackendException> translate;
    private final TimeSource time;
    private final long interval;
    private final AtomicReference<Sweep> next;
    private volatile boolean warned;
    private volatile boolean closed;

    Sweeper(
            LockCollection locks,
            MongoDatabase database,
            Function<Throwable, BackendException> translate,
            TimeSource time,
            Duration interval) {
        this.locks = locks;
        this.database = database;
        this.translate = translate;
        this.time = time;
        this.interval = interval.toNanos();
        this.next = new AtomicReference<>(afterInterval(0));
    }

    /** Starts a sweep in the background if one is due. */
    void sweepIfDue() {
        Sweep due = Objects.requireNonNull(next.get());
        if (Deadlines.hasPassed(time, due.dueAt()) && next.compareAndSet(due, afterInterval(due.floor()))) {
            time.execute(() -> sweep(due.floor()));
        }
    }

    private void sweep(long floor) {
        try {
            // A small collection is not worth a scan, and its locks keep counting their tokens one by one.
            if (database.getCollection(LockCollection.NAME).estimatedDocumentCount() < LockCollection.BATCH_SIZE) {
                return;
            }
            Optional<String> position = floor == 0 ? Optional.empty() : Optional.of("");
            while (position.isPresent() && !closed) {
                position = locks.deleteFreeLocks(database, position.get(), floor);
            }
            if (!closed) {
                next.set(afterInterval(locks.raiseFloorOverFreeLocks(database)));
            }
        } catch (RuntimeException e) {
            BackendException failure = translate.apply(e);
            boolean warn = !warned && !failure.isTransient();
            if (warn) {
                warned = true;
            }
            LOG.log(
                    warn ? Level.WARNING : Level.DEBUG,
                    "Deleting the documents of free locks failed, so holdfast_locks can grow. " + failure.getMessage());
        }
    }

    private Sweep afterInterval(long floor) {
        return new Sweep(floor, time.nanoTime() + interval);
    }

    /** Ends a running sweep after its current batch, without waiting for it. */
    void close() {
        closed = true;
    }
}
