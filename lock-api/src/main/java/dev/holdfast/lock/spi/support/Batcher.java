package dev.holdfast.lock.spi.support;

import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.BackendException.Kind;
import dev.holdfast.lock.spi.TimeSource;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Combines the requests of concurrent callers into batches, without delaying a lone caller.
 *
 * <p>A request is sent at once while fewer than {@code maxInFlight} batches are in flight. Otherwise it waits for the
 * next batch. A caller that times out or is interrupted leaves alone; its batch continues for the others. This class is
 * thread-safe and has no threads.
 *
 * @param <Q> the request type
 * @param <R> the response type
 */
public final class Batcher<Q, R> {
    /** How long a request waits behind slow batches before it is sent regardless of the limit. */
    private static final long MAX_QUEUE_TIME = Duration.ofMillis(50).toNanos();

    /** How long a batch occupies its slot at most, in case an error keeps the sender from completing a response. */
    private static final long MAX_FLIGHT_TIME = Duration.ofSeconds(10).toNanos();

    /**
     * One caller's request.
     *
     * @param deadline when the caller stops waiting
     * @param response completed by the sender, with the result or a {@link BackendException}
     */
    public record Call<Q, R>(Q request, long deadline, CompletableFuture<R> response) {
        /**
         * Marks a request of {@link Batcher#callOrWithdraw} as sent, unless its caller has left. The sender calls this
         * method just before each transmission.
         *
         * @return false if the sender must skip the request
         */
        public boolean claim() {
            return !(response instanceof Withdrawable<?> withdrawable) || withdrawable.claim();
        }
    }

    /** The response to a request that the sender claims or the caller withdraws, whichever comes first. */
    private static final class Withdrawable<R> extends CompletableFuture<R> {
        private final AtomicReference<@Nullable Boolean> sent = new AtomicReference<>();

        boolean claim() {
            sent.compareAndSet(null, true);
            return Boolean.TRUE.equals(sent.get()) && !isDone();
        }

        boolean withdraw() {
            return sent.compareAndSet(null, false);
        }
    }

    /** A batch in flight. */
    private record Batch<Q, R>(List<Call<Q, R>> calls, long sentAt) {
        boolean hasEnded(long now) {
            return now - sentAt > MAX_FLIGHT_TIME || calls.stream().allMatch(call -> call.response.isDone());
        }
    }

    /**
     * Sends batches to the server.
     *
     * @param <Q> the request type
     * @param <R> the response type
     */
    @FunctionalInterface
    public interface Sender<Q, R> {
        /**
         * Sends the calls and completes each response, now or later. Every response must be completed eventually, even
         * if the server stays silent. A request that the server rejects must not fail the others.
         *
         * @param mayBlock true only for a single call on its own caller's thread
         */
        void send(List<Call<Q, R>> batch, boolean mayBlock);
    }

    private final TimeSource time;
    private final int maxInFlight;
    private final int maxBatchSize;
    private final Sender<Q, R> sender;

    // No state depends on a callback or a timer to reset it, because an OutOfMemoryError can end either.
    private final Mutex mutex = new Mutex();
    private final List<Call<Q, R>> queue = new ArrayList<>();
    private final List<Batch<Q, R>> inFlight = new ArrayList<>();
    private boolean draining;
    private volatile long flushAt;

    /** Creates a batcher. Both limits must be positive. */
    public Batcher(TimeSource time, int maxInFlight, int maxBatchSize, Sender<Q, R> sender) {
        if (maxInFlight < 1 || maxBatchSize < 1) {
            throw new IllegalArgumentException("maxInFlight and maxBatchSize must be positive");
        }
        this.time = time;
        this.maxInFlight = maxInFlight;
        this.maxBatchSize = maxBatchSize;
        this.sender = sender;
        this.flushAt = time.nanoTime();
    }

    /**
     * Sends a request and waits for its response. After this method has returned or thrown, the request is either
     * already with the sender or will never reach it.
     *
     * @param operation names the request in error messages
     * @throws BackendException from the sender; or at the deadline, with kind UNAVAILABLE if the request was never sent
     *     and UNCLEAR if it was
     */
    public R call(String operation, Q request, long deadline) throws BackendException, InterruptedException {
        Call<Q, R> call = new Call<>(request, deadline, new CompletableFuture<>());
        boolean responded;
        try {
            responded = sendAndAwait(call);
        } catch (InterruptedException | RuntimeException | Error e) {
            dequeue(call);
            throw e;
        }
        if (!responded) {
            throw dequeue(call)
                    ? new BackendException(Kind.UNAVAILABLE, operation + " could not be sent in time", null)
                    : new BackendException(Kind.UNCLEAR, operation + " got no response in time", null);
        }
        return join(operation, call);
    }

    /**
     * Like {@link #call}, but a caller that leaves withdraws its request until the sender has {@linkplain Call#claim
     * claimed} it, and cancels the response. The sender must claim each request before it transmits it.
     *
     * <p>Exactly one side takes a result. If the sender's {@code response().complete(result)} returns true, this method
     * returns the result, with the interrupt flag set if the thread was interrupted. Otherwise the caller has left.
     *
     * @param notSent creates the failure for a request that was withdrawn at the deadline
     * @param noResponse creates the failure for a claimed request that has no response at the deadline
     */
    public R callOrWithdraw(
            Q request, long deadline, Supplier<BackendException> notSent, Supplier<BackendException> noResponse)
            throws BackendException, InterruptedException {
        Withdrawable<R> response = new Withdrawable<>();
        Call<Q, R> call = new Call<>(request, deadline, response);
        boolean responded;
        try {
            responded = sendAndAwait(call);
        } catch (InterruptedException | RuntimeException | Error e) {
            response.withdraw();
            if (leave(call)) {
                throw e;
            }
            if (e instanceof InterruptedException) {
                Thread.currentThread().interrupt();
            }
            responded = true;
        }
        if (!responded) {
            boolean withdrawn = response.withdraw();
            if (leave(call)) {
                throw (withdrawn ? notSent : noResponse).get();
            }
        }
        return join("The request", call);
    }

