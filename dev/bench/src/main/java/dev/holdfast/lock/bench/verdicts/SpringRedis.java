package dev.holdfast.lock.bench.verdicts;

import dev.holdfast.lock.testing.redis.RedisSentinels;
import io.lettuce.core.resource.ClientResources;
import java.net.InetSocketAddress;
import java.time.Duration;
import org.springframework.data.redis.connection.RedisConfiguration;
import org.springframework.data.redis.connection.RedisSentinelConfiguration;
import org.springframework.data.redis.connection.RedisStandaloneConfiguration;
import org.springframework.data.redis.connection.jedis.JedisConnectionFactory;
import org.springframework.data.redis.connection.lettuce.LettuceClientConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

/** Connects Spring Data Redis, with methods that both version 2.7 and the current version have. */
final class SpringRedis {
    /** The Lettuce clients share threads, but no connections. */
    private static final ClientResources THREADS = ClientResources.create();

    private SpringRedis() {}

    static LettuceConnectionFactory connect(InetSocketAddress server) {
        return connect(new RedisStandaloneConfiguration(server.getHostString(), server.getPort()));
    }

    static LettuceConnectionFactory connectToSentinel(InetSocketAddress sentinel) {
        return connect(new RedisSentinelConfiguration()
                .master(RedisSentinels.MASTER)
                .sentinel(sentinel.getHostString(), sentinel.getPort()));
    }

    private static LettuceConnectionFactory connect(RedisConfiguration servers) {
        LettuceConnectionFactory connections = new LettuceConnectionFactory(
                servers,
                LettuceClientConfiguration.builder()
                        .commandTimeout(Duration.ofSeconds(Server.TIMEOUT_SECONDS))
                        .clientResources(THREADS)
                        .build());
        connections.afterPropertiesSet();
        connections.getConnection().close(); // opens the shared connection
        return connections;
    }

    /** Uses the defaults of Spring Data Redis: a connection pool, and a timeout of two seconds. */
    static JedisConnectionFactory connectWithJedis(InetSocketAddress server) {
        JedisConnectionFactory connections =
                new JedisConnectionFactory(new RedisStandaloneConfiguration(server.getHostString(), server.getPort()));
        connections.afterPropertiesSet();
        return connections;
    }
}
