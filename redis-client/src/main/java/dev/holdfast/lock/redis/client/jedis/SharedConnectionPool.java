package dev.holdfast.lock.redis.client.jedis;

import dev.holdfast.lock.redis.client.RedisErrors;
import dev.holdfast.lock.redis.client.RedisScript;
import dev.holdfast.lock.redis.client.VirtualThreads;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import java.time.Duration;
import java.util.Collections;
import java.util.HashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import org.apache.commons.pool2.impl.GenericObjectPool;
import org.apache.commons.pool2.impl.GenericObjectPoolConfig;
import org.jspecify.annotations.Nullable;
import redis.clients.jedis.Connection;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.RedisClient;
import redis.clients.jedis.exceptions.JedisConnectionException;
import redis.clients.jedis.exceptions.JedisDataException;

/**
 * Borrows connections from a pool of an application's Jedis client, which stays open. A pool connects and validates
 * with the client's own timeouts, so all calls that may do either run in the background. A loan stays recorded until the
 * pool gets it back, so that a background task that is lost does not shrink the pool for good.
 */
public final class SharedConnectionPool implements ConnectionSource {
    /** The server's default name in messages. */
    public static final String SERVER = "the application's Redis client";

    /** The initial send buffer of an unconfigured socket on Linux. */
    private static final int DEFAULT_SEND_BUFFER = 16 * 1024;

    /** The size that is assumed for a pool without a limit. */
    private static final int UNLIMITED_POOL_SIZE = 64;

    private final Supplier<? extends GenericObjectPool<?>> pool;
    private final Runnable onClose;
    private final String server;
    private final TimeSource time;
    /** The connections that are out of the pool. The thread that removes a loan is the one that ends it. */
    private final Map<Connection, Loan<?>> loans = new ConcurrentHashMap<>();
    /** Has an entry for each connection that has been borrowed before, and has therefore been reported as new. */
    private final Map<Connection, Set<RedisScript>> sentScripts = Collections.synchronizedMap(new WeakHashMap<>());

    private volatile Runnable changeListener = () -> {};
    private volatile int poolSize = GenericObjectPoolConfig.DEFAULT_MAX_TOTAL;
    private volatile boolean closed;

    /** Uses the client's pool, with the default name. */
    public SharedConnectionPool(RedisClient client, TimeSource time) {
        this(client, time, SERVER);
    }

    /**
     * Uses the client's pool.
     *
     * @param server the server's name in messages
     */
    public SharedConnectionPool(RedisClient client, TimeSource time, String server) {
        this(constant(client.getPool()), () -> {}, time, server);
    }

    /**
     * Uses whichever pool leads to the server at the time.
     *
     * @param pool returns a pool of {@link Connection} or of {@link Jedis} objects; may block
     * @param onClose runs at the end of {@link #close}
     */
    SharedConnectionPool(
            Supplier<? extends GenericObjectPool<?>> pool, Runnable onClose, TimeSource time, String server) {
        this.pool = pool;
        this.onClose = onClose;
        this.time = time;
        this.server = server;
    }

    private static Supplier<GenericObjectPool<?>> constant(GenericObjectPool<?> pool) {
        return () -> pool;
    }

    private enum LoanState {
        IN_USE,
        REUSABLE,
        BROKEN
    }

    /** A borrowed object and its pool. */
    private static final class Loan<T> {
        private final GenericObjectPool<T> pool;
        private final T object;
        private final AtomicReference<LoanState> state = new AtomicReference<>(LoanState.IN_USE);

        /** Borrows an object. The loan is allocated first, so that a full heap cannot strand the object. */
        Loan(GenericObjectPool<T> pool, long timeoutNanos) throws Exception {
            this.pool = pool;
            object = pool.borrowObject(Duration.ofNanos(Math.max(1, timeoutNanos)));
        }

        Connection connection() {
            return object instanceof Jedis jedis ? jedis.getConnection() : (Connection) object;
        }

        /** Can block, because the pool may validate the object or open a replacement. */
        void end() {
            if (state.get() != LoanState.BROKEN) {
                pool.returnObject(object);
                return;
            }
            try {
                pool.invalidateObject(object);
            } catch (Exception e) {
                // The connection is closed and has left the pool regardless.
            }
        }
    }

    @Override
    public JedisConnection borrow(long deadline) throws BackendException, InterruptedException {
        return lend(deadline, true);
    }

    /** Waits like any other borrower, but at most one caller has a connection of this pool. */
    @Override
    public JedisConnection borrowWithPriority(long deadline) throws BackendException, InterruptedException {
        return lend(deadline, true);
    }

    @Override
    public JedisConnection dedicate(long deadline) throws BackendException, InterruptedException {
        return lend(deadline, false);
    }

    private JedisConnection lend(long deadline, boolean borrowed) throws BackendException, InterruptedException {
        if (closed) {
            throw RedisErrors.closed(server);
        }
        if (Deadlines.hasPassed(time, deadline)) {
            throw RedisErrors.deadlinePassed(server);
        }
        endLoansInBackground();
        Loan<?> loan = takeInBackground(deadline);
        try {
            int size = loan.pool.getMaxTotal();
            poolSize = size < 0 ? UNLIMITED_POOL_SIZE : size;
            if (closed) {
                throw RedisErrors.closed(server);
            }
            Connection connection = loan.connection();
            return new JedisConnection(connection, null, 0, borrowed, borrowed ? report(connection) : new HashSet<>());
        } catch (BackendException | RuntimeException | Error e) {
            giveBack(loan);
            throw e;
        }
    }

