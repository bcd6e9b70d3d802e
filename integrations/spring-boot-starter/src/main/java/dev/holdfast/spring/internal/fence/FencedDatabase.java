package dev.holdfast.spring.internal.fence;

import dev.holdfast.lock.jdbc.TransactionFence;
import dev.holdfast.spring.internal.OptionalLibraries;
import dev.holdfast.spring.internal.scope.OpenTransaction;
import dev.holdfast.spring.internal.transaction.LockTransactions;
import dev.holdfast.spring.internal.transaction.PersistenceContexts;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Locale;
import java.util.Objects;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;
import org.springframework.jdbc.CannotGetJdbcConnectionException;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DelegatingDataSource;
import org.springframework.jdbc.datasource.SingleConnectionDataSource;
import org.springframework.jdbc.support.JdbcUtils;
import org.springframework.orm.jpa.DefaultJpaDialect;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.transaction.TransactionManager;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** The database of a fenced method, and the current thread's connections to it. Loaded only with Spring JDBC. */
final class FencedDatabase {
    private final TransactionManager manager;
    private final DataSource source;

    /** Throws an IllegalArgumentException if the manager's transactions cannot be fenced. */
    FencedDatabase(TransactionManager manager) {
        String type = manager.getClass().getName();
        DataSource found = sourceOf(manager);
        if (found == null) {
            throw new IllegalArgumentException("fenced = true needs the JDBC connection of each transaction, which "
                    + type + " does not expose; name a JDBC or JPA transaction manager in @Transactional");
        }
        if (!LockTransactions.listensTo(manager)) {
            throw new IllegalArgumentException("fenced = true cannot observe the commits of " + type + "; define that"
                    + " bean in the same application context, and do not replace its listeners");
        }
        this.manager = manager;
        source = found;
    }

    private static @Nullable DataSource sourceOf(@Nullable TransactionManager manager) {
        if (manager instanceof DataSourceTransactionManager jdbc) {
            return jdbc.getDataSource();
        }
        return OptionalLibraries.JPA ? Jpa.sourceOf(manager) : null;
    }

    /** Applies {@code holdfast.fence.initialize-schema}. */
    void initialize(String mode) {
        switch (mode.strip().toLowerCase(Locale.ROOT)) {
            case "always" -> TransactionFence.createTable(source);
            case "embedded" -> {
                if (isEmbedded()) {
                    TransactionFence.createTable(source);
                } else {
                    TransactionFence.requireTable(source);
                }
            }
            case "never" -> {}
            default ->
                throw new IllegalArgumentException("holdfast.fence.initialize-schema = \"" + mode
                        + "\" is invalid; use embedded, always or never");
        }
    }

    private boolean isEmbedded() {
        try (Connection connection = source.getConnection()) {
            return isInMemory(connection);
        } catch (SQLException e) {
            throw new CannotGetJdbcConnectionException(
                    "Cannot check the table holdfast_fence; to start without the database, set"
                            + " holdfast.fence.initialize-schema=never",
                    e);
        }
    }

    static boolean isInMemory(Connection connection) throws SQLException {
        return String.valueOf(connection.getMetaData().getURL()).startsWith("jdbc:h2:mem:");
    }

    boolean isSameAs(FencedDatabase other) {
        return Objects.equals(source, other.source);
    }

    /** Returns whether the transaction is on this database. If its manager is unknown, a bound connection decides. */
    boolean runs(OpenTransaction transaction) {
        // Objects.equals tests identity first. A proxy that forwards equals() does not equal itself.
        return transaction.manager() == null
                ? hasBoundConnection()
                : Objects.equals(source, sourceOf(transaction.manager()));
    }

    boolean hasBoundConnection() {
        return TransactionSynchronizationManager.hasResource(source);
    }

    /** Returns the connection of the current transaction. */
    Connection transactionConnection() {
        if (TransactionSynchronizationManager.getResource(source) instanceof ConnectionHolder holder) {
            return holder.getConnection();
        }
        throw new IllegalStateException(
                "Cannot fence a transaction of " + manager.getClass().getName()
                        + ", which exposes no JDBC connection; configure the JpaDialect of your JPA provider");
    }

    /**
     * Returns a source of connections that are in no transaction. It prefers one that the thread already holds, as with
     * open-in-view, because threads that each wait for a second connection can exhaust the pool.
     */
    DataSource outsideTransactions() {
        return new DelegatingDataSource(source) {
            @Override
            public Connection getConnection() throws SQLException {
                Connection held = idleConnection();
                return held == null ? writableConnection() : new SingleConnectionDataSource(held, true).getConnection();
            }
        };
    }

    /** Hides the caller's read-only flag, by which a routing data source would select a replica. */
    private Connection writableConnection() throws SQLException {
        if (!TransactionSynchronizationManager.isCurrentTransactionReadOnly()) {
            return source.getConnection();
        }
        TransactionSynchronizationManager.setCurrentTransactionReadOnly(false);
        Connection connection = null;
        try {
            connection = source.getConnection();
            // A lazy proxy selects its server only now.
            var unused = connection.getMetaData();
            return connection;
        } catch (SQLException e) {
            JdbcUtils.closeConnection(connection);
            throw e;
        } finally {
            TransactionSynchronizationManager.setCurrentTransactionReadOnly(true);
        }
    }

    private @Nullable Connection idleConnection() {
        if (TransactionSynchronizationManager.isActualTransactionActive()
                || OpenTransaction.active().stream().anyMatch(this::runs)) {
            return null;
        }
        if (TransactionSynchronizationManager.getResource(source) instanceof ConnectionHolder holder
                && holder.getConnectionHandle() != null) {
            return holder.getConnection();
        }
        return OptionalLibraries.HIBERNATE
                ? PersistenceContexts.heldConnection(OpenTransaction.boundResource(manager))
                : null;
    }

    /** Loaded only if JPA is present. */
    private static final class Jpa {
        static @Nullable DataSource sourceOf(@Nullable TransactionManager manager) {
            return manager instanceof JpaTransactionManager jpa
                            && jpa.getJpaDialect().getClass() != DefaultJpaDialect.class
                    ? jpa.getDataSource()
                    : null;
        }
    }
}
