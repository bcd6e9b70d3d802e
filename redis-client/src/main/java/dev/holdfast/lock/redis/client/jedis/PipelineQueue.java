package dev.holdfast.lock.redis.client.jedis;

import dev.holdfast.lock.redis.client.Alarm;
import dev.holdfast.lock.redis.client.RedisErrors;
import dev.holdfast.lock.redis.client.SerialTask;
import dev.holdfast.lock.redis.client.VirtualThreads;
import dev.holdfast.lock.redis.client.jedis.PipelinedRequest.State;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import dev.holdfast.lock.spi.support.Mutex;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import redis.clients.jedis.exceptions.JedisDataException;
import redis.clients.jedis.exceptions.JedisException;
import redis.clients.jedis.exceptions.JedisNoScriptException;

/**
 * The queued and in-flight requests of a pipelined connection. The submitting thread writes to the socket, but only as
 * many bytes as fit into the send buffer, so that no write blocks. Under load, requests collect in the output buffer
 * and share one write. {@linkplain VirtualThreads Virtual threads} only queue their requests. The shared
 * {@code Batcher} is unsuitable, because a release must not overtake the acquire that it undoes.
 *
 * <p>This class is thread-safe, and runs callbacks outside its mutex.
 */
final class PipelineQueue {
    /** While this many writes await responses, new requests stay in the output buffer until one of them completes. */
    private static final int MAX_FLUSHES = 4;

    /** The longest time that a request stays in the output buffer, which matters on links with a long round trip. */
    private static final long MAX_FLUSH_DELAY = Duration.ofMillis(5).toNanos();

    /** The largest factor by which {@link #doubleTimeout} lengthens the response timeout. */
    private static final int MAX_TIMEOUT_FACTOR = 16;

    /** Why a connection has ended. */
    enum End {
        /** It broke, was closed by the server, or led to the wrong server. */
        FAILED,
        /** It was silent for a large part of the response timeout. */
        SILENT,
        /** Its callers gave up too early for that to say anything about the connection, or the queue was closed. */
        ABANDONED
    }

    private final String server;
    private final int window;
    private final long responseTimeout;
    private final TimeSource time;
    private final Mutex mutex = new Mutex();
    private final SerialTask backgroundWriter;
    private final Alarm flushAlarm;
    private final Alarm timeoutAlarm;

    // Guarded by the mutex.
    private final UnsentRequests queued = new UnsentRequests();
    private final InFlightRequests inFlight = new InFlightRequests();
    private volatile @Nullable JedisConnection connection;
    private CompletableFuture<Void> demand = new CompletableFuture<>();

    /** Whether the connection takes no new requests, and ends after the last response. */
    private boolean draining;

    private long silenceToleratedUntil;
    private int timeoutFactor = 1;
    private End end = End.FAILED;
    private boolean closed;

    /** The linkage error that ended the connection, if any. */
    private volatile @Nullable LinkageError conflict;

    PipelineQueue(String server, int window, long responseTimeout, TimeSource time) {
        this.server = server;
        this.window = window;
        this.responseTimeout = responseTimeout;
        this.time = time;
        silenceToleratedUntil = time.nanoTime();
        backgroundWriter = new SerialTask(time, () -> mutex.run(this::write));
        flushAlarm = new Alarm(time, () -> mutex.run(() -> write(true)));
        timeoutAlarm = new Alarm(time, () -> mutex.run(this::checkTimeout));
    }

    /** Adds requests at the head or the tail, keeping their order. They fail at once if the queue is closed. */
    void add(List<PipelinedRequest> requests, boolean atHead) {
        boolean accepted;
        boolean deferred;
        mutex.lock();
        try {
            accepted = !closed;
            deferred = connection != null && VirtualThreads.isCurrent();
            if (accepted) {
                queued.add(requests, atHead);
            }
            if (!deferred) {
                write();
            }
        } finally {
            mutex.unlock();
        }
        if (!accepted) {
            fail(requests, RedisErrors.closed(server));
        } else if (deferred) {
            backgroundWriter.request();
        }
    }

