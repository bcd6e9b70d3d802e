package dev.holdfast.spring.internal.connection;

import dev.holdfast.lock.redis.LettuceLockProvider;
import dev.holdfast.lock.spi.LockProvider;
import io.lettuce.core.AbstractRedisClient;
import io.lettuce.core.ClientOptions;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisCredentialsProvider;
import io.lettuce.core.RedisURI;
import io.lettuce.core.cluster.ClusterClientOptions;
import io.lettuce.core.cluster.ClusterTopologyRefreshOptions;
import io.lettuce.core.cluster.RedisClusterClient;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.springframework.data.redis.connection.RedisClusterConfiguration;
import org.springframework.data.redis.connection.RedisConfiguration;
import org.springframework.data.redis.connection.RedisNode;
import org.springframework.data.redis.connection.RedisSentinelConfiguration;
import org.springframework.data.redis.connection.RedisSocketConfiguration;
import org.springframework.data.redis.connection.RedisStandaloneConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceClientConfiguration;
import org.springframework.data.redis.connection.lettuce.RedisCredentialsProviderFactory;

/**
 * A Lettuce client with the settings and threads of the application's connection factory. The factory's own client is
 * unsuitable, because Spring shuts it down before it closes the lock client, which then could not release its locks.
 */
final class LettuceConnections implements AutoCloseable {
    private final LettuceClientConfiguration settings;
    private final RedisCredentialsProviderFactory credentials;
    private final AbstractRedisClient client;
    private final LockProvider provider;

    LettuceConnections(LettuceSettings factory) {
        settings = factory.client();
        credentials =
                settings.getRedisCredentialsProviderFactory().orElseGet(() -> new RedisCredentialsProviderFactory() {});
        if (factory.servers() instanceof RedisClusterConfiguration cluster) {
            RedisClusterClient members = clusterClient(cluster);
            client = members;
            provider = LettuceLockProvider.on(members);
        } else {
            RedisURI uri = uri(factory.servers());
            RedisClient server =
                    settings.getClientResources().map(RedisClient::create).orElseGet(RedisClient::create);
            settings.getClientOptions().ifPresent(server::setOptions);
            client = server;
            provider = LettuceLockProvider.on(server, uri);
        }
    }

    LockProvider provider() {
        return provider;
    }

    private RedisClusterClient clusterClient(RedisClusterConfiguration cluster) {
        List<RedisURI> seeds = cluster.getClusterNodes().stream()
                .map(node -> configure(address(node), credentials.createCredentialsProvider(cluster)))
                .toList();
        RedisClusterClient members = settings.getClientResources()
                .map(resources -> RedisClusterClient.create(resources, seeds))
                .orElseGet(() -> RedisClusterClient.create(seeds));
        // The provider follows the topology by itself.
        members.setOptions(
                ClusterClientOptions.builder(settings.getClientOptions().orElseGet(ClientOptions::create))
                        .topologyRefreshOptions(ClusterTopologyRefreshOptions.create())
                        .build());
        return members;
    }

    private RedisURI uri(RedisConfiguration servers) {
        if (servers instanceof RedisSentinelConfiguration sentinels) {
            RedisURI.Builder uri = RedisURI.builder()
                    .withSentinelMasterId(RedisConnectionSettings.masterName(sentinels))
                    .withDatabase(sentinels.getDatabase());
            for (RedisNode node : sentinels.getSentinels()) {
                uri.withSentinel(configure(address(node), credentials.createSentinelCredentialsProvider(sentinels)));
            }
            return configure(uri, credentials.createCredentialsProvider(sentinels));
        }
        if (servers instanceof RedisSocketConfiguration socket) {
            return configure(
                    RedisURI.Builder.socket(socket.getSocket()).withDatabase(socket.getDatabase()),
                    credentials.createCredentialsProvider(socket));
        }
        if (!(servers instanceof RedisStandaloneConfiguration server)) {
            throw RedisConnectionSettings.unknown(servers);
        }
        return configure(
                RedisURI.Builder.redis(server.getHostName(), server.getPort()).withDatabase(server.getDatabase()),
                credentials.createCredentialsProvider(server));
    }

    private static RedisURI.Builder address(RedisNode node) {
        return RedisURI.Builder.redis(Objects.requireNonNull(node.getHost()), Objects.requireNonNull(node.getPort()));
    }

    private RedisURI configure(RedisURI.Builder builder, @Nullable RedisCredentialsProvider login) {
        RedisURI uri = builder.withTimeout(settings.getCommandTimeout()).build();
        uri.setSsl(settings.isUseSsl());
        uri.setStartTls(settings.isStartTls());
        uri.setVerifyPeer(settings.getVerifyMode());
        settings.getClientName().ifPresent(uri::setClientName);
        if (login != null) {
            uri.setCredentialsProvider(login);
        }
        return uri;
    }

    /** Shuts down this client. Threads that it shares with the application keep running. */
    @Override
    public void close() {
        client.shutdown(settings.getShutdownQuietPeriod(), settings.getShutdownTimeout());
    }
}
