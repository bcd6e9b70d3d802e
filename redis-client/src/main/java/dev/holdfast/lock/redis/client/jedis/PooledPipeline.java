package dev.holdfast.lock.redis.client.jedis;

import dev.holdfast.lock.redis.client.RedisConnector.Outcome;
import dev.holdfast.lock.redis.client.RedisConnector.Reply;
import dev.holdfast.lock.redis.client.RedisErrors;
import dev.holdfast.lock.redis.client.RedisScript;
import dev.holdfast.lock.redis.client.SerialTask;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import redis.clients.jedis.exceptions.JedisException;

/**
 * Runs the scripts of concurrent callers on one borrowed connection. A worker thread borrows the connection, reads the
 * responses, and gives the connection back as soon as no request is left. An idle pipeline therefore has neither a
 * thread nor a connection.
 *
 * <p>Callers never read from the socket, so a caller that times out or is interrupted leaves without affecting the
 * others; a reading caller would leave half a response or, on a virtual thread, close the socket. This class is thread-safe.
 */
final class PooledPipeline {
    private final ConnectionSource source;
    private final TimeSource time;
    private final long operationTimeout;
    private final Runnable onSilence;
    private final PipelineQueue queue;
    private final ResponseReader reader;
    private final SerialTask worker;
    /** The connection, until the queue and the source have both given it up. Only the worker uses this field. */
    private @Nullable JedisConnection borrowed;

    /**
     * Creates an idle pipeline.
     *
     * @param operationTimeout the limit for borrowing and for each response, in nanoseconds
     * @param onSilence runs when the connection has been silent for so long that other connections may be dead too
     */
    PooledPipeline(ConnectionSource source, TimeSource time, long operationTimeout, Runnable onSilence) {
        this.source = source;
        this.time = time;
        this.operationTimeout = operationTimeout;
        this.onSilence = onSilence;
        queue = new PipelineQueue(source.server(), source.window(), operationTimeout, time);
        reader = new ResponseReader(queue, null);
        worker = new SerialTask(time, this::work);
    }

    /**
     * Returns whether a request is in flight whose caller has stopped waiting. A request on another connection could
     * overtake it.
     */
    boolean hasAbandonedRequests() {
        return queue.hasAbandoned();
    }

    /** Runs a script once for each call, and returns the outcomes in call order by the deadline. */
    List<Outcome> run(RedisScript script, List<byte[][]> calls, long deadline) throws InterruptedException {
        if (Deadlines.hasPassed(time, deadline)) {
            return Collections.nCopies(calls.size(), new Outcome(null, RedisErrors.deadlinePassed(source.server())));
        }
        if (script.hasPriority() && deadline - time.nanoTime() > operationTimeout) {
            queue.tolerateSilenceUntil(deadline);
        }
        List<Call> all = new ArrayList<>(calls.size());
        List<PipelinedRequest> requests = new ArrayList<>(calls.size());
        for (byte[][] arguments : calls) {
            Call call = new Call(script, arguments);
            all.add(call);
            requests.add(call.request);
        }
        try {
            queue.add(requests, false);
            worker.request();
            // Responses arrive in order, so waiting for the last one first needs only one wake-up.
            for (int i = all.size() - 1; i >= 0; i--) {
                if (!time.await(all.get(i).outcome, deadline)) {
                    return timedOut(script, all);
                }
            }
        } catch (InterruptedException | RuntimeException | Error e) {
            all.forEach(Call::abandon);
            throw e;
        }
        return all.stream().map(call -> call.outcome.join()).toList();
    }

    private List<Outcome> timedOut(RedisScript script, List<Call> calls) {
        calls.forEach(Call::abandon);
        // The calls share these exceptions, because creating thousands would take too long.
        Outcome unknown = new Outcome(null, RedisErrors.noReply(source.server(), script.toString(), true, null));
        Outcome unsent =
                new Outcome(null, RedisErrors.notSent(source.server(), "no connection was available in time", null));
        List<Outcome> outcomes = new ArrayList<>(calls.size());
        for (Call call : calls) {
            outcomes.add(call.outcome.getNow(call.request.wasDropped() ? unsent : unknown));
        }
        queue.abortIfAbandoned();
        return outcomes;
    }

    /** Aborts the current connection, if there is one. Its requests end with an unknown outcome. */
    void reconnect() {
        var unused = queue.abortConnection();
    }

    /** Fails all requests, and makes the worker end. */
    void close() {
        queue.close();
    }

    private void work() {
        while (borrowed != null || queue.hasQueued()) {
            if (borrowed != null) {
                // An error, such as a full heap, interrupted the cleanup. The old requests must not get new responses.
                discard(borrowed, null);
                continue;
            }
            try {
                borrowed = source.borrowWithPriority(time.nanoTime() + operationTimeout);
                serve(borrowed);
            } catch (BackendException e) {
                queue.failQueued(e);
            } catch (LinkageError e) {
                queue.failQueued(RedisErrors.versionConflict(e));
            } catch (InterruptedException | RuntimeException | Error e) {
                queue.failQueued(RedisErrors.notSent(source.server(), "the pipelined connection failed: " + e, e));
            }
        }
    }

    /** Dispatches responses until no request is left or the connection fails, and returns it to the source. */
    private void serve(JedisConnection connection) {
        boolean reusable = false;
        JedisException cause = null;
        try {
            // The queue's timer enforces the response timeout. This limit applies if it is suspended or has stopped.
            connection.setReadTimeout(2 * operationTimeout);
            queue.attach(connection);
            do {
                reusable = queue.releaseIfIdle();
            } while (!reusable && queue.isAttached() && reader.read(connection) != ResponseReader.Received.UNEXPECTED);
        } catch (JedisException e) {
            cause = e;
        } catch (LinkageError e) {
            queue.recordConflict(e);
        } finally {
            if (reusable) {
                borrowed = null;
                source.giveBack(connection);
            } else {
                discard(connection, cause);
            }
        }
    }

    /** Tells the source before the callers, so that their retries do not get idle connections with the same fault. */
    private void discard(JedisConnection connection, @Nullable JedisException cause) {
        PipelineQueue.End end = PipelineQueue.End.FAILED;
        try {
            end = queue.abortConnection();
        } finally {
            // The pipeline of a batch never runs again, so the source must get its connection back in any case.
            source.discard(connection, end == PipelineQueue.End.FAILED || end == PipelineQueue.End.SILENT);
        }
        if (end == PipelineQueue.End.SILENT) {
            onSilence.run();
        }
        queue.detach(cause);
        borrowed = null;
    }

    /** One script call. */
    private final class Call {
        final PipelinedRequest request;
        final CompletableFuture<Outcome> outcome = new CompletableFuture<>();

        Call(RedisScript script, byte[][] arguments) {
            request = PipelinedRequest.script(script, () -> arguments, this::completed);
        }

        private void completed(@Nullable Object response, @Nullable BackendException failure) {
            Reply reply = failure == null ? new Reply(Objects.requireNonNull(response), request.sentAt) : null;
            outcome.complete(new Outcome(reply, failure));
        }

        /** Makes sure that the request is not sent from now on. */
        void abandon() {
            queue.cancel(request);
        }
    }
}
