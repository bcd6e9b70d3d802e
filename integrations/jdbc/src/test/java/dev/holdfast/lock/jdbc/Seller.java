package dev.holdfast.lock.jdbc;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.time.Duration;
import java.util.UUID;
import javax.sql.DataSource;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.SingleConnectionDataSource;

/** A holder of the lock on one row of stock. Each has its own lock server, so only the fence keeps holders apart. */
final class Seller implements AutoCloseable {
    private static final Duration WAIT = Duration.ofSeconds(1);
    static final int STOCK = 10;

    final LockClient locks = LockProviders.open("memory://" + UUID.randomUUID());
    final Lease lease;

    Seller() throws InterruptedException {
        lease = locks.acquire(LockRequest.of("sku"));
    }

    /** Creates the tables, or resets them. */
    static void fillStock(DataSource source) {
        JdbcTemplate jdbc = new JdbcTemplate(source);
        jdbc.execute(FenceTable.DDL);
        jdbc.execute("CREATE TABLE IF NOT EXISTS stock (id INT PRIMARY KEY, units INT)");
        jdbc.update("DELETE FROM holdfast_fence");
        jdbc.update("DELETE FROM stock");
        jdbc.update("INSERT INTO stock VALUES (1, ?)", STOCK);
    }

    static JdbcTemplate on(Connection connection) {
        return new JdbcTemplate(new SingleConnectionDataSource(connection, true));
    }

    static int stock(Connection connection) {
        return on(connection).queryForObject("SELECT units FROM stock WHERE id = 1", Integer.class);
    }

    static void setStock(Connection connection, int units) {
        on(connection).update("UPDATE stock SET units = ? WHERE id = 1", units);
    }

    static void sell(Connection connection) {
        setStock(connection, stock(connection) - 1);
    }

    static int sold(DataSource source) {
        return STOCK - new JdbcTemplate(source).queryForObject("SELECT units FROM stock WHERE id = 1", Integer.class);
    }

    /** Returns a connection that runs the action between the fence's check and each commit. */
    static Connection beforeCommit(Connection connection, Runnable action) {
        return (Connection) Proxy.newProxyInstance(
                Seller.class.getClassLoader(), new Class<?>[] {Connection.class}, (proxy, method, arguments) -> {
                    if (method.getName().equals("commit")) {
                        action.run();
                    }
                    try {
                        return method.invoke(connection, arguments);
                    } catch (InvocationTargetException e) {
                        throw e.getCause();
                    }
                });
    }

    TransactionFence claim(DataSource source) {
        return claim(source, WAIT);
    }

    TransactionFence claim(DataSource source, Duration wait) {
        return TransactionFence.claim(locks, lease, source, wait);
    }

    @Override
    public void close() {
        lease.close();
        locks.close();
    }
}