    /**
     * Sends a request without blocking. Unlike with {@link #call}, the request reaches the sender even if its caller has
     * given up by then, at most 50 ms from now. The sender then runs on the timer thread or on another caller's thread.
     */
    public CompletableFuture<R> submit(Q request, long deadline) {
        Call<Q, R> call = new Call<>(request, deadline, new CompletableFuture<>());
        Batch<Q, R> alone = takeSlotOrEnqueue(call);
        if (alone == null) {
            scheduleFlush();
        } else {
            send(alone, false);
        }
        return call.response;
    }

    /** Returns whether the response arrived before the deadline. */
    private boolean sendAndAwait(Call<Q, R> call) throws InterruptedException {
        Batch<Q, R> alone = takeSlotOrEnqueue(call);
        if (alone != null) {
            send(alone, true);
        } else if (!time.await(call.response, Deadlines.earlier(call.deadline, time.nanoTime() + MAX_QUEUE_TIME))) {
            // A batch that hangs must not hold this call back.
            while (!Deadlines.hasPassed(time, call.deadline) && sendNext(() -> indexOf(call) >= 0)) {}
        }
        return call.response.isDone() || time.await(call.response, call.deadline);
    }

    private R join(String operation, Call<Q, R> call) throws BackendException {
        try {
            return call.response.join();
        } catch (CompletionException e) {
            throw e.getCause() instanceof BackendException failure
                    ? failure
                    : new BackendException(Kind.UNCLEAR, operation + " failed: " + e.getCause(), e.getCause());
        }
    }

    /** Returns a batch of this call alone if a slot is free. Otherwise queues the call and returns null. */
    private @Nullable Batch<Q, R> takeSlotOrEnqueue(Call<Q, R> call) {
        mutex.lock();
        try {
            if (queue.isEmpty() && hasFreeSlot()) {
                return takeSlot(List.of(call));
            }
            queue.add(call);
            return null;
        } finally {
            mutex.unlock();
        }
    }

    /** Cancels the response, and returns false if the sender has completed it first. */
    private boolean leave(Call<Q, R> call) {
        dequeue(call);
        return call.response.cancel(false);
    }

    private boolean dequeue(Call<Q, R> call) {
        mutex.lock();
        try {
            int index = indexOf(call);
            if (index >= 0) {
                queue.remove(index);
            }
            return index >= 0;
        } finally {
            mutex.unlock();
        }
    }

    private void scheduleFlush() {
        long now = time.nanoTime();
        if (now - flushAt < 0) {
            return;
        }
        try {
            time.schedule(this::flush, now + MAX_QUEUE_TIME);
            flushAt = now + MAX_QUEUE_TIME;
        } catch (RuntimeException | Error noTimer) {
            flush();
        }
    }

    /** Sends all queued calls, so that a batch that hangs does not hold them back. */
    private void flush() {
        while (sendNext(() -> true)) {}
    }

    /** Sends the first queued calls if the condition is true under the mutex, and returns whether it sent any. */
    private boolean sendNext(BooleanSupplier condition) {
        Batch<Q, R> batch;
        mutex.lock();
        try {
            if (queue.isEmpty() || !condition.getAsBoolean()) {
                return false;
            }
            batch = takeBatch();
        } finally {
            mutex.unlock();
        }
        send(batch, false);
        return true;
    }

    private void send(Batch<Q, R> batch, boolean mayBlock) {
        try {
            var unused = CompletableFuture.allOf(
                            batch.calls.stream().map(Call::response).toArray(CompletableFuture<?>[]::new))
                    .whenComplete((result, failure) -> drain());
            sender.send(new ArrayList<>(batch.calls), mayBlock);
        } catch (RuntimeException | Error e) {
            for (Call<Q, R> call : batch.calls) {
                call.response.completeExceptionally(e);
            }
        }
    }

    /** Sends queued calls while a slot is free. One thread drains at a time, so synchronous failures do not recurse. */
    private void drain() {
        mutex.lock();
        if (draining) {
            mutex.unlock();
            return;
        }
        draining = true;
        try {
            while (hasFreeSlot() && !queue.isEmpty()) {
                Batch<Q, R> batch = takeBatch();
                mutex.unlock();
                try {
                    send(batch, false);
                } finally {
                    mutex.lock();
                }
            }
        } finally {
            draining = false;
            mutex.unlock();
        }
    }

    // The caller of the following methods holds the mutex.

    private boolean hasFreeSlot() {
        long now = time.nanoTime();
        inFlight.removeIf(batch -> batch.hasEnded(now));
        return inFlight.size() < maxInFlight;
    }

    private Batch<Q, R> takeBatch() {
        List<Call<Q, R>> first = queue.subList(0, Math.min(maxBatchSize, queue.size()));
        Batch<Q, R> batch = takeSlot(List.copyOf(first));
        first.clear();
        return batch;
    }

    private Batch<Q, R> takeSlot(List<Call<Q, R>> calls) {
        Batch<Q, R> batch = new Batch<>(calls, time.nanoTime());
        inFlight.add(batch);
        return batch;
    }

    private int indexOf(Call<Q, R> call) {
        for (int i = 0; i < queue.size(); i++) {
            if (queue.get(i).response == call.response) {
                return i;
            }
        }
        return -1;
    }
}
