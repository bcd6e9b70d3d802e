package dev.holdfast.lock.internal.engine.task;

import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Mutex;
import java.time.Duration;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;

/**
 * Limits the acquire requests that a client has in flight, and lets further callers wait in order. Renewals bypass the
 * limit, so on every backend only a bounded amount of work is ever ahead of them (rule N6). This class is thread-safe.
 *
 * <p>The limit alone must not make a call fail. When no request has ended for a while, those in flight stop counting,
 * because they may hang on one server while others respond. A caller also goes ahead when half of its time is over,
 * unless a renewal is pending. Only while the servers are overloaded does an {@link AdaptiveLimit} turn callers away.
 */
public final class AcquireLimiter implements MaintenanceLoop.Job {
    public static final int LIMIT = 256;
    private static final long MAX_STALL = Duration.ofMillis(250).toNanos();

    /** A request to the backend. */
    public interface Request<T> {
        T send() throws BackendException, InterruptedException;
    }

    private static final class Slot {
        final CompletableFuture<Void> granted = new CompletableFuture<>();
        long generation;
    }

    private final TimeSource time;
    private final MaintenanceLoop loop;
    private final AdaptiveLimit underOverload;
    private final BooleanSupplier renewalPending;
    private final Mutex mutex = new Mutex();
    private final Set<Slot> waiting = new LinkedHashSet<>();
    /** Only the slots that were granted in the current generation count. */
    private long generation = 1;

    private int inFlight;
    private long lastGrantAt;

    /** @param renewalPending the condition under which no caller may exceed the limit */
    public AcquireLimiter(
            TimeSource time, MaintenanceLoop loop, AdaptiveLimit underOverload, BooleanSupplier renewalPending) {
        this.time = time;
        this.loop = loop;
        this.underOverload = underOverload;
        this.renewalPending = renewalPending;
    }

    /** Like {@link #send}, for a request whose response time shows the load of the lock's server. */
    public <T> T sendAcquire(String name, long deadline, Request<T> request)
            throws BackendException, InterruptedException {
        return underOverload.send(name, deadline, () -> send(deadline, request));
    }

    /** Returns how many nanoseconds the latest acquire with a response took. */
    public long latestResponseTime() {
        return underOverload.latestResponseTime();
    }

    /**
     * Sends the request as soon as the limit allows it.
     *
     * @throws BackendException from the request, or with kind UNAVAILABLE if it could not be sent by the deadline
     */
    public <T> T send(long deadline, Request<T> request) throws BackendException, InterruptedException {
        Slot slot = new Slot();
        try {
            if (!enter(slot) && !awaitSlot(slot, deadline)) {
                throw new BackendException(
                        BackendException.Kind.UNAVAILABLE,
                        "the request could not be sent in time, because the client is overloaded with other acquire"
                                + " requests and its renewals have priority",
                        null);
            }
            return request.send();
        } finally {
            leave(slot);
        }
    }

    private boolean awaitSlot(Slot slot, long deadline) throws InterruptedException {
        long now = time.nanoTime();
        return time.await(slot.granted, now + (deadline - now) / 2)
                || !renewalPending.getAsBoolean()
                || time.await(slot.granted, deadline);
    }

    private boolean enter(Slot slot) {
        mutex.lock();
        try {
            if (waiting.isEmpty() && inFlight < LIMIT) {
                grant(slot);
                return true;
            }
            waiting.add(slot);
            loop.runBy(lastGrantAt + MAX_STALL);
            return false;
        } finally {
            mutex.unlock();
        }
    }

    private void leave(Slot slot) {
        mutex.lock();
        try {
            if (slot.generation == generation) {
                inFlight--;
                grantWaiting();
            } else {
                waiting.remove(slot);
            }
        } catch (OutOfMemoryError e) {
            // The caller must still get its response. The loop admits the callers that wait.
        } finally {
            mutex.unlock();
        }
    }

    private void grantWaiting() {
        while (inFlight < LIMIT && !waiting.isEmpty()) {
            Iterator<Slot> first = waiting.iterator();
            grant(first.next());
            first.remove();
        }
    }

    private void grant(Slot slot) {
        lastGrantAt = time.nanoTime();
        inFlight++;
        slot.generation = generation;
        slot.granted.complete(null);
    }

    @Override
    public long run(long now) {
        return mutex.get(() -> {
            if (!waiting.isEmpty() && now - lastGrantAt >= MAX_STALL) {
                generation++;
                inFlight = 0;
                grantWaiting();
            }
            return waiting.isEmpty() ? MaintenanceLoop.NEVER : lastGrantAt + MAX_STALL - now;
        });
    }

    /** Wakes all waiting callers, because the client is closing. */
    public void wakeAll() {
        underOverload.close();
        mutex.run(() -> {
            waiting.forEach(this::grant);
            waiting.clear();
        });
    }
}
