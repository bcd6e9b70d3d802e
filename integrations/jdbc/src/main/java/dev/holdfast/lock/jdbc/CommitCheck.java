package dev.holdfast.lock.jdbc;

import java.sql.Connection;
import java.sql.SQLException;
import javax.sql.DataSource;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.SingleConnectionDataSource;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Rejects a {@link JdbcTokenGuard} write that no one would commit, and that closing its connection would roll back.
 *
 * <p>The guard uses Spring JDBC to join the caller's transaction, because it would otherwise commit a token without its
 * write. It never commits the connection itself, which could commit half of a transaction that another framework
 * manages.
 */
final class CommitCheck {
    private CommitCheck() {}

    /** Throws unless auto-commit, the caller or a Spring transaction commits the write. */
    static void requireCommit(DataSource source, Connection connection, String table) throws SQLException {
        if (connection.getAutoCommit() || source instanceof SingleConnectionDataSource || isInTransaction(source)) {
            return;
        }
        throw new IllegalStateException(
                "Cannot write to " + table + ": the connection is not in auto-commit mode and no"
                        + " Spring transaction is active on its data source, so the write would be rolled back. Start a"
                        + " transaction, enable auto-commit, or create the guard with on(connection, ...)");
    }

    /** A JDBC transaction covers only its own data source. JPA and JTA transactions are assumed to cover any. */
    private static boolean isInTransaction(DataSource source) {
        if (new JdbcTransactionProbe(source).isActive()) {
            return true;
        }
        return TransactionSynchronizationManager.isActualTransactionActive()
                && TransactionSynchronizationManager.getResourceMap().keySet().stream()
                        .noneMatch(
                                key -> key instanceof DataSource other && new JdbcTransactionProbe(other).isActive());
    }

    /** Spring tells only subclasses whether a connection that is bound to the thread is in a transaction. */
    private static final class JdbcTransactionProbe extends DataSourceTransactionManager {
        private static final long serialVersionUID = 1L;

        JdbcTransactionProbe(DataSource source) {
            super(source);
        }

        boolean isActive() {
            return isExistingTransaction(doGetTransaction());
        }
    }
}
