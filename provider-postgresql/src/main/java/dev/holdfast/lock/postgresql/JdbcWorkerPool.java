package dev.holdfast.lock.postgresql;

import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import dev.holdfast.lock.spi.support.Mutex;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Runs requests on a bounded number of background threads, each with one connection. Callers only wait for a result, so
 * deadlines and interrupts work although JDBC calls block, and a suspended caller delays nobody. Requests that queue up
 * for the same command share one round trip and one commit, and urgent ones go first. This class is thread-safe.
 *
 * <p>{@code Batcher} does not fit here: it sends a further batch when one is slow, so it cannot keep a connection limit.
 */
final class JdbcWorkerPool {
    /** Each request takes an advisory lock, and the server reserves 64 locks per transaction by default. */
    private static final int MAX_BATCH = 50;

    /** How long a request waits for the previous batch with its key, whose connection may be silent. */
    private static final long MAX_KEY_WAIT = Duration.ofMillis(500).toNanos();

    /** Database work that returns one result per input, in the same order. */
    interface Command<I, O> {
        /** Runs the work. After a lock timeout, it runs again and should then skip the inputs that are blocked. */
        List<O> run(PostgresSession session, List<I> inputs, boolean skipBlocked) throws SQLException;
    }

    /** Database work that is never batched. */
    interface Work<O> {
        O run(PostgresSession session) throws SQLException;
    }

    /** One input for a command, and its eventual result. */
    static final class Request<I, O> {
        final CompletableFuture<O> result = new CompletableFuture<>();
        private final Command<I, O> command;
        private final I input;
        private final long deadline;
        /** Whether the request goes ahead of those that are not urgent. */
        private volatile boolean urgent;
        /** Requests that met a lock timeout share a batch only with each other, and run alone after the second. */
        private volatile int lockTimeouts;
        /** Keeps the request queued while a batch with the same key is in flight. */
        private volatile @Nullable String key;

        private Request(Command<I, O> command, I input, boolean urgent, long deadline) {
            this.urgent = urgent;
            this.command = command;
            this.input = input;
            this.deadline = deadline;
        }
    }

    private final ConnectionSource source;
    private final PostgresSettings settings;
    private final TimeSource time;
    private final Set<PostgresSession> active = ConcurrentHashMap.newKeySet();

    // Guards the fields below.
    private final Mutex mutex = new Mutex();
    private final Set<Request<?, ?>> urgentQueue = new LinkedHashSet<>();
    private final Set<Request<?, ?>> normalQueue = new LinkedHashSet<>();
    private final Set<String> keysInFlight = new HashSet<>();
    private int workers;
    private boolean closed;

    /** Until this time only one worker runs, because each commit occupies a server process while a standby is away. */
    private volatile long backOffUntil;

    JdbcWorkerPool(ConnectionSource source, PostgresSettings settings, TimeSource time) {
        this.source = source;
        this.settings = settings;
        this.time = time;
        backOffUntil = time.nanoTime();
    }

    String server() {
        return source.server();
    }

    /** Runs the work and waits for its result. */
    <O> O call(Work<O> work, long deadline) throws BackendException, InterruptedException {
        Command<Work<O>, O> command = (session, inputs, skipBlocked) -> List.of(work.run(session));
        return await(submitAll(command, List.of(work), false, deadline).get(0));
    }

    /** Queues requests without blocking, and together, so that they use no more connections than their batches need. */
    <I, O> List<Request<I, O>> submitAll(Command<I, O> command, List<I> inputs, boolean urgent, long deadline) {
        List<Request<I, O>> requests = inputs.stream()
                .map(input -> new Request<>(command, input, urgent, deadline))
                .toList();
        enqueue(requests);
        return requests;
    }

    /**
     * Queues a request whose transaction would wait on the server for any other with the same key. One batch per key
     * is in flight, and later requests share the next one. The caller must {@link #await} the request.
     */
    <I, O> Request<I, O> submitSerially(Command<I, O> command, I input, String key, long deadline) {
        Request<I, O> request = new Request<>(command, input, false, deadline);
        request.key = key;
        if (!mutex.get(() -> !closed && hasWorkerFor(key) && normalQueue.add(request))) {
            enqueue(List.of(request));
        }
        return request;
    }

    private boolean hasWorkerFor(String key) {
        return keysInFlight.contains(key) || normalQueue.stream().anyMatch(queued -> key.equals(queued.key));
    }

