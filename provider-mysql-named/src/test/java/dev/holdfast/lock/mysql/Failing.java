package dev.holdfast.lock.mysql;

import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import javax.sql.DataSource;

/** Imitates a server error in one statement. */
final class Failing {
    private Failing() {}

    /** Returns a data source on whose connections this statement fails with this error code. */
    static DataSource on(DataSource target, String sql, int error) {
        return wrap(DataSource.class, target, sql, error);
    }

    private static <T> T wrap(Class<T> type, Object target, String sql, int error) {
        return type.cast(Proxy.newProxyInstance(
                Failing.class.getClassLoader(), new Class<?>[] {type}, (proxy, method, arguments) -> {
                    if (method.getName().startsWith("execute") && arguments != null && sql.equals(arguments[0])) {
                        throw new SQLException("imitated", "HY000", error);
                    }
                    if (method.getName().equals("unwrap")) {
                        return proxy;
                    }
                    try {
                        Object result = method.invoke(target, arguments);
                        Class<?> returned = method.getReturnType();
                        return returned == Connection.class || returned == Statement.class
                                ? wrap(returned, result, sql, error)
                                : result;
                    } catch (InvocationTargetException e) {
                        throw e.getCause();
                    }
                }));
    }
}
