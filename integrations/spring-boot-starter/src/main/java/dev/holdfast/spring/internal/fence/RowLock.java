package dev.holdfast.spring.internal.fence;

import dev.holdfast.spring.internal.scope.OpenTransaction;
import java.sql.Connection;
import java.sql.SQLException;
import org.springframework.jdbc.UncategorizedSQLException;

/** The transaction that has locked a claim's rows for its commit. */
record RowLock(OpenTransaction transaction, Connection connection) {
    /**
     * Returns whether a transaction that a callback begins during this commit has to rely on this lock.
     *
     * <p>H2 has no shared row locks, so the inner transaction cannot take its own. Relying on the outer one is safe only
     * in memory, where that connection cannot fail while the thread runs the inner transaction. The connection's state
     * shows whether the JPA provider has already committed.
     */
    boolean coversInnerTransactions() {
        try {
            return transaction.isOpen()
                    && !connection.isClosed()
                    && !connection.getAutoCommit()
                    && FencedDatabase.isInMemory(connection);
        } catch (SQLException e) {
            throw new UncategorizedSQLException("Reading the state of a fenced transaction", null, e);
        }
    }
}
