package dev.holdfast.lock.tck.internal.runner;

import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.internal.catalog.Check;
import java.util.Deque;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;

/** Lends harnesses to checks. Ordinary checks share one; an exclusive check gets its own. Thread-safe. */
public final class HarnessPool {
    /**
     * The system property for the number of harnesses, which is how many exclusive checks can run at once. Default: 1.
     */
    public static final String SIZE_PROPERTY = "holdfast.tck.servers";

    private final Callable<Harness> factory;
    private int size = 1;

    /** One permit per harness. Unfair on purpose: a check that needs all permits goes last and delays no other. */
    private final Semaphore permits = new Semaphore(size);

    /** Harnesses that no check is using exclusively. */
    private final Deque<Harness> available = new ConcurrentLinkedDeque<>();

    private final Queue<Harness> opened = new ConcurrentLinkedQueue<>();

    /**
     * The harness that one test uses.
     *
     * @param permits how many harnesses the test reserves; 0 if it shares one
     */
    public record Loan(int permits, Harness harness) {}

    HarnessPool(Callable<Harness> factory) {
        this.factory = factory;
    }

    /** Opens the first harness. The others are opened on demand. */
    Harness openFirst() throws Exception {
        Harness harness = open();
        available.push(harness);
        return harness;
    }

    /** Raises the pool's size from 1 to the value of {@link #SIZE_PROPERTY}. */
    void growToConfiguredSize() {
        size = Integer.getInteger(SIZE_PROPERTY, 1);
        permits.release(size - 1);
    }

    /** Waits for a harness; {@code check} is null for a test that the subclass added. */
    public Loan borrow(@Nullable Check check) throws Exception {
        int needed = 0;
        if (check == null || check.isExclusiveInProcess()) {
            // A test that is not part of the TCK may do anything, so it runs alone.
            needed = size;
        } else if (check.isExclusive()) {
            needed = 1;
        }
        permits.acquireUninterruptibly(needed);
        Harness harness = needed == 0 ? available.peek() : available.poll();
        try {
            return new Loan(needed, harness == null ? open() : harness);
        } catch (Throwable e) {
            permits.release(needed);
            throw e;
        }
    }

    /** Ends a loan. */
    public void release(Loan loan) {
        if (loan.permits() > 0) {
            available.push(loan.harness());
            permits.release(loan.permits());
        }
    }

    /** Closes every harness, and returns the last exception thrown, if any. */
    @Nullable
    Exception closeAll() {
        Exception failure = null;
        for (Harness harness : opened) {
            try {
                new TimeLimit("closing the harness", TimeLimit.SERVERS).call(() -> {
                    harness.close();
                    return harness;
                });
            } catch (Exception e) {
                failure = e;
            }
        }
        return failure;
    }

    private Harness open() throws Exception {
        Harness harness = Objects.requireNonNull(factory.call(), "harness() returned null");
        opened.add(harness);
        return harness;
    }
}
