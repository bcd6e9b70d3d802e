package dev.holdfast.lock.spi.support;

/** For providers: helps to give a broken connection back to the application's JDBC pool. */
public final class PooledConnections {
    private static final String AGROAL_WRAPPER = "io.agroal.pool.wrapper.ConnectionWrapper";

    private PooledConnections() {}

    /**
     * Makes the pool discard a connection when the caller closes it. Call it only while the connection is borrowed.
     * Agroal needs this, because without an exception sorter it keeps lending a closed connection.
     */
    public static void markBroken(AutoCloseable connection) {
        if (!connection.getClass().getName().equals(AGROAL_WRAPPER)) {
            return;
        }
        try {
            Object handler = connection.getClass().getMethod("getHandler").invoke(connection);
            handler.getClass().getMethod("setFlushOnly").invoke(handler);
        } catch (ReflectiveOperationException e) {
            System.getLogger("dev.holdfast.lock.spi")
                    .log(
                            System.Logger.Level.WARNING,
                            "Cannot make Agroal discard a broken connection; give the pool an exceptionSorter",
                            e);
        }
    }
}