    /** Reports a connection if it is new, and returns the scripts that have been sent over it. */
    private Set<RedisScript> report(Connection connection) {
        Set<RedisScript> scripts = sentScripts.get(connection);
        // Jedis reopens the socket of a disconnected connection at the next command.
        if (scripts == null || !connection.isConnected()) {
            changeListener.run();
            scripts = new HashSet<>();
            sentScripts.put(connection, scripts);
        }
        return scripts;
    }

    /** Uses another thread even if a connection is idle, because the application may take that one first. */
    private Loan<?> takeInBackground(long deadline) throws BackendException, InterruptedException {
        // A caller that gives up completes this with null. The side that loses the race deals with the connection.
        CompletableFuture<@Nullable Loan<?>> borrowed = new CompletableFuture<>();
        time.execute(() -> take(borrowed, deadline));
        boolean done;
        try {
            done = time.await(borrowed, deadline);
        } catch (InterruptedException | RuntimeException | Error e) {
            if (!borrowed.complete(null) && !borrowed.isCompletedExceptionally()) {
                giveBack(Objects.requireNonNull(borrowed.join()));
            }
            throw e;
        }
        if (!done && borrowed.complete(null)) {
            throw RedisErrors.notSent(server, "no connection was available in time", null);
        }
        try {
            return Objects.requireNonNull(borrowed.join());
        } catch (CompletionException e) {
            throw borrowFailure(e.getCause());
        }
    }

    private void take(CompletableFuture<@Nullable Loan<?>> borrowed, long deadline) {
        Loan<?> loan = null;
        boolean delivered = false;
        try {
            loan = new Loan<>(pool.get(), deadline - time.nanoTime());
            loans.put(loan.connection(), loan);
            delivered = borrowed.complete(loan);
        } catch (Exception | Error e) {
            borrowed.completeExceptionally(e);
        } finally {
            if (loan != null && !delivered) {
                loans.remove(loan.connection(), loan);
                loan.end();
            }
        }
    }

    private BackendException borrowFailure(@Nullable Throwable e) {
        if (e instanceof LinkageError conflict) {
            return RedisErrors.versionConflict(conflict);
        }
        if (e instanceof JedisDataException rejected) {
            return RedisErrors.errorReply(server, "the login", String.valueOf(rejected.getMessage()), rejected);
        }
        changeListener.run();
        return RedisErrors.notSent(server, "cannot borrow a connection from the pool", e);
    }

    @Override
    public void giveBack(JedisConnection connection) {
        Loan<?> loan = loans.get(connection.jedis());
        if (loan == null) {
            return;
        }
        boolean restored = false;
        try {
            connection.restoreTimeout();
            restored = true;
        } catch (JedisConnectionException closedSocket) {
            // The connection is invalidated below.
        } finally {
            if (restored) {
                giveBack(loan);
            } else {
                retire(connection);
            }
        }
    }

    private void giveBack(Loan<?> loan) {
        if (!loan.state.compareAndSet(LoanState.IN_USE, LoanState.REUSABLE) || loan.pool.getTestOnReturn()) {
            endLoansInBackground();
        } else {
            end(loan);
        }
    }

    @Override
    public void discard(JedisConnection connection, boolean othersSuspect) {
        Loan<?> loan = loans.get(connection.jedis());
        if (loan != null && abort(loan) && othersSuspect) {
            // The idle connections may be dead too, or lead to a server that no longer has the address.
            loan.pool.clear();
        }
        endLoansInBackground();
        changeListener.run();
    }

    @Override
    public void retire(JedisConnection connection) {
        Loan<?> loan = loans.get(connection.jedis());
        if (loan != null && abort(loan)) {
            endLoansInBackground();
        }
    }

    /** Closes a connection that is in use, and returns whether it was. */
    private boolean abort(Loan<?> loan) {
        if (!loan.state.compareAndSet(LoanState.IN_USE, LoanState.BROKEN)) {
            return false;
        }
        JedisInternals.forceDisconnect(loan.connection());
        return true;
    }

    private void endLoansInBackground() {
        for (Loan<?> loan : loans.values()) {
            if (loan.state.get() != LoanState.IN_USE) {
                time.execute(() -> end(loan));
            }
        }
    }

    private void end(Loan<?> loan) {
        if (loans.remove(loan.connection(), loan)) {
            loan.end();
        }
    }

    @Override
    public int window() {
        return DEFAULT_SEND_BUFFER;
    }

    /**
     * Leaves most of the pool to the application. In a pool of two, a call with a connection of its own could starve
     * the pipeline. So could a virtual thread, which may be suspended inside the pool.
     */
    @Override
    public int exclusiveLimit() {
        return poolSize < 3 || VirtualThreads.isCurrent() ? 0 : 1;
    }

    /** Leaves half of the pool while a replica is silent. */
    @Override
    public int blockingLimit() {
        return poolSize / 4;
    }

    @Override
    public void onConnectionChange(Runnable listener) {
        changeListener = listener;
    }

    @Override
    public String server() {
        return server;
    }

    /** Closes the connections in use, so that their calls fail. */
    @Override
    public void close() {
        closed = true;
        for (Loan<?> loan : loans.values()) {
            abort(loan);
        }
        endLoansInBackground();
        onClose.run();
    }
}
