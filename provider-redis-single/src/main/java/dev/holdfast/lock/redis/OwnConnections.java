package dev.holdfast.lock.redis;

import dev.holdfast.lock.redis.client.NodeConnector;
import dev.holdfast.lock.redis.client.RedisConnector;
import dev.holdfast.lock.redis.client.RedisEndpoint;
import dev.holdfast.lock.redis.client.jedis.JedisConnector;
import dev.holdfast.lock.redis.client.jedis.OwnConnectionPool;
import dev.holdfast.lock.redis.client.topology.RoutedConnector;
import dev.holdfast.lock.spi.TimeSource;
import java.util.List;

/** Creates the connector of a client that opens its own connections, which use Jedis. */
final class OwnConnections {
    private OwnConnections() {}

    /** Returns a connector that connects on demand. */
    static RedisConnector connector(RedisServers servers, RedisSettings settings, TimeSource time) {
        long timeout = settings.operationTimeout();
        NodeConnector.Factory primaries = address -> node(servers.primaryAt(address), time, timeout);
        NodeConnector.Factory sentinels = address -> node(servers.sentinelAt(address), time, timeout);
        return switch (servers.topology()) {
            case SINGLE -> primaries.create(servers.hosts().get(0));
            case SENTINEL ->
                RoutedConnector.sentinel(
                        servers.hosts(), List.of(), servers.master(), sentinels, primaries, time, timeout);
            case CLUSTER ->
                RoutedConnector.cluster(servers.hosts(), List.of(), servers::hosts, primaries, time, timeout);
        };
    }

    private static NodeConnector node(RedisEndpoint endpoint, TimeSource time, long operationTimeout) {
        return new JedisConnector(new OwnConnectionPool(endpoint, time), time, operationTimeout);
    }
}
