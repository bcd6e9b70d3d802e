package dev.holdfast.lock.bench;

/** Reads the version and the operation counter of a backend's servers. */
interface ServerStats {
    /** Returns the server's version and setup, and says what {@link #operations} counts. */
    String description() throws Exception;

    /** Returns the number of operations that the servers have executed so far. */
    long operations() throws Exception;

    default void close() throws Exception {}
}
