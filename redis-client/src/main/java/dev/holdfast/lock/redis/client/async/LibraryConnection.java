package dev.holdfast.lock.redis.client.async;

/** A connection of a client library. Its methods do not wait for the server. */
public interface LibraryConnection {
    /** Returns whether the library has moved on to another address for this server. */
    default boolean isObsolete() {
        return false;
    }

    /** Closes the connection. Idempotent. */
    void close();
}
