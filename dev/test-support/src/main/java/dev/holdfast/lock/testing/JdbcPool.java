package dev.holdfast.lock.testing;

import static org.assertj.core.api.Assertions.assertThat;

import com.alibaba.druid.pool.DruidDataSource;
import com.alibaba.druid.pool.vendor.MySqlExceptionSorter;
import com.mchange.v2.c3p0.ComboPooledDataSource;
import com.p6spy.engine.spy.P6DataSource;
import com.zaxxer.hikari.HikariDataSource;
import io.agroal.api.AgroalDataSource;
import io.agroal.api.configuration.supplier.AgroalDataSourceConfigurationSupplier;
import io.agroal.api.security.NamePrincipal;
import io.agroal.api.security.SimplePassword;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntSupplier;
import javax.sql.DataSource;
import org.apache.commons.dbcp2.BasicDataSource;

/** The connection pools that applications use, with their default settings. A module must declare all seven libraries. */
public enum JdbcPool {
    HIKARI,
    DRUID,
    /** A filter puts a second layer of wrappers around the driver's objects. */
    DRUID_WITH_FILTER,
    /** P6Spy's wrappers return themselves when they are unwrapped to a JDBC interface. */
    DRUID_IN_P6SPY,
    TOMCAT,
    DBCP2,
    /** c3p0 never takes back a connection whose proxy was aborted. */
    C3P0,
    C3P0_IN_P6SPY,
    /** Has no exception sorter outside Quarkus. Its wrapper counts as closed once the driver's is. */
    AGROAL;

    /**
     * An open pool.
     *
     * @param borrowed counts the connections that are in use
     */
    public record Open(DataSource source, IntSupplier borrowed, Runnable closer) implements AutoCloseable {
        /** Borrows as many connections as the smallest pool lends at once, and checks each. */
        public void assertConnectionsWork() throws SQLException {
            List<Connection> connections = new ArrayList<>();
            for (int i = 0; i < 8; i++) {
                connections.add(source.getConnection());
            }
            for (Connection connection : connections) {
                assertThat(connection.isValid(10))
                        .as("a pooled connection works")
                        .isTrue();
                connection.close();
            }
        }

        @Override
        public void close() {
            closer.run();
        }
    }

    public Open open(String url, String user, String password) throws SQLException {
        return switch (this) {
            case HIKARI -> {
                HikariDataSource pool = new HikariDataSource();
                pool.setJdbcUrl(url);
                pool.setUsername(user);
                pool.setPassword(password);
                yield new Open(pool, () -> pool.getHikariPoolMXBean().getActiveConnections(), pool::close);
            }
            case DRUID, DRUID_WITH_FILTER -> {
                DruidDataSource pool = new DruidDataSource();
                pool.setUrl(url);
                pool.setUsername(user);
                pool.setPassword(password);
                pool.setFilters(this == DRUID ? "" : "stat");
                if (url.startsWith("jdbc:mariadb:")) {
                    // Druid chooses this sorter by itself only for Connector/J.
                    pool.setExceptionSorter(new MySqlExceptionSorter());
                }
                yield new Open(pool, pool::getActiveCount, pool::close);
            }
            case DRUID_IN_P6SPY -> inP6Spy(DRUID.open(url, user, password));
            case TOMCAT -> {
                var pool = new org.apache.tomcat.jdbc.pool.DataSource();
                pool.setDriverClassName(DriverManager.getDriver(url).getClass().getName());
                pool.setUrl(url);
                pool.setUsername(user);
                pool.setPassword(password);
                yield new Open(pool, pool::getActive, pool::close);
            }
            case DBCP2 -> {
                BasicDataSource pool = new BasicDataSource();
                pool.setUrl(url);
                pool.setUsername(user);
                pool.setPassword(password);
                yield new Open(pool, pool::getNumActive, () -> close(pool));
            }
            case C3P0 -> {
                ComboPooledDataSource pool = new ComboPooledDataSource();
                pool.setJdbcUrl(url);
                pool.setUser(user);
                pool.setPassword(password);
                yield new Open(pool, () -> borrowed(pool), pool::close);
            }
            case C3P0_IN_P6SPY -> inP6Spy(C3P0.open(url, user, password));
            case AGROAL -> {
                AgroalDataSource pool = AgroalDataSource.from(new AgroalDataSourceConfigurationSupplier()
                        .metricsEnabled()
                        .connectionPoolConfiguration(settings -> settings.maxSize(50)
                                .connectionFactoryConfiguration(login -> login.jdbcUrl(url)
                                        .principal(new NamePrincipal(user))
                                        .credential(new SimplePassword(password)))));
                yield new Open(pool, () -> (int) pool.getMetrics().activeCount(), pool::close);
            }
        };
    }

    /** Returns a wrapper that refuses to be unwrapped and, like a pool's, leaves the connection open when it is closed. */
    public static Connection opaque(Connection connection) {
        InvocationHandler handler = (proxy, method, arguments) -> {
            try {
                return switch (method.getName()) {
                    case "isWrapperFor" -> false;
                    case "unwrap" -> throw new SQLException("Not a wrapper");
                    case "close" -> null;
                    default -> method.invoke(connection, arguments);
                };
            } catch (InvocationTargetException e) {
                throw e.getCause();
            }
        };
        return (Connection)
                Proxy.newProxyInstance(JdbcPool.class.getClassLoader(), new Class<?>[] {Connection.class}, handler);
    }

    private static Open inP6Spy(Open pool) {
        // By default, P6Spy logs every statement to a file in the working directory.
        System.setProperty("p6spy.config.modulelist", "com.p6spy.engine.spy.P6SpyFactory");
        System.setProperty("p6spy.config.appender", "com.p6spy.engine.spy.appender.StdoutLogger");
        return new Open(new P6DataSource(pool.source()), pool.borrowed(), pool.closer());
    }

    private static int borrowed(ComboPooledDataSource pool) {
        try {
            return pool.getNumBusyConnections() + pool.getNumUnclosedOrphanedConnections();
        } catch (SQLException e) {
            throw new IllegalStateException(e);
        }
    }

    private static void close(BasicDataSource pool) {
        try {
            pool.close();
        } catch (SQLException e) {
            throw new IllegalStateException(e);
        }
    }
}
