package dev.holdfast.lock.mysql.internal.server;

import java.sql.SQLException;
import java.sql.Statement;
import java.util.List;
import java.util.stream.Stream;

/**
 * Finds the driver's own statement, whose errors a pool does not see. Druid closes a connection, and so frees its locks,
 * after errors that leave the session intact, such as a missing optional privilege.
 */
public final class DriverStatements {
    /** The base classes of the statements of Connector/J and of MariaDB's driver, if they are installed. */
    private static final List<Class<?>> DRIVER_TYPES = Stream.of(
                    "com.mysql.cj.jdbc.StatementImpl", "org.mariadb.jdbc.Statement")
            .flatMap(DriverStatements::load)
            .toList();

    private DriverStatements() {}

    /** Asks for a driver's class first, because a wrapper such as P6Spy's returns itself for a JDBC interface. */
    public static <S extends Statement> S unwrap(S pooled, Class<S> type) throws SQLException {
        for (Class<?> driverType : DRIVER_TYPES) {
            if (pooled.isWrapperFor(driverType)) {
                return type.cast(pooled.unwrap(driverType));
            }
        }
        return pooled.unwrap(type);
    }

    private static Stream<Class<?>> load(String name) {
        try {
            return Stream.of(Class.forName(name, false, DriverStatements.class.getClassLoader()));
        } catch (ClassNotFoundException notInstalled) {
            return Stream.empty();
        }
    }
}
