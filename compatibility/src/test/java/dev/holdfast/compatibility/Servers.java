package dev.holdfast.compatibility;

import dev.holdfast.lock.LockOptions;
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
    static Servers start(String scheme) throws Exception {
        if (scheme.startsWith("redis-")) {
            RedisDeployment redis = scheme.equals("redis-cluster") ? RedisCluster.start() : RedisSentinels.start();
            return new Servers(List.of(), redis.uri(), redis::close);
        }
        List<Node> nodes = switch (scheme) {
            case "redis" -> List.of(redis());
            case "redlock" -> List.of(redis(), redis(), redis());
            case "zookeeper" ->
                List.of(Node.of("zookeeper", "zookeeper:3.9", 2181, Ready.answering("srvr", "Zookeeper"), zk -> {}));
            case "etcd" -> List.of(etcd());
            case "mysql" -> List.of(SqlServers.mysql("test", "locks"));
            case "postgresql" -> List.of(SqlServers.postgres("test"));
            case "mongodb" -> List.of(StandaloneMongo.node());
            default -> throw new IllegalArgumentException(scheme);
        };
        Node.start(nodes);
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

    private static Node redis() {
        return Node.of("redis", "redis:8.0", 6379, Ready.answering("PING\r\n", "+PONG"), container -> {});
    }

    private static Node etcd() {
        return Node.of(
                "etcd",
                "quay.io/coreos/etcd:v3.5.16",
                2379,
                Ready.answering("GET /health HTTP/1.0\r\n\r\n", "HTTP/1.0 200"),
                container -> container.withCommand(
                        "/usr/local/bin/etcd",
                        "--listen-client-urls=http://0.0.0.0:2379",
                        "--advertise-client-urls=http://127.0.0.1:2379"));
    }

    @Override
    public void close() throws IOException {
        containers.close();
    }
}
