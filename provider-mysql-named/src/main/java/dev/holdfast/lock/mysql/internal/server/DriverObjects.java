package dev.holdfast.lock.mysql.internal.server;

import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.sql.Wrapper;
import java.util.List;
import java.util.stream.Stream;

/** Finds the driver's own statements and connections inside a pool's wrappers. */
public final class DriverObjects {
    // The types of Connector/J and of MariaDB's driver, if they are installed.
    private static final List<Class<?>> STATEMENTS = Stream.of(
                    "com.mysql.cj.jdbc.StatementImpl", "org.mariadb.jdbc.Statement")
            .flatMap(DriverObjects::load)
            .toList();
    private static final List<Class<?>> CONNECTIONS = Stream.of(
                    "com.mysql.cj.jdbc.JdbcConnection", "org.mariadb.jdbc.Connection")
            .flatMap(DriverObjects::load)
            .toList();

    private DriverObjects() {}

    /**
     * Returns the driver's statement, whose errors a pool does not see. Druid closes a connection, and so frees its locks,
     * after errors that leave the session intact, such as a missing optional privilege.
     */
    public static <S extends Statement> S unwrap(S pooled, Class<S> type) throws SQLException {
        return find(pooled, STATEMENTS, type);
    }

    /** Returns the driver's connection, or the wrapper if that cannot be unwrapped. */
    static Connection unwrap(Connection pooled) {
        try {
            return find(pooled, CONNECTIONS, Connection.class);
        } catch (SQLException | RuntimeException e) {
            return pooled;
        }
    }

    /** Asks for a driver's type first, because a wrapper such as P6Spy's returns itself for a JDBC interface. */
    private static <W extends Wrapper> W find(W pooled, List<Class<?>> driverTypes, Class<W> type) throws SQLException {
        for (Class<?> driverType : driverTypes) {
            if (pooled.isWrapperFor(driverType)) {
                return type.cast(pooled.unwrap(driverType));
            }
        }
        return pooled.unwrap(type);
    }

    private static Stream<Class<?>> load(String name) {
        try {
            return Stream.of(Class.forName(name, false, DriverObjects.class.getClassLoader()));
        } catch (ClassNotFoundException notInstalled) {
            return Stream.empty();
        }
    }
}
