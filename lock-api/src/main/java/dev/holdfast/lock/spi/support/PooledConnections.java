package dev.holdfast.lock.spi.support;

import java.lang.reflect.Method;

/** For providers: helps to give a broken connection back to the application's JDBC pool. */
public final class PooledConnections {
    private static final String AGROAL_WRAPPER = "io.agroal.pool.wrapper.ConnectionWrapper";

    private PooledConnections() {}

    /**
     * Makes the pool discard a connection that the driver has closed. Call it before returning that connection. Agroal
     * needs this, because without an exception sorter it keeps lending the connection.
     */
    public static void discardIfClosed(AutoCloseable connection) {
        if (!connection.getClass().getName().equals(AGROAL_WRAPPER)) {
            return;
        }
        try {
            Object handler = connection.getClass().getMethod("getHandler").invoke(connection);
            Method driver = handler.getClass().getMethod("rawConnection");
            if ((boolean) driver.getReturnType().getMethod("isClosed").invoke(driver.invoke(handler))) {
                handler.getClass().getMethod("setFlushOnly").invoke(handler);
            }
        } catch (ReflectiveOperationException e) {
            System.getLogger("dev.holdfast.lock.spi")
                    .log(
                            System.Logger.Level.WARNING,
                            "Cannot make Agroal discard a broken connection; give the pool an exceptionSorter",
                            e);
        }
    }
}
