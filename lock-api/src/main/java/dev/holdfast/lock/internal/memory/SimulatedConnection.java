package dev.holdfast.lock.internal.memory;

import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.BackendException.Kind;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import dev.holdfast.lock.spi.support.Mutex;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;

/**
 * Carries one client's requests to a {@link MemoryServer}, and applies the network faults that a test has set through
 * {@link MemoryServer.Link}. This class is thread-safe.
 */
final class SimulatedConnection {
    private static final int UNLIMITED = -1;

    private final MemoryServer server;
    private final Mutex mutex = new Mutex();
    /** Requests that were sent but have not reached the server. Guarded by the mutex. */
    private final List<Runnable> pending = new ArrayList<>();

    private final AtomicBoolean dropNextResponse = new AtomicBoolean();
    private final AtomicInteger requestsSeen = new AtomicInteger();

    /** How many of the requests that {@link #requestsSeen} counts may pass, or {@link #UNLIMITED}. */
    private volatile int requestLimit = UNLIMITED;

    private volatile boolean delayNextRequest;
    private volatile boolean stalled;
    private volatile boolean disconnected;
    private volatile Duration latency = Duration.ZERO;

    /** The time between two requests at the server, in nanoseconds, or zero without a limit. */
    private volatile long serviceTime;

    private final AtomicLong idleAt = new AtomicLong();

    SimulatedConnection(MemoryServer server) {
        this.server = server;
    }

    MemoryServer server() {
        return server;
    }

    void stall() {
        stalled = true;
    }

    void disconnect() {
        disconnected = true;
    }

    void setLatency(Duration oneWay) {
        latency = oneWay;
    }

    void limitRequests(int perSecond, long from) {
        idleAt.set(from);
        serviceTime = Duration.ofSeconds(1).toNanos() / perSecond;
    }

    void dropNextResponse() {
        dropNextResponse.set(true);
    }

    void delayNextRequest() {
        delayNextRequest = true;
    }

    void holdRequestsAfter(int count) {
        requestsSeen.set(0);
        requestLimit = count;
    }

    int requestsSeen() {
        return requestsSeen.get();
    }

    void stopHoldingRequests() {
        requestLimit = UNLIMITED;
    }

    void clearFaults() {
        stopHoldingRequests();
        stalled = false;
        disconnected = false;
        dropNextResponse.set(false);
        delayNextRequest = false;
        latency = Duration.ZERO;
        serviceTime = 0;
    }

    /** Delivers the pending requests, unless the connection is stalled or the server is paused. */
    void deliverPending() {
        List<Runnable> requests;
        mutex.lock();
        try {
            if (isStalled()) {
                return;
            }
            requests = List.copyOf(pending);
            pending.clear();
            server.backlogged().remove(this);
        } finally {
            mutex.unlock();
        }
        requests.forEach(Runnable::run);
    }

    boolean isUp() {
        return !stalled && !disconnected;
    }

    boolean dropsNotifications() {
        return isStalled() || isBroken();
    }

    /** Sends a request and waits for its response until the deadline of the client's clock. */
    <T> T call(String operation, String name, TimeSource clock, long deadline, Supplier<T> body)
            throws BackendException, InterruptedException {
        if (isBroken()) {
            throw new BackendException(
                    Kind.UNAVAILABLE, server.isDown() ? "the memory server is down" : "the link is cut", null);
        }
        Supplier<T> request = () -> server.execute(operation, name, body);
        long transit = latency.toNanos() + queueTime(clock);
        long arrival = clock.nanoTime() + transit;
        if (!awaitTransit(clock, transit, deadline)) {
            // The request is still in flight, and arrives after its caller has given up.
            clock.schedule(
                    () -> executeIfUp(request, new CompletableFuture<>()),
                    Deadlines.later(arrival, clock.nanoTime() + latency.toNanos()));
            throw timeout();
        }
        requireUnbroken();
        if (requestLimit != UNLIMITED) {
            requestsSeen.incrementAndGet();
        }
        if (mustWithhold()) {
            return callWhenDelivered(request, clock, deadline);
        }
        boolean dropResponse = dropNextResponse.getAndSet(false);
        T response = request.get();
        requireUnbroken();
        if (dropResponse || stalled || !awaitTransit(clock, latency.toNanos(), deadline)) {
            clock.await(new CompletableFuture<>(), deadline);
            throw timeout();
        }
        return response;
    }

    /** Queues a request at the limited rate, and returns how many nanoseconds it waits. */
    private long queueTime(TimeSource clock) {
        long each = serviceTime;
        long now = clock.nanoTime();
        return each == 0 ? 0 : idleAt.updateAndGet(idle -> Deadlines.later(idle, now) + each) - now;
    }

    /** Waits for one message to cross the network, and returns false if the deadline comes first. */
    private static boolean awaitTransit(TimeSource clock, long nanos, long deadline) throws InterruptedException {
        if (nanos == 0) {
            return true;
        }
        long arrival = clock.nanoTime() + nanos;
        clock.await(new CompletableFuture<>(), Deadlines.earlier(arrival, deadline));
        return Deadlines.hasPassed(clock, arrival);
    }

    private <T> T callWhenDelivered(Supplier<T> request, TimeSource clock, long deadline)
            throws BackendException, InterruptedException {
        CompletableFuture<T> response = new CompletableFuture<>();
        boolean withheld;
        mutex.lock();
        try {
            // Register before reading the pause flag, so that a concurrent resume() cannot miss this request.
            server.backlogged().add(this);
            withheld = mustWithhold();
            if (withheld) {
                delayNextRequest = false;
                pending.add(() -> executeIfUp(request, response));
            } else if (pending.isEmpty()) {
                server.backlogged().remove(this);
            }
        } finally {
            mutex.unlock();
        }
        if (!withheld) {
            return request.get();
        }
        if (!clock.await(response, deadline) || !awaitTransit(clock, latency.toNanos(), deadline)) {
            throw timeout();
        }
        return response.join();
    }

    private <T> void executeIfUp(Supplier<T> request, CompletableFuture<T> response) {
        if (!server.isDown()) {
            response.complete(request.get());
        }
    }

    private boolean mustWithhold() {
        int limit = requestLimit;
        return isStalled() || delayNextRequest || (limit != UNLIMITED && requestsSeen.get() > limit);
    }

    private boolean isStalled() {
        return stalled || server.isPaused();
    }

    private boolean isBroken() {
        return disconnected || server.isDown();
    }

    private void requireUnbroken() throws BackendException {
        if (isBroken()) {
            throw new BackendException(Kind.UNCLEAR, "the connection was lost", null);
        }
    }

    private static BackendException timeout() {
        return new BackendException(Kind.UNCLEAR, "the memory server did not respond in time", null);
    }
}
