package dev.holdfast.lock.redis.client.topology;

import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.spi.BackendException;
import java.net.InetSocketAddress;
import java.util.function.Consumer;

/** Finds the primaries of a deployment. Implementations are thread-safe. */
interface Discovery {
    /**
     * Reports the routes to the listener for the first time, and returns afterwards.
     *
     * @param listener also receives the result of every later query, in order; does not block
     * @throws LockConfigurationException if the servers are of another kind, or do not know the deployment
     */
    void open(Consumer<Routes> listener, long deadline) throws BackendException, InterruptedException;

    /**
     * Starts a query without blocking.
     *
     * @param afterFailure whether a request has failed, so that the previous result may have been wrong
     */
    void refresh(boolean afterFailure);

    /** Reports a change that is known without a query. Runs before each request. */
    default void beforeRequest() {}

    /** Asks the servers that decide on a failover, and returns whether most of them name this primary in time. */
    default boolean isConfirmed(InetSocketAddress primary, long deadline) throws InterruptedException {
        return false;
    }

    /** Returns whether {@link #isConfirmed} can succeed. Does not block. */
    default boolean hasVoters() {
        return false;
    }

    /** Asks whether a failover of this primary has begun. Returns false if no server says so in time. */
    default boolean isBeingReplaced(InetSocketAddress primary, long deadline) throws InterruptedException {
        return false;
    }

    /** Closes the connections. */
    default void close() {}
}
