package dev.holdfast.spring.shop;

import dev.holdfast.lock.LockClient;
import io.r2dbc.spi.ConnectionFactory;
import java.sql.Connection;
import java.sql.SQLException;
import javax.sql.DataSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.SingleConnectionDataSource;
import org.springframework.r2dbc.core.DatabaseClient;
import reactor.core.publisher.Mono;

/** Implements the variables and methods of the documentation's sales on the table {@code inventory}. */
public abstract class SampleBean {
    private static final String READ = "SELECT stock FROM inventory WHERE sku = ?";

    @Autowired
    protected LockClient locks;

    @Autowired
    protected DataSource dataSource;

    @Autowired
    protected JdbcTemplate jdbc;

    @Autowired
    protected Stocks stocks;

    protected int stock(int sku) {
        return jdbc.queryForObject(READ, Integer.class, sku);
    }

    protected void sell(Connection connection, int sku) throws SQLException {
        JdbcTemplate sql = new JdbcTemplate(new SingleConnectionDataSource(connection, true));
        sql.update(
                "UPDATE inventory SET stock = ? WHERE sku = ?", sql.queryForObject(READ, Integer.class, sku) - 1, sku);
    }

    /** The reactive repository. */
    public static final class Stocks {
        private final DatabaseClient database;

        public Stocks(ConnectionFactory connections) {
            database = DatabaseClient.create(connections);
        }

        public Mono<Long> claim(int sku, long token) {
            return database.sql("UPDATE inventory SET last_token = :token WHERE sku = :sku AND last_token <= :token")
                    .bind("sku", sku)
                    .bind("token", token)
                    .fetch()
                    .rowsUpdated();
        }

        public Mono<Integer> find(int sku) {
            return database.sql("SELECT stock FROM inventory WHERE sku = :sku")
                    .bind("sku", sku)
                    .mapValue(Integer.class)
                    .one();
        }

        public Mono<Void> update(int sku, int stock) {
            return database.sql("UPDATE inventory SET stock = :stock WHERE sku = :sku")
                    .bind("sku", sku)
                    .bind("stock", stock)
                    .then();
        }
    }
}
