package dev.holdfast.lock.jdbc;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.Objects;
import java.util.Set;
import javax.sql.DataSource;
import org.springframework.jdbc.datasource.TransactionAwareDataSourceProxy;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/** Runs statements in auto-commit mode, in which a process that pauses keeps no row locked. */
final class AutoCommit {
    /** A serialization failure, which includes deadlocks except on PostgreSQL, and PostgreSQL's deadlock. */
    private static final Set<String> CONFLICTS = Set.of("40001", "40P01");

    private static final int MAX_ATTEMPTS = 10;
    private static final String MICRONAUT_PROXY = "io.micronaut.data.connection.jdbc.advice.DelegatingDataSource";

    interface Work {
        void run(Connection connection) throws SQLException;
    }

    private AutoCommit() {}

    /** Borrows a connection for the work, and restores its mode afterwards. */
    static void run(DataSource source, Work work) throws SQLException {
        try (Connection connection = borrow(source)) {
            boolean manual = !connection.getAutoCommit();
            if (manual) {
                // This commits an open transaction. A rollback could undo the pool's setup, such as a search path.
                connection.setAutoCommit(true);
            }
            try {
                retryConflicts(connection, work);
            } finally {
                if (manual && !connection.isClosed()) {
                    connection.setAutoCommit(false);
                }
            }
        }
    }

    /** Borrows a connection that is not part of the caller's transaction. */
    static Connection borrow(DataSource source) throws SQLException {
        return unwrap(source).getConnection();
    }

    /** Removes Spring's and Micronaut's proxies, which lend the caller's transaction. A change of mode would commit it. */
    private static DataSource unwrap(DataSource source) {
        if (source instanceof TransactionAwareDataSourceProxy proxy) {
            return unwrap(Objects.requireNonNull(proxy.getTargetDataSource()));
        }
        for (Class<?> type = source.getClass(); type != null; type = type.getSuperclass()) {
            if (type.getName().equals(MICRONAUT_PROXY)) {
                Object target = ReflectionUtils.invokeMethod(ClassUtils.getMethod(type, "getTargetDataSource"), source);
                return unwrap((DataSource) Objects.requireNonNull(target));
            }
        }
        return source;
    }

    /** Repeats the work only if the database has rolled its last statement back, and never after an unknown outcome. */
    private static void retryConflicts(Connection connection, Work work) throws SQLException {
        for (int attempt = 1; ; attempt++) {
            try {
                work.run(connection);
                return;
            } catch (SQLException e) {
                if (attempt == MAX_ATTEMPTS || !CONFLICTS.contains(String.valueOf(e.getSQLState()))) {
                    throw e;
                }
            }
        }
    }
}
