package dev.holdfast.lock.postgresql;

import dev.holdfast.lock.Waiting;
import dev.holdfast.lock.spi.ReleaseSignals;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import dev.holdfast.lock.spi.support.Mutex;
import java.sql.SQLException;
import java.time.Duration;
import java.util.HashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.postgresql.PGConnection;
import org.postgresql.PGNotification;

/**
 * Tracks this client's entries in the locks' queues, and receives their notifications on one connection that exists
 * only while there are waiters. Waiters poll in any case, so they never depend on a notification. Thread-safe.
 */
final class PostgresWaiters {
    /** Shorter than a waiter's turn on the server, so that a waiter whose notification is lost keeps its place. */
    private static final Duration POLL_WHILE_LISTENING = Duration.ofMillis(400);

    private static final Duration POLL = Duration.ofMillis(100);
    private static final int READ_MILLIS = 100;
    private static final long LINGER = Duration.ofSeconds(1).toNanos();
    private static final long PING_INTERVAL = Duration.ofSeconds(5).toNanos();
    private static final long CLOSE_WAIT = Duration.ofMillis(200).toNanos();

    /** The subscription to one lock. Its entry is replaced when readers follow a writer, or a writer follows readers. */
    private final class Subscription implements ReleaseSignals.Subscription {
        private final String name;
        private final AtomicReference<QueueEntry> current;

        Subscription(String name, Runnable mayBeFree) {
            this.name = name;
            current = new AtomicReference<>(register(false, mayBeFree));
        }

        QueueEntry entry(boolean shared) {
            QueueEntry old = Objects.requireNonNull(current.get());
            if (old.shared != shared) {
                QueueEntry next = register(shared, old.mayBeFree);
                leave(name, current.compareAndSet(old, next) ? old : next);
                if (byName.get(name) != this) {
                    close();
                }
            }
            return Objects.requireNonNull(current.get());
        }

        @Override
        public void close() {
            byName.remove(name, this);
            leave(name, Objects.requireNonNull(current.get()));
        }
    }

    private final String channel = "holdfast_" + UUID.randomUUID().toString().replace("-", "");
    private final AtomicLong numbers = new AtomicLong();
    private final Map<String, Subscription> byName = new ConcurrentHashMap<>();
    private final Map<String, QueueEntry> byId = new ConcurrentHashMap<>();
    /** Guards {@code leaving}, which callers share with the threads that send renewals. */
    private final Mutex mutex = new Mutex();

    private final Set<CompletableFuture<?>> leaving = new HashSet<>();
    private final AtomicBoolean running = new AtomicBoolean();
    private final ConnectionSource source;
    private final PostgresLockTable table;
    private final PostgresMonitor monitor;
    private final long operationTimeout;
    private final TimeSource time;
    private volatile @Nullable PostgresSession listener;
    private volatile long pausedUntil;
    private volatile boolean closed;

    PostgresWaiters(
            ConnectionSource source,
            PostgresLockTable table,
            PostgresMonitor monitor,
            long operationTimeout,
            TimeSource time) {
        this.source = source;
        this.table = table;
        this.monitor = monitor;
        this.operationTimeout = operationTimeout;
        this.time = time;
        pausedUntil = time.nanoTime();
    }

    /** Creates an entry, which the next acquire request adds to the lock's queue. */
    ReleaseSignals.Subscription subscribe(String name, Runnable mayBeFree) {
        Subscription subscription = new Subscription(name, mayBeFree);
        byName.put(name, subscription);
        return subscription;
    }

    /** Returns the entry for a waiting attempt, or null if this client has not subscribed to the lock. */
    @Nullable
    QueueEntry find(String name, boolean shared) {
        Subscription subscription = byName.get(name);
        return subscription == null ? null : subscription.entry(shared);
    }

    private QueueEntry register(boolean shared, Runnable mayBeFree) {
        QueueEntry entry = new QueueEntry(channel + ":" + numbers.incrementAndGet(), shared, mayBeFree);
        byId.put(entry.id, entry);
        return entry;
    }