    void cancel(PipelinedRequest request) {
        if (request.state != State.RESPONDED) {
            mutex.run(() -> {
                inFlight.cancel(request);
                if (request.state == State.QUEUED && queued.remove(request)) {
                    request.state = State.DROPPED;
                }
            });
        }
    }

    boolean hasQueued() {
        return mutex.get(() -> !queued.isEmpty());
    }

    /** Returns whether a request is in flight whose caller has stopped waiting. */
    boolean hasAbandoned() {
        return inFlight.anyCancelled();
    }

    boolean isAttached() {
        return connection != null;
    }

    boolean isResponsive(long maxWaitNanos) {
        return mutex.get(() -> {
            PipelinedRequest oldest = inFlight.oldest();
            return connection != null && (oldest == null || time.nanoTime() - oldest.sentAt < maxWaitNanos);
        });
    }

    /** Returns a future that is complete while a request waits for a connection, or once the queue is closed. */
    CompletableFuture<Void> demand() {
        return mutex.get(() -> {
            if (demand.isDone() && queued.isEmpty() && !closed) {
                demand = new CompletableFuture<>();
            }
            return demand;
        });
    }

    /** Starts writing to a new connection, or aborts it if the queue is closed. The previous one must be detached. */
    void attach(JedisConnection opened) {
        mutex.run(() -> {
            connection = opened;
            draining = false;
            conflict = null;
            end = End.FAILED;
            if (closed) {
                abort(End.ABANDONED);
            }
            write();
        });
    }

    /** Stops using the connection and returns true if it is intact and no request is left. */
    boolean releaseIfIdle() {
        return mutex.get(() -> {
            if (!queued.isEmpty()) {
                write();
            }
            boolean idle = connection != null && inFlight.oldest() == null;
            if (idle) {
                connection = null;
            }
            return idle;
        });
    }

    /** Drops the connection and fails its in-flight requests, whose outcome is unknown. */
    void detach(@Nullable JedisException cause) {
        boolean timeout = abortConnection() == End.SILENT;
        List<PipelinedRequest> lost = mutex.get(inFlight::removeAll);
        LinkageError error = conflict;
        for (PipelinedRequest request : lost) {
            request.complete(
                    State.UNKNOWN,
                    null,
                    error != null
                            ? RedisErrors.versionConflict(error)
                            : RedisErrors.noReply(server, request.toString(), timeout, cause));
        }
    }

    /** Makes {@link #detach} report a version conflict instead of a connection failure. */
    void recordConflict(LinkageError error) {
        conflict = error;
    }

    String server() {
        return server;
    }

    /** Removes the request that a response belongs to; returns null if there is none. */
    @Nullable
    PipelinedRequest takeOldest() {
        mutex.lock();
        try {
            PipelinedRequest request = inFlight.removeOldest();
            // A connection that delivers responses is not silent, and replacing it would only add to the server's load.
            silenceToleratedUntil = Deadlines.later(silenceToleratedUntil, time.nanoTime() + responseTimeout);
            if (request != null && timeoutFactor > 1 && isPromptScript(request)) {
                timeoutFactor = 1;
            }
            write();
            return request;
        } finally {
            mutex.unlock();
        }
    }

    /** Handles an error response, and returns false if it belongs to no request. Resends an uncached script. */
    boolean rejectOldest(JedisDataException error) {
        PipelinedRequest request;
        mutex.lock();
        try {
            request = inFlight.removeOldest();
            if (request == null) {
                return false;
            }
            if (error instanceof JedisNoScriptException && !request.withSource && !request.cancelled && !closed) {
                request.withSource = true;
                queued.add(List.of(request), true);
                write();
                return true;
            }
            // The requests behind this one get the same error, which unlike a disconnect tells that they had no effect.
            draining |= RedisErrors.isConnectionSpecific(error);
            write();
        } finally {
            mutex.unlock();
        }
        String message = String.valueOf(error.getMessage());
        fail(List.of(request), RedisErrors.errorReply(server, request.toString(), message, error));
        return true;
    }

    /** Fails the requests that have not been sent. */
    void failQueued(BackendException failure) {
        fail(mutex.get(queued::removeAll), failure);
    }

    /** Aborts the connection if it has not ended yet, and returns why it has ended. */
    End abortConnection() {
        return mutex.get(() -> {
            abort(End.FAILED);
            return end;
        });
    }

