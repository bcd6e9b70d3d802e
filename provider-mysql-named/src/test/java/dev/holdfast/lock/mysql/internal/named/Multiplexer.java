package dev.holdfast.lock.mysql.internal.named;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.concurrent.atomic.AtomicInteger;
import javax.sql.DataSource;

/** Imitates a multiplexing proxy: after a while, the statements of one connection alternate between two sessions. */
final class Multiplexer {
    private final DataSource target;
    private final AtomicInteger pinned;

    /** Creates a proxy that sends the first {@code pinned} statements of each connection to the same session. */
    Multiplexer(DataSource target, int pinned) {
        this.target = target;
        this.pinned = new AtomicInteger(pinned);
    }

    DataSource source() {
        return proxyOf(
                DataSource.class,
                (proxy, method, arguments) ->
                        method.getName().equals("getConnection") ? connection() : call(method, target, arguments));
    }

    /** Alternates between sessions from now on. */
    void unpin() {
        pinned.set(0);
    }

    private Connection connection() throws SQLException {
        Connection first = target.getConnection();
        Connection second = target.getConnection();
        AtomicInteger count = new AtomicInteger();
        return proxyOf(Connection.class, (proxy, method, arguments) -> {
            if (method.getName().equals("createStatement") && arguments == null) {
                return statement(Statement.class, first.createStatement(), second.createStatement(), count);
            }
            if (method.getName().equals("prepareStatement")) {
                return statement(
                        PreparedStatement.class,
                        call(method, first, arguments),
                        call(method, second, arguments),
                        count);
            }
            if (method.getName().equals("abort") || method.getName().equals("close")) {
                call(method, second, arguments);
            }
            return call(method, first, arguments);
        });
    }

    private <T extends Statement> T statement(Class<T> type, Object first, Object second, AtomicInteger count) {
        Object[] last = {first};
        return proxyOf(type, (proxy, method, arguments) -> {
            if (method.getName().equals("unwrap")) {
                return proxy;
            } else if (method.getName().startsWith("execute")) {
                int sinceUnpinned = count.incrementAndGet() - pinned.get();
                last[0] = sinceUnpinned > 0 && sinceUnpinned % 2 == 1 ? second : first;
            } else if (method.getName().startsWith("set")) {
                call(method, last[0] == first ? second : first, arguments);
            }
            return call(method, last[0], arguments);
        });
    }

    private static <T> T proxyOf(Class<T> type, InvocationHandler handler) {
        return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
    }

    private static Object call(Method method, Object target, Object[] arguments) throws Throwable {
        try {
            return method.invoke(target, arguments);
        } catch (InvocationTargetException e) {
            throw e.getCause();
        }
    }
}
