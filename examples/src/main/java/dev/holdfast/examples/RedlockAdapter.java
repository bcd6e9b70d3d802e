package dev.holdfast.examples;

import dev.holdfast.lock.tck.LockAdapter;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.JedisClientConfig;
import redis.clients.jedis.RedisClient;

/** Connects {@link Redlock} to the TCK. The README shows the test. */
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
}
