package dev.holdfast.compatibility;

import static dev.holdfast.lock.tck.nodes.Servers.etcd;
import static dev.holdfast.lock.tck.nodes.Servers.redis;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.tck.nodes.Ready;
import dev.holdfast.lock.testing.SqlServers;
import dev.holdfast.lock.testing.StandaloneMongo;
import dev.holdfast.lock.testing.redis.RedisCluster;
import dev.holdfast.lock.testing.redis.RedisDeployment;
import dev.holdfast.lock.testing.redis.RedisSentinels;
import java.io.Closeable;
import java.io.IOException;
import java.util.List;
import java.util.stream.Collectors;

/** Running containers of one backend, with the URI that reaches them. */
record Servers(List<Node> nodes, String uri, Closeable containers) implements AutoCloseable {
    static LockProvider provider(String scheme) {
        return LockProviders.all().stream()
                .filter(candidate -> candidate.scheme().equals(scheme))
                .findFirst()
                .orElseThrow();
    }

    static Servers start(String scheme) throws Exception {
        if (scheme.equals("mysql-named")) {
            return start("mysql").with("?lease-table=false");
        }
        if (scheme.startsWith("redis-")) {
            RedisDeployment redis = scheme.equals("redis-cluster") ? RedisCluster.start() : RedisSentinels.start();
            return new Servers(List.of(), redis.uri(), redis::close);
        }
        List<Node> nodes = switch (scheme) {
            case "redis" -> redis(1).nodes();
            case "redlock" -> redis(3).nodes();
            case "zookeeper" ->
                List.of(Node.of("zookeeper", "zookeeper:3.9", 2181, Ready.answering("srvr", "Zookeeper"), zk -> {})
                        .start());
            case "etcd" -> etcd(1).nodes();
            case "mysql" -> List.of(SqlServers.mysql("test", "locks"));
            case "postgresql" -> List.of(SqlServers.postgres("test"));
            case "mongodb" -> List.of(StandaloneMongo.node().start());
            default -> throw new IllegalArgumentException(scheme);
        };
        String hosts = nodes.stream().map(Node::address).map(LockOptions::show).collect(Collectors.joining(","));
        return new Servers(
                nodes,
                switch (scheme) {
                    case "redlock" -> "redlock://" + hosts + "?max-lease=20s";
                    case "mysql" -> "mysql://root:test@" + hosts + "/locks";
                    case "postgresql" -> "postgresql://postgres:test@" + hosts + "/postgres";
                    default -> scheme + "://" + hosts;
                },
                () -> nodes.forEach(Node::close));
    }

    /** Returns the same servers with a suffix on the URI. */
    Servers with(String options) {
        return new Servers(nodes, uri + options, containers);
    }

    @Override
    public void close() throws IOException {
        containers.close();
    }
}
