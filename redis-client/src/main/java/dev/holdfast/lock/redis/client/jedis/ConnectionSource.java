package dev.holdfast.lock.redis.client.jedis;

import dev.holdfast.lock.spi.BackendException;

/** Supplies Jedis connections to one server. Implementations are thread-safe. */
public interface ConnectionSource {
    /**
     * Borrows a connection for one call.
     *
     * @throws BackendException UNAVAILABLE if none is available in time, REFUSED if the server rejects the login
     */
    JedisConnection borrow(long deadline) throws BackendException, InterruptedException;

    /** Like {@link #borrow}, but does not wait for a connection that a caller has, because renewals need it. */
    JedisConnection borrowWithPriority(long deadline) throws BackendException, InterruptedException;

    /** Returns a connection for exclusive, possibly long use. Unlike {@link #borrow}, never reports it as new. */
    JedisConnection dedicate(long deadline) throws BackendException, InterruptedException;

    /** Takes back a borrowed or dedicated connection on which all responses have been read. */
    void giveBack(JedisConnection connection);

    /**
     * Closes a connection that failed. It cannot be reused, because a late response would match the wrong request.
     * May be repeated after an error.
     *
     * @param othersSuspect whether to close the idle connections too, because they may have the same fault
     */
    void discard(JedisConnection connection, boolean othersSuspect);

    /** Closes a dedicated connection that is no longer needed and cannot be reused. */
    void retire(JedisConnection connection);

    /** Stops lending the connections that are open now. Does not block, and leaves an application's pool alone. */
    default void replaceConnections() {}

    /** Records that the server has not restarted since this instant of the time source. Does not block. */
    default void confirmUptimeSince(long nanos) {}

    /** Returns how many bytes can be in flight on a connection without a write blocking on a stalled server. */
    int window();

    /**
     * Returns how many concurrent calls may each borrow a connection. Further calls share one more connection.
     */
    int exclusiveLimit();

    /** Returns how many connections may be blocked in WAIT by callers, and as many again by renewals. */
    default int blockingLimit() {
        return exclusiveLimit();
    }

    /** Sets the listener that runs after a connection fails and before a new connection is first borrowed. */
    void onConnectionChange(Runnable listener);

    /** Returns the server's name for messages. */
    String server();

    /** Closes the connections that this source opened. */
    void close();
}
