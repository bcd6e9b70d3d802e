package dev.holdfast.lock.mysql.internal.lease;

import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.BackendException.Kind;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Batcher;
import dev.holdfast.lock.spi.support.Batcher.Call;
import dev.holdfast.lock.spi.support.Deadlines;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Executor;

/**
 * Combines the requests that find all threads of their queue in use. The batches run in that queue too, so slow ones take
 * no connection from the renewals. This class is thread-safe.
 *
 * @param <Q> the request type
 * @param <R> the result type
 */
final class RequestBatcher<Q, R> {
    interface Command<Q, R> {
        /** Sends one or more requests, and returns the results of those that it has not left out. */
        Map<Q, R> run(List<Q> requests, Duration timeout) throws BackendException, InterruptedException;
    }

    private final LeaseBackend backend;
    private final TimeSource time;
    private final Command<Q, R> command;
    private final Batcher<Q, Optional<R>> batcher;

    RequestBatcher(LeaseBackend backend, TimeSource time, Executor queue, int threads, Command<Q, R> command) {
        this.backend = backend;
        this.time = time;
        this.command = command;
        this.batcher = new Batcher<>(
                time, threads, BatchStatements.MAX_SIZE, (batch, mayBlock) -> queue.execute(() -> send(batch)));
    }

    /** Returns the result, or empty if the batch has changed nothing for this request, which must then be sent alone. */
    Optional<R> call(Q request, long deadline) throws BackendException, InterruptedException {
        return batcher.callOrWithdraw(
                request,
                deadline,
                () -> timedOut(Kind.UNAVAILABLE, "The request timed out behind earlier ones: "),
                () -> timedOut(Kind.UNCLEAR, "The request timed out: "));
    }

    private BackendException timedOut(Kind kind, String problem) {
        return new BackendException(kind, problem + backend.explainTimeout(), null);
    }

    private void send(List<Call<Q, Optional<R>>> batch) {
        try {
            batch.removeIf(call -> !call.claim());
            if (!batch.isEmpty()) {
                long deadline = batch.stream()
                        .mapToLong(Call::deadline)
                        .reduce(Deadlines::later)
                        .orElseThrow();
                List<Q> requests = batch.stream().map(Call::request).toList();
                Map<Q, R> results = command.run(requests, Duration.ofNanos(deadline - time.nanoTime()));
                batch.forEach(call -> call.response().complete(Optional.ofNullable(results.get(call.request()))));
            }
        } catch (Throwable e) {
            BackendException failure = e instanceof BackendException classified ? classified : backend.translate(e);
            if (batch.size() > 1 && failure.kind() != Kind.UNCLEAR) {
                // The batch has changed nothing, and the cause may concern only one of its names.
                batch.forEach(call -> call.response().complete(Optional.empty()));
            } else {
                batch.forEach(call -> call.response().completeExceptionally(failure));
            }
        }
    }
}
