package dev.holdfast.lock.bench.verdicts;

import com.zaxxer.hikari.HikariDataSource;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.bench.PeerTables;
import dev.holdfast.lock.tck.nodes.Servers;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.List;
import java.util.stream.Collectors;
import org.postgresql.ds.PGSimpleDataSource;

/** The servers that the locks run on. Each one writes a change to its disk before it responds. */
enum Server {
    REDIS,
    POSTGRESQL,
    MYSQL,
    ZOOKEEPER,
    ETCD;

    static final String PASSWORD = "test";

    /** The TCK can test a request that outlives its timeout only if the client gives up within 10 s. */
    static final int TIMEOUT_SECONDS = 3;

    /** Starts the containers. MySQL and PostgreSQL have one node, the latter with the tables that the libraries need. */
    Servers start(int count) throws SQLException {
        return switch (this) {
            case REDIS -> Servers.redis(count, "--appendonly", "yes", "--appendfsync", "always");
            case POSTGRESQL ->
                withTables(Servers.postgres(PASSWORD, container -> container.withCommand("-c", "max_connections=500")));
            case MYSQL ->
                withClock(Servers.mysql(PASSWORD, "app", container -> container.withCommand("--max-connections=1000")));
            case ZOOKEEPER -> Servers.zooKeeper(count);
            case ETCD -> Servers.etcd(count);
        };
    }

    /** Returns the addresses as {@code host:port,host:port}. */
    static String hosts(List<InetSocketAddress> addresses) {
        return addresses.stream().map(LockOptions::show).collect(Collectors.joining(","));
    }

    /** Replaces the container, because only a new one can get a clock that jumps. */
    private static Servers withClock(Servers mysql) {
        try {
            mysql.nodes().get(0).withClock(Server::readMySqlClock).restartEmpty();
            return mysql;
        } catch (RuntimeException e) {
            mysql.close();
            throw e;
        }
    }

    private static long readMySqlClock(InetSocketAddress mysql) throws IOException {
        String url = "jdbc:mysql://" + LockOptions.show(mysql) + "/?sslMode=DISABLED&allowPublicKeyRetrieval=true";
        try (Connection connection = DriverManager.getConnection(url, "root", PASSWORD);
                Statement statement = connection.createStatement();
                ResultSet row = statement.executeQuery("SELECT ROUND(1000 * UNIX_TIMESTAMP(NOW(3)))")) {
            row.next();
            return row.getLong(1);
        } catch (SQLException e) {
            throw new IOException(e);
        }
    }

    private static Servers withTables(Servers postgres) throws SQLException {
        try (Connection connection =
                        dataSource(postgres.nodes().get(0).address()).getConnection();
                Statement statement = connection.createStatement()) {
            for (String table : PeerTables.DEFINITIONS) {
                statement.execute(table);
            }
            return postgres;
        } catch (SQLException e) {
            postgres.close();
            throw e;
        }
    }

    private static PGSimpleDataSource dataSource(InetSocketAddress postgres) {
        PGSimpleDataSource source = new PGSimpleDataSource();
        source.setUrl("jdbc:postgresql://" + LockOptions.show(postgres) + "/postgres");
        source.setUser("postgres");
        source.setPassword(PASSWORD);
        source.setSocketTimeout(TIMEOUT_SECONDS);
        return source;
    }

    /** Opens a small connection pool, because the TCK opens many clients. */
    static HikariDataSource pool(InetSocketAddress postgres) throws SQLException {
        HikariDataSource pool = new HikariDataSource();
        pool.setDataSource(dataSource(postgres));
        pool.setMinimumIdle(0);
        pool.setMaximumPoolSize(4);
        pool.getConnection().close();
        return pool;
    }
}
