package dev.holdfast.examples;

import dev.holdfast.lock.tck.AdapterTck;
import dev.holdfast.lock.tck.LockAdapter;
import dev.holdfast.lock.tck.nodes.Servers;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.JedisClientConfig;
import redis.clients.jedis.RedisClient;

/** Tests {@link Redlock} on three Redis nodes in Docker: {@code examples/run RedlockAdapter}. */
public class RedlockAdapter implements LockAdapter {
    private final List<RedisClient> clients;
    private final Redlock lock;

    RedlockAdapter(List<InetSocketAddress> nodes) {
        this(nodes, nodes.size() / 2 + 1, 200);
    }

    RedlockAdapter(List<InetSocketAddress> nodes, int quorum, int timeoutMillis) {
        JedisClientConfig config =
                DefaultJedisClientConfig.builder().timeoutMillis(timeoutMillis).build();
        clients = nodes.stream()
                .map(node -> RedisClient.builder()
                        .hostAndPort(node.getHostString(), node.getPort())
                        .clientConfig(config)
                        .build())
                .toList();
        lock = new Redlock(clients, quorum);
    }

    @Override
    public boolean tryLock(String name, String owner, Duration lease) {
        return lock.acquire(name, owner, lease);
    }

    @Override
    public void unlock(String name, String owner) {
        lock.release(name, owner);
    }

    @Override
    public void close() {
        clients.forEach(RedisClient::close);
    }

    /** Prints the verdict. */
    public static void main(String[] args) throws InterruptedException {
        try (Servers redis = Servers.redis(3)) {
            System.out.println(AdapterTck.of("redlock", redis.nodes(), RedlockAdapter.class)
                    .verify());
        }
    }
}
