package dev.holdfast.lock.mysql.internal.lease;

import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockBackend.Observed;
import java.sql.SQLException;
import java.sql.Statement;

/** The connections of one client to the schema with the lease table. Implementations are thread-safe. */
public interface Database {
    /**
     * Statements that each commit by themselves. A request is repeated after a deadlock or a write conflict.
     *
     * @param <T> the type of the result
     */
    interface Request<T> {
        /** Executes the statements. */
        T run(Statement statement) throws SQLException;
    }

    /** Probes the server for the first time, and refuses an unsuitable one. Blocks as {@link #run} does. */
    void connect(long deadline) throws BackendException, InterruptedException;

    /**
     * Runs a request on the calling thread. The request does not start after the deadline, but can end after it.
     *
     * @param operation names the request in messages
     */
    <T> T run(String operation, long deadline, Request<T> request) throws BackendException, InterruptedException;

    /** Returns whether a request that failed with this cause may succeed at once on a new connection. */
    boolean needsNewConnection(Throwable cause);

    /** Returns the likely cause of a timeout, without blocking. */
    String explainTimeout();

    /** Returns the guarantees of the latest probe, without blocking. */
    Observed observed();

    /** Closes the connections. */
    void close();
}