    /** Leaves the queue in the background. If that fails, the server drops the entry as that of a dead client. */
    @SuppressWarnings("CollectionUndefinedEquality") // futures are compared by identity
    private void leave(String name, QueueEntry entry) {
        CompletableFuture<?> requests = entry.joined();
        if (byId.remove(entry.id) != null && requests != null) {
            // Only the function of shared locks notifies the readers behind a writer.
            boolean shared = monitor.snapshot().observed().effective().sharedLocks();
            LockFunction.Operation leave =
                    new LockFunction.Operation(shared, "leave", name, "", Duration.ZERO, entry.id);
            CompletableFuture<?> left = requests.handle((result, failure) -> leave)
                    .thenCompose(operation -> table.submit(operation, time.nanoTime() + operationTimeout));
            mutex.run(() -> leaving.add(left));
            var unused = left.whenComplete((result, failure) -> mutex.run(() -> leaving.remove(left)));
        }
    }

    /** Starts listening in the background if that is needed, and returns how long a waiter may go without polling. */
    Duration watch() {
        if (!byId.isEmpty()
                && monitor.snapshot().observed().effective().waiting() == Waiting.NOTIFIED
                && Deadlines.hasPassed(time, pausedUntil)
                && running.compareAndSet(false, true)) {
            try {
                time.execute(this::listen);
            } catch (RuntimeException | Error noThread) {
                // The waiters poll, and each poll tries again.
                running.set(false);
            }
        }
        return listener == null ? POLL : POLL_WHILE_LISTENING;
    }

    private void listen() {
        try (PostgresSession session = PostgresSession.of(source, source.borrowSpare(), time)) {
            try {
                receive(session);
                session.execute("UNLISTEN " + channel);
            } catch (SQLException | RuntimeException | Error e) {
                session.abort();
                throw e;
            }
        } catch (SQLException | RuntimeException | Error e) {
            pausedUntil = time.nanoTime() + LINGER;
            PostgresErrors.LOG.log(System.Logger.Level.DEBUG, "Listening for releases failed; waiters poll", e);
        } finally {
            listener = null;
            running.set(false);
            wakeAll();
        }
    }

    private void receive(PostgresSession session) throws SQLException {
        PGConnection connection = session.connection().unwrap(PGConnection.class);
        long pingAt = time.nanoTime();
        long neededAt = pingAt;
        for (long now = pingAt; !closed && now - neededAt < LINGER; now = time.nanoTime()) {
            if (now - pingAt >= 0) {
                // Repeating LISTEN changes nothing, but detects a connection that was dropped silently.
                session.abortAt(now + operationTimeout);
                session.execute("LISTEN " + channel);
                pingAt = now + PING_INTERVAL;
                session.abortAt(pingAt + LINGER + operationTimeout);
            }
            if (listener == null) {
                listener = session;
                wakeAll();
            }
            for (PGNotification notification : connection.getNotifications(READ_MILLIS)) {
                QueueEntry entry = byId.get(notification.getParameter());
                if (entry != null) {
                    entry.mayBeFree.run();
                }
            }
            if (source.isExhausted()) {
                // Lock requests need this connection more than notifications do.
                pausedUntil = now + PING_INTERVAL;
                break;
            }
            neededAt = byId.isEmpty() ? neededAt : now;
        }
        session.abortAt(time.nanoTime() + operationTimeout);
    }

    private void wakeAll() {
        byId.values().forEach(entry -> entry.mayBeFree.run());
    }

    /** Stops listening, and waits briefly for the entries to leave their queues. */
    void close() {
        closed = true;
        byName.values().forEach(Subscription::close);
        Set<CompletableFuture<?>> departures = mutex.get(() -> Set.copyOf(leaving));
        try {
            time.await(
                    CompletableFuture.allOf(departures.toArray(CompletableFuture<?>[]::new)),
                    time.nanoTime() + CLOSE_WAIT);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        PostgresSession session = listener;
        if (session != null) {
            // The listener ends by itself and keeps its connection usable, unless the server is silent.
            time.schedule(() -> time.execute(session::abort), time.nanoTime() + CLOSE_WAIT);
        }
    }
}
