package dev.holdfast.lock.mysql;

import dev.holdfast.lock.mysql.internal.server.ConnectionSource;
import dev.holdfast.lock.testing.Wait;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongUnaryOperator;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;

/** Wraps a data source to imitate a server, a proxy or a pool. */
public final class Intercepted {
    static final String PLAIN_SELECT = "SELECT(?!.*(FOR UPDATE|_LOCK|@holdfast)).*";

    /** Handles a call of a data source, a connection or a statement. */
    private interface Interceptor {
        @Nullable
        Object call(Object target, String method, Object @Nullable [] arguments, Callable<?> original) throws Exception;
    }

    /** Runs a query, with a test's steps before or after it, and returns the query's result. */
    public interface AroundQuery {
        Object run(Callable<?> query) throws Exception;
    }

    private Intercepted() {}

    /** Returns a source of connections that pass the queries with this prefix to a handler. */
    public static ConnectionSource around(DataSource source, String prefix, AroundQuery handler) {
        return new ApplicationSource(wrap(DataSource.class, source, (target, method, arguments, original) -> {
            String sql = method.equals("executeQuery") && arguments != null ? (String) arguments[0] : "";
            return sql.startsWith(prefix) ? handler.run(original) : original.call();
        }));
    }

    /** Runs a statement, with a test's steps before or after it, and returns the statement's result. */
    public interface AroundStatement {
        Object run(String sql, Callable<?> statement) throws Exception;
    }

    /** Returns a data source whose connections pass all queries and updates to a handler. */
    public static DataSource statements(DataSource source, AroundStatement handler) {
        return wrap(
                DataSource.class,
                source,
                (target, method, arguments, original) -> method.matches("execute(Query|Update)") && arguments != null
                        ? handler.run((String) arguments[0], original)
                        : original.call());
    }

    /** Returns a data source on whose connections this statement fails with this error code. */
    public static DataSource failing(DataSource source, String sql, int error) {
        return wrap(DataSource.class, source, (target, method, arguments, original) -> {
            if (method.startsWith("execute") && arguments != null && sql.equals(arguments[0])) {
                throw new SQLException("imitated", "HY000", error);
            }
            return original.call();
        });
    }

    /** Returns a proxy that sends each SELECT to the replica, unless the statement locks or uses a user variable. */
    public static DataSource readsFrom(Connection replica, DataSource primary) {
        return routing(PLAIN_SELECT, replica, primary);
    }

    /** Returns a proxy that sends the queries that match a regular expression to the replica. */
    static DataSource routing(String queries, Connection replica, DataSource primary) {
        return wrap(DataSource.class, primary, (target, method, arguments, original) -> {
            String sql = method.equals("executeQuery") && arguments != null ? (String) arguments[0] : "";
            return sql.matches(queries) ? replica.createStatement().executeQuery(sql) : original.call();
        });
    }

    /** Returns a data source whose generated keys are changed. The key 0 means none. */
    public static DataSource generatedKeys(DataSource source, LongUnaryOperator change) {
        return wrap(DataSource.class, source, (target, method, arguments, original) -> {
            if (!method.equals("getGeneratedKeys")) {
                return original.call();
            }
            ResultSet keys = (ResultSet) original.call();
            long key = change.applyAsLong(keys.next() ? keys.getLong(1) : 0);
            return ((Statement) target).executeQuery("SELECT " + key + " FROM DUAL WHERE " + key);
        });
    }

    /** Returns a pool of one connection that resets nothing. */
    public static DataSource oneBorrowerAtATime(DataSource single, AtomicInteger borrowed) {
        return wrap(DataSource.class, single, (target, method, arguments, original) -> {
            if (target instanceof DataSource && method.equals("getConnection")) {
                Wait.until("the connection is free", () -> borrowed.compareAndSet(0, 1));
            } else if (target instanceof Connection && method.equals("close")) {
                borrowed.set(0);
            }
            return original.call();
        });
    }

    private static <T> T wrap(Class<T> type, Object target, Interceptor interceptor) {
        return type.cast(Proxy.newProxyInstance(
                Intercepted.class.getClassLoader(), new Class<?>[] {type}, (proxy, method, arguments) -> {
                    if (method.getName().equals("unwrap")) {
                        return proxy;
                    }
                    if (method.getName().equals("isWrapperFor")) {
                        return false;
                    }
                    try {
                        Object result = interceptor.call(
                                target, method.getName(), arguments, () -> method.invoke(target, arguments));
                        Class<?> returned = method.getReturnType();
                        return returned == Connection.class || returned == Statement.class
                                ? wrap(returned, result, interceptor)
                                : result;
                    } catch (InvocationTargetException e) {
                        throw e.getCause();
                    }
                }));
    }
}
