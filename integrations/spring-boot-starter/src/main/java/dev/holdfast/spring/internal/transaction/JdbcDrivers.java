package dev.holdfast.spring.internal.transaction;

import java.lang.reflect.Method;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.springframework.jdbc.datasource.ConnectionProxy;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/**
 * Reads from a driver whether the server has begun the connection's transaction, which it does at the first use of a
 * table. Each response of the server carries that status. A probe of the snapshot itself could begin or abort the
 * transaction.
 */
final class JdbcDrivers {
    private static final String CONNECTOR_J = "com.mysql.cj.jdbc.JdbcConnection";

    /** A flag of the MySQL protocol. */
    private static final int SERVER_STATUS_IN_TRANS = 1;

    /** The getters that lead from a driver's connection to its status, and the test of that status. */
    private record Driver(Class<?> connection, List<Method> getters, Predicate<Object> inTransaction) {
        boolean isInTransaction(Connection unwrapped) {
            Object value = unwrapped;
            for (Method getter : getters) {
                value = value == null ? null : ReflectionUtils.invokeMethod(getter, value);
            }
            return value != null && inTransaction.test(value);
        }
    }

    private final List<Driver> drivers = new ArrayList<>();

    JdbcDrivers(@Nullable ClassLoader loader) {
        add(
                loader,
                CONNECTOR_J,
                List.of("getSession", "getServerSession", "inTransactionOnServer"),
                Boolean.TRUE::equals);
        add(
                loader,
                "org.mariadb.jdbc.Connection",
                List.of("getContext", "getServerStatus"),
                status -> status instanceof Integer flags && (flags & SERVER_STATUS_IN_TRANS) != 0);
        add(loader, "org.postgresql.core.BaseConnection", List.of("getTransactionState", "name"), "OPEN"::equals);
    }

    /** Leaves out a driver that is absent or lacks a getter. */
    private void add(
            @Nullable ClassLoader loader, String className, List<String> names, Predicate<Object> inTransaction) {
        if (!ClassUtils.isPresent(className, loader)) {
            return;
        }
        Class<?> connection = ClassUtils.resolveClassName(className, loader);
        List<Method> getters = new ArrayList<>();
        Class<?> type = connection;
        for (String name : names) {
            Method getter = ClassUtils.getMethodIfAvailable(type, name, new Class<?>[0]);
            if (getter == null) {
                return;
            }
            getters.add(getter);
            type = getter.getReturnType();
        }
        drivers.add(new Driver(connection, getters, inTransaction));
    }

    /** Returns the driver's own connection, or null if the driver is unknown or a proxy has not connected yet. */
    @Nullable
    Connection unwrap(Connection connection) throws SQLException {
        if (isUnconnectedProxy(connection)) {
            return null;
        }
        for (Driver driver : drivers) {
            if (connection.isWrapperFor(driver.connection())) {
                return (Connection) connection.unwrap(driver.connection());
            }
        }
        return null;
    }

    /** Takes a connection that {@link #unwrap} has returned. */
    boolean isInTransaction(Connection unwrapped) {
        return drivers.stream()
                .filter(driver -> driver.connection().isInstance(unwrapped))
                .anyMatch(driver -> driver.isInTransaction(unwrapped)
                        || (driver.connection().getName().equals(CONNECTOR_J) && askAgain(driver, unwrapped)));
    }

    /**
     * Connector/J forgets the status after a streamed result, some errors, a ping and the close of a prepared statement.
     * On MySQL, a statement without a table neither begins a transaction nor aborts one.
     */
    private static boolean askAgain(Driver driver, Connection unwrapped) {
        try (Statement statement = unwrapped.createStatement()) {
            statement.execute("DO 0");
            return driver.isInTransaction(unwrapped);
        } catch (SQLException busyWithAStreamedResult) {
            return true;
        }
    }

    /** Spring's lazy proxy tells only by its text that it has no connection. Other calls would make it choose its route. */
    private static boolean isUnconnectedProxy(Connection connection) throws SQLException {
        return connection.isWrapperFor(ConnectionProxy.class)
                && connection.unwrap(ConnectionProxy.class).toString().startsWith("Lazy Connection proxy");
    }
}
