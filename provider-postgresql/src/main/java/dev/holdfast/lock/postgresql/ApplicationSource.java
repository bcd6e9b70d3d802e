package dev.holdfast.lock.postgresql;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.PooledConnections;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import javax.sql.DataSource;
import org.postgresql.core.BaseConnection;
import org.postgresql.core.TransactionState;

/** Borrows connections from the application's data source, and returns each one in the state in which it came. */
final class ApplicationSource implements ConnectionSource {
    private static final long EXHAUSTED_AFTER = Duration.ofMillis(100).toNanos();

    private final DataSource source;
    private final TimeSource time;
    /** The borrowed connections whose auto-commit mode must be turned off again. */
    private final Set<Connection> manualCommit = ConcurrentHashMap.newKeySet();

    private final AtomicInteger waiting = new AtomicInteger();
    private volatile long lastProgress;

    private ApplicationSource(DataSource source, TimeSource time) {
        this.source = source;
        this.time = time;
    }

    /** Rejects connection options and finishes the reader. */
    static ApplicationSource read(DataSource source, LockOptions.Reader in, TimeSource time) {
        in.requireNoServer();
        in.finish();
        return new ApplicationSource(source, time);
    }

    @Override
    public String server() {
        return "the application's data source";
    }

    @Override
    public Connection borrow() throws SQLException {
        Connection connection;
        if (waiting.getAndIncrement() == 0) {
            lastProgress = time.nanoTime();
        }
        try {
            connection = source.getConnection();
        } finally {
            lastProgress = time.nanoTime();
            waiting.decrementAndGet();
        }
        try {
            prepare(connection);
            return connection;
        } catch (Error e) {
            // The driver may have stopped between a request and its response.
            giveBack(connection, true);
            throw e;
        } catch (SQLException | RuntimeException e) {
            ConnectionSource.closeQuietly(connection);
            throw e;
        }
    }

    private void prepare(Connection connection) throws SQLException {
        if (!connection.isWrapperFor(BaseConnection.class)) {
            throw PostgresErrors.unsuitable("its connections do not come from the PostgreSQL JDBC driver");
        }
        // Some pools leave a transaction open after setting up a connection. Committing that one loses nothing.
        if (connection.unwrap(BaseConnection.class).getTransactionState() != TransactionState.IDLE
                && hasWritten(connection)) {
            throw PostgresErrors.unsuitable(
                    "it supplied a connection with uncommitted changes; use a data source that does not share connections");
        }
        if (!connection.getAutoCommit()) {
            connection.setAutoCommit(true);
            manualCommit.add(connection);
        }
    }

    private static boolean hasWritten(Connection connection) throws SQLException {
        try (Statement statement = connection.createStatement();
                ResultSet row = statement.executeQuery("SELECT txid_current_if_assigned() IS NOT NULL")) {
            return row.next() && row.getBoolean(1);
        }
    }

    @Override
    public boolean ownsConnections() {
        return false;
    }

    @Override
    public void giveBack(Connection connection, boolean broken) {
        try {
            if (broken) {
                discard(connection);
            }
            // On a broken connection this call fails, which makes a pool evict the connection.
            connection.setAutoCommit(!manualCommit.remove(connection));
        } catch (SQLException e) {
            discard(connection);
        } finally {
            ConnectionSource.closeQuietly(connection);
        }
    }

    private static void discard(Connection connection) {
        ConnectionSource.abort(connection);
        PooledConnections.discardIfClosed(connection);
    }

    @Override
    public boolean isExhausted() {
        return waiting.get() > 0 && time.nanoTime() - lastProgress > EXHAUSTED_AFTER;
    }

    @Override
    public void close() {}
}
