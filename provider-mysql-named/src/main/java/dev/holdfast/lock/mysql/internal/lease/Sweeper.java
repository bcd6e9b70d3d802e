package dev.holdfast.lock.mysql.internal.lease;

import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Deletes the rows of unused names. Only acquires add rows, so they start the sweeps, at most one a minute. A sweep scans
 * the table, because an index on the expiry would slow every statement. This class is thread-safe.
 */
final class Sweeper {
    static final int BATCH_SIZE = 1000;

    private static final System.Logger LOG = System.getLogger("dev.holdfast.lock.mysql");
    private static final long INTERVAL = Duration.ofMinutes(1).toNanos();

    /** Deletes up to {@link #BATCH_SIZE} rows, and returns their number. */
    interface Batch {
        int delete() throws BackendException, InterruptedException;
    }

    private final TimeSource time;
    private final Batch batch;
    private final AtomicLong dueAt;

    Sweeper(TimeSource time, Batch batch) {
        this.time = time;
        this.batch = batch;
        this.dueAt = new AtomicLong(time.nanoTime());
    }

    /** Deletes one batch on the calling thread, so that clients that live for only one lock also clean up. */
    void sweepAtOpen() {
        if (deleteBatch()) {
            dueAt.set(time.nanoTime());
        }
    }

    /** Starts a sweep in the background if one is due. */
    void sweepIfDue() {
        long due = dueAt.get();
        if (Deadlines.hasPassed(time, due) && dueAt.compareAndSet(due, time.nanoTime() + INTERVAL)) {
            time.execute(this::sweep);
        }
    }

    private void sweep() {
        boolean more;
        do {
            more = deleteBatch();
        } while (more);
    }

    /** Postpones the next sweep, deletes a batch, and returns whether further rows are likely. */
    private boolean deleteBatch() {
        dueAt.set(time.nanoTime() + INTERVAL);
        try {
            return batch.delete() == BATCH_SIZE;
        } catch (BackendException e) {
            LOG.log(
                    e.isTransient() ? System.Logger.Level.DEBUG : System.Logger.Level.WARNING,
                    "Deleting unused rows of holdfast_lease failed; retrying in a minute: " + e.getMessage());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        return false;
    }
}
