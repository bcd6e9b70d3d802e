package dev.holdfast.spring.shop;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.testing.SqlServers;
import io.r2dbc.spi.ConnectionFactories;
import io.r2dbc.spi.ConnectionFactory;
import javax.sql.DataSource;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

/** A PostgreSQL server in a container. */
public final class Postgres implements AutoCloseable {
    public static final String USER = "postgres";
    public static final String PASSWORD = "s3cret";

    private final Node node = SqlServers.postgres(PASSWORD);

    private Postgres() {}

    public static Postgres start() throws Exception {
        return new Postgres();
    }

    /** Creates an empty database, and returns the properties that connect an application to it. */
    public String[] createDatabase(String name) {
        new JdbcTemplate(dataSource("postgres")).execute("CREATE DATABASE " + name);
        return new String[] {
            "spring.datasource.url=" + url(name),
            "spring.datasource.username=" + USER,
            "spring.datasource.password=" + PASSWORD
        };
    }

    public String url(String database) {
        return "jdbc:postgresql://" + LockOptions.show(node.published()) + "/" + database;
    }

    public ConnectionFactory connectionFactory(String database) {
        return ConnectionFactories.get(
                url(database).replace("jdbc:postgresql://", "r2dbc:postgresql://" + USER + ":" + PASSWORD + "@"));
    }

    public DataSource dataSource(String database) {
        return new DriverManagerDataSource(url(database), USER, PASSWORD);
    }

    @Override
    public void close() {
        node.close();
    }
}
