package dev.holdfast.lock.jdbc;

import dev.holdfast.lock.spi.support.PooledConnections;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.List;
import javax.sql.DataSource;
import org.springframework.jdbc.support.JdbcUtils;
import org.springframework.util.ClassUtils;

/** A new transaction on a borrowed connection. Closing it rolls back any work that has not been committed. */
record BorrowedTransaction(Connection connection, boolean wasAutoCommit) implements AutoCloseable {
    private static final System.Logger LOG = System.getLogger(BorrowedTransaction.class.getPackageName());
    private static final List<String> DRIVER_TYPES = List.of(
            "com.mysql.cj.jdbc.JdbcConnection", "org.mariadb.jdbc.Connection", "org.postgresql.core.BaseConnection");

    static BorrowedTransaction begin(DataSource source, FenceRows rows) {
        Connection connection = null;
        try {
            connection = AutoCommit.borrow(source);
            // A lazy proxy fetches its connection only now, and would ignore the commit below.
            var unused = connection.getMetaData();
            boolean autoCommit = connection.getAutoCommit();
            if (autoCommit) {
                connection.setAutoCommit(false);
            } else {
                // An earlier borrower's snapshot can predate the claim. A rollback could undo the pool's setup.
                connection.commit();
            }
            return new BorrowedTransaction(connection, autoCommit);
        } catch (SQLException e) {
            JdbcUtils.closeConnection(connection);
            throw FenceTable.translate("Beginning a transaction under " + rows, e);
        }
    }

    /**
     * Undoes the transaction, or else aborts its connection, which makes the server undo it.
     *
     * <p>A JTA pool refuses {@code rollback()}, because only the transaction manager may end the transaction. The manager
     * would commit the rejected writes if the application caught the exception, so a statement undoes them. That fails
     * too in an XA transaction of MySQL, or while a streamed result is open. A pool such as Agroal would then commit when
     * it resets the connection.
     */
    static void rollBack(Connection transaction) throws SQLException {
        try {
            transaction.rollback();
        } catch (SQLException | RuntimeException refused) {
            try (Statement statement = transaction.createStatement()) {
                statement.execute("ROLLBACK");
            } catch (SQLException | RuntimeException next) {
                refused.addSuppressed(next);
                // A closed wrapper's connection may have another borrower by now.
                if (transaction.isClosed()) {
                    throw refused;
                }
                LOG.log(System.Logger.Level.DEBUG, "Rolling back failed; aborting the connection", refused);
                // c3p0 and Agroal never take back a connection whose wrapper was aborted.
                driverConnection(transaction).abort(Runnable::run);
                PooledConnections.discardIfClosed(transaction);
            }
        }
    }

    /** Asks for a driver's type first, because a wrapper such as P6Spy's returns itself for the JDBC interface. */
    private static Connection driverConnection(Connection pooled) throws SQLException {
        for (String name : DRIVER_TYPES) {
            Class<?> type = ClassUtils.isPresent(name, null) ? ClassUtils.resolveClassName(name, null) : null;
            if (type != null && pooled.isWrapperFor(type)) {
                return (Connection) pooled.unwrap(type);
            }
        }
        return pooled.unwrap(Connection.class);
    }

    /** Only logs a failure, because an exception after the commit would make the caller repeat the work. */
    @Override
    public void close() {
        try (connection) {
            // The rollback comes first, because a change of mode commits.
            rollBack(connection);
            connection.setAutoCommit(wasAutoCommit);
        } catch (SQLException | RuntimeException e) {
            LOG.log(System.Logger.Level.WARNING, "Could not reset the connection of a fenced transaction", e);
        }
    }
}
