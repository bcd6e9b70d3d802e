package dev.holdfast.lock.redis.client.jedis;

import dev.holdfast.lock.redis.client.Alarm;
import dev.holdfast.lock.redis.client.RedisEndpoint;
import dev.holdfast.lock.redis.client.RedisErrors;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * Pools the connections that Holdfast opens itself. Jedis' own pool is unsuitable, because its borrow timeout does not
 * cover connecting and logging in.
 */
public final class OwnConnectionPool implements ConnectionSource {
    /**
     * A connection that has been idle for longer is validated before use, which takes 1 ms. The time is shorter than a
     * server's restart, because a release on a closed connection cannot find out that its lock was lost.
     */
    private static final long VALIDATE_AFTER = Duration.ofMillis(50).toNanos();

    /** The same limit if the server has not restarted. Redis can close a connection that idles for a second. */
    private static final long ALWAYS_VALIDATE_AFTER = Duration.ofMillis(500).toNanos();

    /** All connections but one are closed when they have been idle for longer. */
    private static final long IDLE_TIMEOUT = Duration.ofSeconds(3).toNanos();

    /** A period in which the server did not restart. */
    private record Uptime(long from, long until) {}

    private final RedisEndpoint endpoint;
    private final TimeSource time;
    private final ConnectionFactory factory;
    private final Semaphore permits;
    private final ConcurrentLinkedDeque<JedisConnection> idle = new ConcurrentLinkedDeque<>();
    /** Rises when a connection is closed by the server or falls silent. Older connections are then dropped too. */
    private final AtomicInteger generation = new AtomicInteger();

    private final Alarm eviction;
    private volatile Runnable changeListener = () -> {};
    private volatile @Nullable Uptime uptime;
    private volatile boolean closed;

    /** Creates an empty pool that connects on demand. */
    public OwnConnectionPool(RedisEndpoint endpoint, TimeSource time) {
        this.endpoint = endpoint;
        this.time = time;
        factory = new ConnectionFactory(endpoint, time);
        permits = new Semaphore(endpoint.poolSize());
        eviction = new Alarm(time, this::evictIdle);
    }

    @Override
    public JedisConnection borrow(long deadline) throws BackendException, InterruptedException {
        return borrow(deadline, false);
    }

    /** Exceeds the pool's size if necessary. Only callers that wait for replicas or follow ASK can exhaust the pool. */
    @Override
    public JedisConnection borrowWithPriority(long deadline) throws BackendException, InterruptedException {
        return borrow(deadline, true);
    }

    private JedisConnection borrow(long deadline, boolean priority) throws BackendException, InterruptedException {
        long now = time.nanoTime();
        if (closed) {
            throw RedisErrors.closed(server());
        }
        if (deadline - now <= 0) {
            throw RedisErrors.deadlinePassed(server());
        }
        // The timed method throws on an interrupted thread even if a permit is free, so the untimed one goes first.
        boolean counted =
                permits.tryAcquire() || (!priority && permits.tryAcquire(deadline - now, TimeUnit.NANOSECONDS));
        if (!counted && !priority) {
            throw RedisErrors.notSent(
                    server(),
                    "all " + endpoint.poolSize() + " connections were in use until the deadline (option "
                            + RedisEndpoint.POOL_SIZE + ")",
                    null);
        }
        try {
            JedisConnection connection = reuseOrOpen(now, deadline);
            connection.setPermit(counted);
            return connection;
        } catch (BackendException | InterruptedException | RuntimeException | Error e) {
            if (counted) {
                permits.release();
            }
            throw e;
        }
    }

    private JedisConnection reuseOrOpen(long now, long deadline) throws BackendException, InterruptedException {
        for (JedisConnection connection; (connection = idle.pollFirst()) != null; ) {
            if (connection.generation() == generation.get()) {
                if (!needsValidation(connection.lastUsed(), now)
                        || !socket(connection).isStale()) {
                    return connection;
                }
                failed(true);
            }
            factory.destroy(socket(connection));
        }
        JedisConnection opened = open(deadline, true);
        try {
            changeListener.run();
        } catch (RuntimeException | Error e) {
            factory.destroy(socket(opened));
            throw e;
        }
        return opened;
    }

    /** A notified waiter skips the validation, during which its lock would stay unused. */
    private boolean needsValidation(long lastUsed, long now) {
        Uptime known = uptime;
        boolean noRestart = known != null && lastUsed - known.from() >= 0 && now - known.until() < VALIDATE_AFTER;
        return now - lastUsed >= (noRestart ? ALWAYS_VALIDATE_AFTER : VALIDATE_AFTER);
    }

    @Override
    public void confirmUptimeSince(long nanos) {
        uptime = new Uptime(nanos, time.nanoTime());
    }

    private JedisConnection open(long deadline, boolean borrowed) throws BackendException, InterruptedException {
        try {
            return factory.open(deadline, generation.get(), borrowed);
        } catch (BackendException e) {
            failed(false);
            throw e;
        }
    }

    @Override
    public JedisConnection dedicate(long deadline) throws BackendException, InterruptedException {
        return open(deadline, false);
    }

    @Override
    public void giveBack(JedisConnection connection) {
        if (!connection.isBorrowed()) {
            retire(connection);
            return;
        }
        boolean counted = connection.setPermit(false);
        try {
            connection.markUsed(time.nanoTime());
            idle.addFirst(connection);
        } finally {
            if (counted) {
                permits.release();
            }
        }
        if (closed) {
            close();
        } else if (idle.peekLast() != connection) {
            eviction.setAt(connection.lastUsed() + IDLE_TIMEOUT);
        }
    }

    @Override
    public void discard(JedisConnection connection, boolean othersSuspect) {
        try {
            factory.destroy(socket(connection));
            failed(othersSuspect);
        } finally {
            if (connection.setPermit(false)) {
                permits.release();
            }
        }
    }

    @Override
    public void retire(JedisConnection connection) {
        socket(connection).closeQuietly();
        factory.destroy(socket(connection));
    }

    @Override
    public void replaceConnections() {
        failed(true);
    }

    private static DeadlineSocket socket(JedisConnection connection) {
        return Objects.requireNonNull(connection.socket());
    }

    private void failed(boolean othersSuspect) {
        if (othersSuspect) {
            generation.incrementAndGet();
        }
        if (!closed) {
            changeListener.run();
        }
    }

    private void evictIdle() {
        long now = time.nanoTime();
        while (idle.size() > 1) {
            JedisConnection oldest = idle.pollLast();
            if (oldest == null) {
                break;
            }
            if (now - oldest.lastUsed() < IDLE_TIMEOUT) {
                idle.addLast(oldest);
                break;
            }
            retire(oldest);
        }
        if (idle.size() > 1) {
            eviction.setIn(IDLE_TIMEOUT);
        }
    }

    @Override
    public int window() {
        return ConnectionFactory.SEND_BUFFER * 3 / 4;
    }

    @Override
    public int exclusiveLimit() {
        return endpoint.poolSize() - 1;
    }

    @Override
    public void onConnectionChange(Runnable listener) {
        changeListener = listener;
    }

    @Override
    public String server() {
        return endpoint.server();
    }

    @Override
    public void close() {
        closed = true;
        eviction.close();
        for (JedisConnection connection; (connection = idle.pollFirst()) != null; ) {
            retire(connection);
        }
        factory.close();
    }
}