    /** Sends the request on another connection if it is still queued after the limit, or after half of its time. */
    private void limitKeyWait(Request<?, ?> request, String key) throws InterruptedException {
        long now = time.nanoTime();
        if (!time.await(request.result, now + Math.min(MAX_KEY_WAIT, (request.deadline - now) / 2))
                && mutex.get(() -> normalQueue.contains(request))) {
            request.key = null;
            mutex.run(() -> keysInFlight.remove(key));
            startWorkers(1);
        }
    }

    /** Waits for a result until the request's deadline. A request that has not been sent by then never is. */
    <O> O await(Request<?, O> request) throws BackendException, InterruptedException {
        try {
            String key = request.key;
            if (key != null) {
                limitKeyWait(request, key);
            }
            if (!time.await(request.result, request.deadline)) {
                active.forEach(PostgresSession::abortIfOverdue);
                throw withdraw(request)
                        ? timedOutUnsent(request)
                        : PostgresErrors.noResponse(source.server(), request.lockTimeouts > 0);
            }
            return request.result.join();
        } catch (InterruptedException e) {
            if (withdraw(request)) {
                request.result.cancel(false);
            }
            throw e;
        } catch (CompletionException e) {
            if (e.getCause() instanceof BackendException failure) {
                throw failure;
            }
            throw e;
        }
    }

    private BackendException timedOutUnsent(Request<?, ?> request) {
        BackendException failure = PostgresErrors.notSent(source.server(), reasonForDelay(request));
        request.result.completeExceptionally(failure);
        return failure;
    }

    private String reasonForDelay(Request<?, ?> request) {
        if (request.lockTimeouts > 0) {
            return PostgresErrors.BLOCKED;
        }
        if (source.isExhausted()) {
            return "the pool supplied no connection in time; enlarge it, or give the locks their own";
        }
        return Deadlines.hasPassed(time, backOffUntil)
                ? "no connection was ready in time"
                : "earlier commits are waiting for a synchronous standby; check the standby";
    }

    private boolean withdraw(Request<?, ?> request) {
        return mutex.get(() -> queueOf(request).remove(request));
    }

    private Set<Request<?, ?>> queueOf(Request<?, ?> request) {
        return request.urgent ? urgentQueue : normalQueue;
    }

    private void enqueue(List<? extends Request<?, ?>> requests) {
        boolean accepted = mutex.get(() -> {
            if (!closed) {
                requests.forEach(request -> queueOf(request).add(request));
            }
            return !closed;
        });
        if (!accepted) {
            fail(requests, PostgresErrors.notSent(source.server(), "the client is closed"));
            return;
        }
        startWorkers(requests.size());
    }

    private void startWorkers(int requests) {
        for (int served = 0; served < requests && addWorker(); served += MAX_BATCH) {
            try {
                time.execute(this::work);
            } catch (RuntimeException | Error noThread) {
                stopWorker(noThread);
            }
        }
    }

    private int maxWorkers() {
        return Deadlines.hasPassed(time, backOffUntil) ? settings.connections() : 1;
    }

    // The three methods that count workers allocate nothing before the count is right, because the heap may be full.

    private boolean addWorker() {
        mutex.lock();
        try {
            boolean allowed = workers < maxWorkers();
            workers += allowed ? 1 : 0;
            return allowed;
        } finally {
            mutex.unlock();
        }
    }

    /** Returns whether this worker is needed, and otherwise ends the worker. */
    private boolean hasWork() {
        mutex.lock();
        try {
            boolean idle = (urgentQueue.isEmpty() && !hasReadyRequest()) || workers > maxWorkers();
            workers -= idle ? 1 : 0;
            return !idle;
        } finally {
            mutex.unlock();
        }
    }

    private boolean hasReadyRequest() {
        return !normalQueue.isEmpty()
                && (keysInFlight.isEmpty() || normalQueue.stream().anyMatch(this::isReady));
    }

    private boolean isReady(Request<?, ?> request) {
        return !keysInFlight.contains(request.key);
    }

    /** Ends a worker that cannot continue, and fails the queued requests if no other worker can serve them. */
    private void stopWorker(Throwable cause) {
        List<Request<?, ?>> stranded;
        mutex.lock();
        try {
            stranded = --workers == 0 ? takeAll() : List.of();
        } finally {
            mutex.unlock();
        }
        fail(stranded, PostgresErrors.translate(source.server(), cause, false));
    }

    private void work() {
        try {
            while (hasWork()) {
                // The connection is idle before the callers continue, so their next requests need not open another one.
                runNextBatch().run();
            }
        } catch (SQLException | RuntimeException | Error e) {
            stopWorker(e);
        }
    }

