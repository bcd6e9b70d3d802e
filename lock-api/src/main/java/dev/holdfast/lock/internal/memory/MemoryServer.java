package dev.holdfast.lock.internal.memory;

import dev.holdfast.lock.internal.SystemTime;
import dev.holdfast.lock.spi.TimeSource;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.function.Supplier;

/**
 * A simulated lock server with controls for injecting faults in tests. Each client connects through its own
 * {@link Link}. This class injects server faults, and a link injects network faults for one client. Both are
 * thread-safe.
 */
public final class MemoryServer {
    private static final ConcurrentMap<String, MemoryServer> SHARED = new ConcurrentHashMap<>();

    private final TimeSource time;
    private final boolean durable;
    private final ConcurrentMap<String, MemoryLockTable> tables = new ConcurrentHashMap<>();
    private final Set<SimulatedConnection> backlogged = ConcurrentHashMap.newKeySet();

    private volatile boolean down;
    private volatile boolean paused;
    private volatile Hook hook = Hook.NONE;

    private MemoryServer(TimeSource time, boolean durable) {
        this.time = time;
        this.durable = durable;
    }

    /** Creates a server that uses the system's monotonic clock and loses its data when killed. */
    public static MemoryServer create() {
        return create(new SystemTime());
    }

    /** Creates a server that uses the given clock and loses its data when killed. */
    public static MemoryServer create(TimeSource time) {
        return new MemoryServer(time, false);
    }

    /** Creates a server that keeps its data when killed, like one that syncs to disk. It is the TCK's reference. */
    public static MemoryServer durable(TimeSource time) {
        return new MemoryServer(time, true);
    }

    /** Returns the server that all clients in this process share under this name. It uses the system clock. */
    static MemoryServer named(String name) {
        return SHARED.computeIfAbsent(name, n -> create());
    }

    /** Creates a network link for one client. */
    public Link link() {
        return new Link();
    }

    /** Kills the server. Requests fail, wait queues are lost, and a server that is not durable loses all data. */
    public void kill() {
        down = true;
        tables.values().forEach(table -> table.crash(!durable));
    }

    /** Restarts the server after {@link #kill()}. */
    public void start() {
        down = false;
        notifyAllSubscribers();
    }

    /** Deletes all data including the token counters, as if the server had restarted with an empty disk. */
    public void wipe() {
        tables.values().forEach(table -> table.crash(true));
        notifyAllSubscribers();
    }

    /** Stops responding. Requests are executed after {@link #resume()}, even if their callers have given up. */
    public void pause() {
        paused = true;
    }

    /** Resumes the server after {@link #pause()}. */
    public void resume() {
        paused = false;
        backlogged.forEach(SimulatedConnection::deliverPending);
        notifyAllSubscribers();
    }

    /** Takes a lock from its holder, as an administrator would, and returns whether the lock was held. */
    public boolean revoke(String namespace, String name) {
        return table(namespace).revoke(name, holder -> true);
    }

    /** Sets the token counter of a namespace, so that the next token is {@code token + 1}. */
    public void setLastToken(String namespace, long token) {
        table(namespace).setLastToken(token);
    }

    /** Returns whether any owner holds the lock. */
    public boolean isHeld(String namespace, String name) {
        return table(namespace).isHeld(name);
    }

    /** Returns the number of stored entries: held locks, wait queues and subscribed lock names. */
    public int size() {
        return tables.values().stream().mapToInt(MemoryLockTable::size).sum();
    }

    /**
     * Sets a hook that runs before and after each request is executed. The hook runs on the thread that delivers the
     * request, outside any lock, so it may block.
     */
    public void setHook(Hook hook) {
        this.hook = hook;
    }

    boolean isDurable() {
        return durable;
    }

    boolean isDown() {
        return down;
    }

    boolean isPaused() {
        return paused;
    }

    /** Returns the mutable set of connections that have undelivered requests. */
    Set<SimulatedConnection> backlogged() {
        return backlogged;
    }

    MemoryLockTable table(String namespace) {
        return tables.computeIfAbsent(namespace, n -> new MemoryLockTable(time));
    }

    <T> T execute(String operation, String name, Supplier<T> request) {
        hook.at(Step.BEFORE, operation, name);
        T response = request.get();
        hook.at(Step.AFTER, operation, name);
        return response;
    }

    private void notifyAllSubscribers() {
        tables.values().forEach(MemoryLockTable::notifyAllSubscribers);
    }

    /** Observes or delays requests on the server. */
    @FunctionalInterface
    public interface Hook {
        /** A hook that does nothing. */
        Hook NONE = (step, operation, name) -> {};

        /**
         * Called at each step of a request.
         *
         * @param operation acquire, renew, check, release, handOver, subscribe, inspect, revoke or raiseTokens
         * @param name the lock name; empty for raiseTokens
         */
        void at(Step step, String operation, String name);
    }

    /** The points at which a {@link Hook} is called. */
    public enum Step {
        /** The request has arrived and has not been executed. */
        BEFORE,
        /** The request has been executed and its response has not been sent. */
        AFTER
    }

    /** The network between one client and the server, with controls for injecting faults. */
    public final class Link {
        private final SimulatedConnection connection = new SimulatedConnection(MemoryServer.this);

        private Link() {}

        /**
         * Stalls the link. Requests are delivered after {@link #mend()}, even if their callers have given up.
         */
        public void hold() {
            connection.stall();
        }

        /** Disconnects the link. Requests fail immediately until {@link #mend()}. */
        public void cut() {
            connection.disconnect();
        }

        /** Clears all faults, delivers pending requests, and notifies waiters that they may have missed a release. */
        public void mend() {
            connection.clearFaults();
            connection.deliverPending();
            notifyAllSubscribers();
        }

        /** Adds this much latency to each request and to each response. */
        public void delay(Duration each) {
            connection.setLatency(each);
        }

        /** Delivers requests in order and at most at this rate, beginning after the pause. */
        public void limitRequests(int perSecond, Duration pause) {
            connection.limitRequests(perSecond, time.nanoTime() + pause.toNanos());
        }

        /** Drops the response to the next request. The server still executes the request. */
        public void dropNextReply() {
            connection.dropNextResponse();
        }

        /** Withholds the next request until {@link #deliver()}, so that it can arrive after its caller gave up. */
        public void delayNextRequest() {
            connection.delayNextRequest();
        }

        /** Delivers pending requests and {@code count} more, and withholds later ones until {@link #deliver()}. */
        public void holdRequestsAfter(int count) {
            connection.holdRequestsAfter(count);
            connection.deliverPending();
        }

        /** Returns the number of requests since the last call of {@link #holdRequestsAfter}. */
        public int requestsSeen() {
            return connection.requestsSeen();
        }

        /** Delivers the pending requests, and ends {@link #holdRequestsAfter}. */
        public void deliver() {
            connection.stopHoldingRequests();
            connection.deliverPending();
        }

        SimulatedConnection connection() {
            return connection;
        }
    }
}
