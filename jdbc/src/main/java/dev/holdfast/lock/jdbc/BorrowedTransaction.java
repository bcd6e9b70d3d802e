package dev.holdfast.lock.jdbc;

import dev.holdfast.lock.Lease;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import javax.sql.DataSource;
import org.springframework.jdbc.support.JdbcUtils;

/** A new transaction on a borrowed connection. Closing it rolls back any work that has not been committed. */
record BorrowedTransaction(Connection connection, boolean wasAutoCommit) implements AutoCloseable {
    private static final System.Logger LOG = System.getLogger(BorrowedTransaction.class.getPackageName());

    static BorrowedTransaction begin(DataSource source, Lease lease) {
        Connection connection = null;
        try {
            connection = AutoCommit.borrow(source);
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
            throw FenceTable.translate("Beginning a transaction under " + lease, e);
        }
    }

    /**
     * A JTA pool refuses the call, because only the transaction manager may end the transaction. The manager would
     * commit the rejected writes if the application caught the exception, so a statement undoes them.
     */
    static void rollBack(Connection transaction) throws SQLException {
        try {
            transaction.rollback();
        } catch (SQLException refused) {
            try (Statement statement = transaction.createStatement()) {
                statement.execute("ROLLBACK");
            } catch (SQLException next) {
                refused.addSuppressed(next);
                throw refused;
            }
        }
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