    /** Aborts the connection if responses are outstanding and no caller waits for any of them. */
    void abortIfAbandoned() {
        if (VirtualThreads.isCurrent()) {
            time.execute(this::abortIfAbandoned);
            return;
        }
        mutex.run(() -> {
            PipelinedRequest oldest = inFlight.oldest();
            if (oldest != null && inFlight.allCancelled()) {
                abort(time.nanoTime() - oldest.sentAt >= responseTimeout / 2 ? End.SILENT : End.ABANDONED);
            }
        });
    }

    void close() {
        mutex.run(() -> {
            closed = true;
            flushAlarm.close();
            timeoutAlarm.close();
            demand.complete(null);
            write(true);
            abort(End.ABANDONED);
        });
        failQueued(RedisErrors.closed(server));
    }

    private void write() {
        write(false);
    }

    private void write(boolean flushNow) {
        if (draining && inFlight.oldest() == null) {
            abort(End.FAILED);
        }
        JedisConnection target = connection;
        if (target == null) {
            if (!queued.isEmpty()) {
                demand.complete(null);
            }
            return;
        }
        try {
            encodeQueued(target, flushNow);
        } catch (JedisException e) {
            // The reader thread fails too, and replaces the connection.
            abort(End.FAILED);
        } catch (LinkageError e) {
            recordConflict(e);
            abort(End.FAILED);
        } catch (RuntimeException | Error e) {
            // After half a request, or an unrecorded one, responses would match the wrong requests.
            abort(End.FAILED);
            throw e;
        }
        if (inFlight.needsFlush()) {
            flushAlarm.setIn(MAX_FLUSH_DELAY);
        }
        setTimeoutAlarm();
    }

    private void encodeQueued(JedisConnection target, boolean flushNow) {
        boolean urgent = flushNow;
        while (!queued.isEmpty() && inFlight.bytes() < window && !draining && !closed) {
            PipelinedRequest request = queued.removeNext();
            request.sentAt = time.nanoTime();
            request.state = State.SENT;
            urgent |= request.hasPriority();
            try {
                target.jedis().sendCommand(request.encode(target));
            } finally {
                inFlight.add(request);
            }
        }
        if (inFlight.needsFlush() && (urgent || inFlight.flushes() < MAX_FLUSHES)) {
            target.flush();
            inFlight.flushed();
        }
    }

    /** Suspends the response timeout until the deadline of a request that has more time, such as a repeated renewal. */
    void tolerateSilenceUntil(long deadline) {
        mutex.run(() -> silenceToleratedUntil = Deadlines.later(silenceToleratedUntil, deadline));
    }

    /** Doubles the response timeout until a script gets a response within a quarter of the original timeout. */
    void doubleTimeout() {
        mutex.run(() -> timeoutFactor = Math.min(2 * timeoutFactor, MAX_TIMEOUT_FACTOR));
    }

    /** Ignores INFO, which can be prompt while writes are slow. */
    private boolean isPromptScript(PipelinedRequest answered) {
        return answered.isScript() && time.nanoTime() - answered.sentAt < responseTimeout / 4;
    }

    private long timeoutAt(PipelinedRequest request) {
        return Deadlines.later(request.sentAt + timeoutFactor * responseTimeout, silenceToleratedUntil);
    }

    private void setTimeoutAlarm() {
        PipelinedRequest oldest = inFlight.oldest();
        if (oldest != null && connection != null) {
            timeoutAlarm.setAt(timeoutAt(oldest));
        }
    }

    private void checkTimeout() {
        PipelinedRequest oldest = inFlight.oldest();
        if (oldest != null && Deadlines.hasPassed(time, timeoutAt(oldest))) {
            abort(End.SILENT);
        }
        setTimeoutAlarm();
    }

    private void abort(End reason) {
        JedisConnection broken = connection;
        connection = null;
        if (broken != null) {
            end = reason;
            broken.abort();
        }
    }

    private static void fail(List<PipelinedRequest> requests, BackendException failure) {
        requests.forEach(request -> request.complete(State.NO_EFFECT, null, failure));
    }
}
