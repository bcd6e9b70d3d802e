package dev.holdfast.lock.redis.client.jedis;

import dev.holdfast.lock.redis.client.RedisErrors;
import dev.holdfast.lock.redis.client.ServerInfo;
import dev.holdfast.lock.redis.client.jedis.ResponseReader.Received;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Backoff;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import redis.clients.jedis.exceptions.JedisException;

/**
 * A connection that many threads send requests on without waiting for responses, and that reconnects by itself.
 *
 * <p>Requests reach the server in the order in which they are submitted, except for those with priority.
 * One thread connects, reads the responses and
 * runs the callbacks, so the numbers of threads and connections do not depend on the number of callers. A connection
 * that fails or exceeds the response timeout is replaced, and its requests end with an unknown outcome. Each such
 * timeout doubles the next one, because the server may only be slow.
 *
 * <p>This class is thread-safe. Only {@link #awaitTermination} blocks.
 */
public final class PipelinedConnection {
    private static final Backoff RECONNECT = new Backoff(Duration.ofMillis(10), Duration.ofSeconds(1));

    private static final long PAUSE_AFTER_ERROR = Duration.ofMillis(50).toNanos();

    /** An idle connection blocks in a read. {@link PipelineQueue} enforces the response timeout. */
    private static final long READ_TIMEOUT = Duration.ofHours(1).toNanos();

    /**
     * The time limits, in nanoseconds.
     *
     * @param firstConnect the limit of the first connection attempt, including the handshake
     * @param reconnect the limit of later attempts
     * @param response how long requests may wait without any response before the connection is replaced
     */
    public record Timeouts(long firstConnect, long reconnect, long response) {}

    /** Reads from a new connection before it carries requests. */
    @FunctionalInterface
    public interface Handshake {
        /** Runs INFO. */
        ServerInfo readInfo() throws BackendException;
    }

    /** Is told of each new connection, on the reader thread. */
    public interface Listener {
        /**
         * Prepares a new connection. No request is written to it before this method returns.
         *
         * @throws BackendException to reject the connection
         */
        void connected(Handshake handshake) throws BackendException;
    }

    private final ConnectionSource source;
    private final TimeSource time;
    private final Timeouts timeouts;
    private final Listener listener;
    private final PipelineQueue queue;
    private final ResponseReader responses;
    private final Thread reader;
    private final CompletableFuture<Void> firstAttempt = new CompletableFuture<>();
    private final CompletableFuture<Void> stopped = new CompletableFuture<>();
    private volatile @Nullable BackendException connectFailure;
    /** The failed connections since the last successful response. Only the reader thread uses it. */
    private int failures;
    /** The connection, until the queue and the source have both given it up. Only the reader thread uses it. */
    private @Nullable JedisConnection current;

    /** Creates a connection that is not started yet. */
    public PipelinedConnection(
            String threadName, ConnectionSource source, TimeSource time, Timeouts timeouts, Listener listener) {
        this.source = source;
        this.time = time;
        this.timeouts = timeouts;
        this.listener = listener;
        this.queue = new PipelineQueue(source.server(), source.window(), timeouts.response(), time);
        this.responses = new ResponseReader(queue, null);
        this.reader = new Thread(null, this::run, threadName, 0, false);
    }

    /** Starts the reader thread, and returns a future that completes when the first connection attempt has ended. */
    public CompletableFuture<Void> start() {
        reader.setDaemon(true);
        reader.start();
        return firstAttempt;
    }

    /** Sends requests in order. Without a connection, they wait for the next connection attempt and fail with it. */
    public void send(List<PipelinedRequest> requests) {
        queue.add(requests, false);
    }

    /** Sends one request, as {@link #send(List)} does. */
    public void send(PipelinedRequest request) {
        send(List.of(request));
    }

    /** Sends requests ahead of those that are still queued. */
    public void sendFirst(List<PipelinedRequest> requests) {
        queue.add(requests, true);
    }

    /** Drops a request that has not been sent, without running its callback, and prevents a resend. */
    public void cancel(PipelinedRequest request) {
        queue.cancel(request);
    }

    /** Returns whether there is a connection on which no request has been waiting for this many nanoseconds. */
    public boolean isResponsive(long maxWaitNanos) {
        return queue.isResponsive(maxWaitNanos);
    }

