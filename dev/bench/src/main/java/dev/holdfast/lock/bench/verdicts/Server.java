package dev.holdfast.lock.bench.verdicts;

import com.mongodb.client.MongoClient;
import com.mongodb.client.MongoClients;
import com.zaxxer.hikari.HikariDataSource;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.bench.PeerTables;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.tck.nodes.Servers;
import dev.holdfast.lock.testing.StandaloneMongo;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.List;
import java.util.stream.Collectors;
import org.bson.BsonDocument;
import org.bson.Document;
import org.postgresql.ds.PGSimpleDataSource;

/** The servers that the locks run on. Each one writes a change to its disk before it responds. */
enum Server {
    REDIS,
    POSTGRESQL,
    MYSQL,
    MONGODB,
    ZOOKEEPER,
    ETCD;

    static final String PASSWORD = "test";

    /** The TCK can test a request that outlives its timeout only if the client gives up within 10 s. */
    static final int TIMEOUT_SECONDS = 3;

    /** Running containers, and the action that removes them. */
    record Started(List<Node> nodes, Runnable remove) implements AutoCloseable {
        Started(Servers servers) {
            this(servers.nodes(), servers::close);
        }

        @Override
        public void close() {
            remove.run();
        }
    }

    /** Starts the containers. A database has one node, and PostgreSQL has the tables that the libraries need. */
    Started start(int count) throws SQLException {
        return switch (this) {
            case REDIS -> new Started(Servers.redis(count, "--appendonly", "yes", "--appendfsync", "always"));
            case POSTGRESQL ->
                new Started(withTables(
                        Servers.postgres(PASSWORD, container -> container.withCommand("-c", "max_connections=500"))));
            case MYSQL ->
                new Started(withClock(
                        Servers.mysql(PASSWORD, "app", container -> container.withCommand("--max-connections=1000"))));
            case MONGODB -> {
                Node mongo = StandaloneMongo.node()
                        .withDisk("/data/db")
                        .withClock(Server::readMongoClock)
                        .start();
                yield new Started(List.of(mongo), mongo::close);
            }
            case ZOOKEEPER -> new Started(Servers.zooKeeper(count));
            case ETCD -> new Started(Servers.etcd(count));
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

    private static long readMongoClock(InetSocketAddress mongo) {
        try (MongoClient client = MongoClients.create("mongodb://" + LockOptions.show(mongo))) {
            return client.getDatabase("admin")
                    .runCommand(new Document("hello", 1), BsonDocument.class)
                    .getDateTime("localTime")
                    .getValue();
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
