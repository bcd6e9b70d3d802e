package dev.holdfast.spring.transactions;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.testing.SqlServers;
import java.util.concurrent.atomic.AtomicInteger;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

/** A database server with its default isolation level. Each test gets a database of its own. */
final class Database implements AutoCloseable {
    private final AtomicInteger databases = new AtomicInteger();
    private final Node node;
    private final boolean mysql;

    private Database(Node node, boolean mysql) {
        this.node = node;
        this.mysql = mysql;
    }

    static Database postgres() {
        return new Database(SqlServers.postgres("test"), false);
    }

    static Database mysql() {
        return new Database(SqlServers.mysql("test", "shop"), true);
    }

    boolean isMySql() {
        return mysql;
    }

    /** Creates a database whose table {@code item} has the row 1 with a stock of 10, and returns its JDBC URL. */
    String create() {
        String name = "shop" + databases.incrementAndGet();
        new JdbcTemplate(new DriverManagerDataSource(url(mysql ? "shop" : "postgres")))
                .execute("CREATE DATABASE " + name);
        JdbcTemplate jdbc = new JdbcTemplate(new DriverManagerDataSource(url(name)));
        jdbc.execute("CREATE TABLE item (id BIGINT PRIMARY KEY, stock INT, last_token BIGINT)");
        jdbc.execute("INSERT INTO item VALUES (1, 10, 0)");
        return url(name);
    }

    private String url(String name) {
        String location = LockOptions.show(node.published()) + "/" + name;
        return mysql
                ? "jdbc:mysql://" + location + "?user=root&password=test&allowPublicKeyRetrieval=true"
                : "jdbc:postgresql://" + location + "?user=postgres&password=test";
    }

    @Override
    public void close() {
        node.close();
    }
}