    /** Returns the action that reports the outcome. Throws if no connection is available. */
    private Runnable runNextBatch() throws SQLException {
        Set<String> keys = new HashSet<>();
        // Requests stay queued while this worker connects, so that a worker with a connection can take them.
        PostgresSession session = PostgresSession.of(source, source.borrow(), time);
        try {
            active.add(session);
            return run(session, mutex.get(() -> takeBatch(keys)));
        } finally {
            active.remove(session);
            session.close();
            if (!keys.isEmpty()) {
                mutex.run(() -> keysInFlight.removeAll(keys));
            }
        }
    }

    private List<Request<?, ?>> takeAll() {
        List<Request<?, ?>> all = new ArrayList<>(urgentQueue);
        all.addAll(normalQueue);
        urgentQueue.clear();
        normalQueue.clear();
        return all;
    }

    /** Removes the next batch from its queue, and adds its keys to {@code keys}. */
    @SuppressWarnings("unchecked") // Requests with the same command have the same type arguments.
    private <I, O> List<Request<I, O>> takeBatch(Set<String> keys) {
        Set<Request<?, ?>> queue = urgentQueue.isEmpty() ? normalQueue : urgentQueue;
        List<Request<I, O>> batch = new ArrayList<>();
        for (Request<?, ?> next : queue) {
            if (isReady(next) && (batch.isEmpty() || mayShareBatch(batch.get(0), next))) {
                batch.add((Request<I, O>) next);
            }
            if (batch.size() == MAX_BATCH) {
                break;
            }
        }
        batch.stream().map(request -> request.key).filter(Objects::nonNull).forEach(keys::add);
        keysInFlight.addAll(keys);
        batch.forEach(queue::remove);
        return batch;
    }

    private static boolean mayShareBatch(Request<?, ?> first, Request<?, ?> next) {
        return next.command == first.command && next.lockTimeouts == first.lockTimeouts && first.lockTimeouts < 2;
    }

    /** Runs a batch, and returns the action that reports its outcome. */
    private <I, O> Runnable run(PostgresSession session, List<Request<I, O>> batch) {
        if (batch.isEmpty()) {
            return () -> {};
        }
        try {
            // A caller's short wait is no reason to give up a healthy connection.
            long timeout = time.nanoTime() + settings.operationTimeout();
            session.abortAt(
                    batch.stream().mapToLong(request -> request.deadline).reduce(timeout, Deadlines::later));
            List<I> inputs = batch.stream().map(request -> request.input).toList();
            Request<I, O> first = batch.get(0);
            Iterator<O> results =
                    first.command.run(session, inputs, first.lockTimeouts > 0).iterator();
            return () -> batch.forEach(request -> request.result.complete(results.next()));
        } catch (SQLException | RuntimeException | Error e) {
            if (!(e instanceof SQLException)) {
                // The driver may have stopped between a request and its response.
                session.abort();
            } else if (PostgresErrors.isLockConflict(e)) {
                return () -> batch.forEach(this::retry);
            } else if (PostgresErrors.isUnreplicated(e)) {
                backOffUntil = time.nanoTime() + 2 * settings.operationTimeout();
            }
            return () -> fail(batch, PostgresErrors.translate(source.server(), e, true));
        }
    }

    private void retry(Request<?, ?> request) {
        int timeouts = request.lockTimeouts + 1;
        request.lockTimeouts = timeouts;
        // The next transaction skips blocked inputs, so it waits for no other.
        request.key = null;
        // A request that was blocked although it ran alone must not keep the workers from all other requests.
        if (timeouts > 2) {
            request.urgent = false;
        }
        if (Deadlines.hasPassed(time, request.deadline)) {
            var unused = timedOutUnsent(request);
        } else {
            enqueue(List.of(request));
        }
    }

    private static void fail(List<? extends Request<?, ?>> requests, BackendException failure) {
        requests.forEach(request -> request.result.completeExceptionally(failure));
    }

    /** Fails the queued requests, cancels those in flight and closes the connection source. */
    void close() {
        mutex.run(() -> closed = true);
        fail(mutex.get(this::takeAll), PostgresErrors.notSent(source.server(), "the client is closed"));
        source.close();
        for (PostgresSession session : active) {
            // The executor and the timers have already stopped if the client was closed while it connected.
            Thread closer = new Thread(session::cancel, "holdfast-postgresql-close");
            closer.setDaemon(true);
            closer.start();
        }
    }
}
