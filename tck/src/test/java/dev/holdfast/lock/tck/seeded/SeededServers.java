package dev.holdfast.lock.tck.seeded;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.Route;
import dev.holdfast.lock.tck.nodes.LinkRoute;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.tck.nodes.Ready;
import java.net.InetSocketAddress;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.List;
import redis.clients.jedis.Jedis;

/** The Redis and PostgreSQL servers that all variants share. */
final class SeededServers implements AutoCloseable {
    private static final int TIMEOUT_MILLIS = 5000;

    private final Node redis = Node.of(
            "redis",
            "redis:8.0",
            6379,
            Ready.answering("PING\r\n", "+PONG"),
            container -> container.withCommand("redis-server", "--save", ""));

    private final Node postgres = Node.of(
            "postgres",
            "postgres:17",
            5432,
            SeededServers::createsTable,
            container -> container
                    .withEnv("POSTGRES_PASSWORD", SqlCommands.PASSWORD)
                    // Without SCRAM's hashing, the many connections of a sweep cost little.
                    .withEnv("POSTGRES_HOST_AUTH_METHOD", "trust")
                    .withCommand("postgres", "-c", "fsync=off", "-c", "max_connections=300"));

    SeededServers() {
        List.of(redis, postgres).forEach(Node::start);
    }

    Harness harness(Variant variant) {
        Node server = variant instanceof SqlVariant ? postgres : redis;
        return new Harness() {
            @Override
            public Route route() {
                return LinkRoute.to(
                        new SeededProvider(),
                        server,
                        at -> LockOptions.builder("seeded")
                                .host(at.getHostString(), at.getPort())
                                .option("variant", variant.id()));
            }

            /** The expected messages and the length of the stalls depend on this lease, so the TCK must not choose one. */
            @Override
            public Duration lease() {
                return Duration.ofSeconds(1);
            }

            @Override
            public String uri() {
                return "seeded://" + LockOptions.show(server.address()) + "?variant=" + variant.id();
            }

            @Override
            public void revoke(String name) throws SQLException {
                if (variant instanceof SqlVariant) {
                    freeRow(name);
                } else {
                    try (Jedis admin = RedisCommands.connect(redis.address(), TIMEOUT_MILLIS)) {
                        admin.del(RedisCommands.key("holdfast", name));
                    }
                }
            }
        };
    }

    /** Makes Redis postpone all commands for the given time. */
    void stallRedis(Duration time) {
        try (Jedis admin = RedisCommands.connect(redis.address(), TIMEOUT_MILLIS)) {
            admin.clientPause(time.toMillis());
        }
    }

    @Override
    public void close() {
        redis.close();
        postgres.close();
    }

    private void freeRow(String name) throws SQLException {
        try (Connection admin = SqlCommands.connect(postgres.address(), TIMEOUT_MILLIS);
                PreparedStatement free =
                        admin.prepareStatement("UPDATE locks SET owner = '', expires = 0 WHERE name = ?")) {
            free.setBytes(1, ("holdfast/" + name).getBytes(UTF_8));
            free.executeUpdate();
        }
    }

    private static boolean createsTable(InetSocketAddress address) {
        try (Connection admin = SqlCommands.connect(address, TIMEOUT_MILLIS);
                Statement statement = admin.createStatement()) {
            statement.execute(SqlCommands.TABLE);
            return true;
        } catch (SQLException e) {
            return false;
        }
    }
}