    /** Returns whether a connection is established. */
    public boolean isConnected() {
        return queue.isAttached();
    }

    /** Returns the failure of the last connection attempt, or null if the attempt succeeded or none has ended. */
    public @Nullable BackendException connectFailure() {
        return connectFailure;
    }

    /** Aborts the current connection, so that the reader thread opens a new one. */
    public void reconnect() {
        var unused = queue.abortConnection();
    }

    /** Fails all requests and closes the connection. Does not close the source. */
    public void stop() {
        stopped.complete(null);
        queue.close();
    }

    /** Waits, after {@link #stop()}, until the reader thread has ended or the deadline has passed. */
    public void awaitTermination(long deadline) {
        if (Thread.currentThread() == reader) {
            return;
        }
        try {
            reader.join(Math.max(1, TimeUnit.NANOSECONDS.toMillis(deadline - time.nanoTime())));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void run() {
        while (!stopped.isDone()) {
            try {
                serveOneConnection();
            } catch (RuntimeException | Error e) {
                // Only stop() ends this thread. The heap may be full, so this pause allocates nothing.
                LockSupport.parkNanos(PAUSE_AFTER_ERROR);
            }
        }
    }

    private void serveOneConnection() {
        if (current != null) {
            drop(current, null);
        }
        JedisConnection connection = connect();
        firstAttempt.complete(null);
        if (connection != null) {
            drop(connection, readUntilFailure(connection));
        }
        if (failures++ > 0 || connection == null) {
            pause();
        }
    }

    private void drop(JedisConnection connection, @Nullable JedisException cause) {
        if (queue.abortConnection() == PipelineQueue.End.SILENT) {
            queue.doubleTimeout();
        }
        queue.detach(cause);
        if (stopped.isDone()) {
            source.retire(connection);
        } else {
            source.discard(connection, true);
        }
        current = null;
    }

    /** Waits for the backoff delay, or only for the shortest delay if a request is waiting. */
    private void pause() {
        long now = time.nanoTime();
        try {
            time.await(stopped, now + RECONNECT.delayNanos(1));
            time.await(queue.demand(), now + RECONNECT.delayNanos(failures));
        } catch (InterruptedException e) {
            // Only stop() ends this thread.
        }
    }

    private @Nullable JedisConnection connect() {
        long deadline = time.nanoTime() + (firstAttempt.isDone() ? timeouts.reconnect() : timeouts.firstConnect());
        BackendException failure;
        try {
            JedisConnection connection = source.dedicate(deadline);
            current = connection;
            handshake(connection, deadline);
            connectFailure = null;
            queue.attach(connection);
            return connection;
        } catch (BackendException e) {
            failure = e;
        } catch (InterruptedException e) {
            failure = RedisErrors.notSent(source.server(), "connecting was interrupted", e);
        } catch (LinkageError e) {
            failure = RedisErrors.versionConflict(e);
        }
        connectFailure = failure;
        queue.failQueued(failure);

        return null;
    }

    private void handshake(JedisConnection connection, long deadline) throws BackendException {
        boolean accepted = false;
        try {
            connection.setDeadline(deadline, time.nanoTime());
            listener.connected(() -> ServerInfoReader.read(connection, source.server(), List.of()));
            connection.setReadTimeout(READ_TIMEOUT);
            accepted = true;
        } catch (JedisException e) {
            String reason =
                    JedisConnection.isTimeout(e) ? "no response to INFO in time" : "disconnected during the handshake";
            throw RedisErrors.notSent(source.server(), reason, e);
        } finally {
            if (!accepted) {
                source.discard(connection, false);
                current = null;
            }
        }
    }

    /** Dispatches responses until the connection fails, and returns the cause if there is one. */
    private @Nullable JedisException readUntilFailure(JedisConnection connection) {
        try {
            Received received;
            do {
                received = responses.read(connection);
                if (received == Received.RESPONSE) {
                    failures = 0;
                }
            } while (received != Received.UNEXPECTED && !stopped.isDone());
        } catch (JedisException e) {
            return e;
        } catch (LinkageError e) {
            queue.recordConflict(e);
        }
        return null;
    }
}
