package dev.holdfast.spring.internal.connection;

import dev.holdfast.lock.Credentials;
import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockOptions;
import java.util.Collection;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.springframework.data.redis.connection.NamedNode;
import org.springframework.data.redis.connection.RedisClusterConfiguration;
import org.springframework.data.redis.connection.RedisConfiguration;
import org.springframework.data.redis.connection.RedisConfiguration.WithAuthentication;
import org.springframework.data.redis.connection.RedisNode;
import org.springframework.data.redis.connection.RedisSentinelConfiguration;
import org.springframework.data.redis.connection.RedisStandaloneConfiguration;

/** Translates the settings of Spring Data Redis into the options for the Redis provider's own connections. */
final class RedisConnectionSettings {
    private RedisConnectionSettings() {}

    /** Returns the options for a single server, Sentinel or a Cluster, without the login. */
    static LockOptions of(RedisConfiguration servers, boolean tls) {
        LockOptions.Builder options;
        if (servers instanceof RedisClusterConfiguration cluster) {
            options = hosts("redis-cluster", cluster.getClusterNodes());
        } else if (servers instanceof RedisSentinelConfiguration sentinels) {
            options = of(sentinels);
        } else if (servers instanceof RedisStandaloneConfiguration server) {
            options = LockOptions.builder("redis")
                    .host(server.getHostName(), server.getPort())
                    .path(Integer.toString(server.getDatabase()));
        } else {
            throw unknown(servers);
        }
        return options.option("tls", Boolean.toString(tls)).build();
    }

    static LockConfigurationException unknown(RedisConfiguration servers) {
        return ApplicationConnections.noUri(
                "the Redis settings " + servers.getClass().getName() + " cannot be reused");
    }

    private static LockOptions.Builder of(RedisSentinelConfiguration sentinels) {
        LockOptions.Builder options = hosts("redis-sentinel", sentinels.getSentinels())
                .path(Integer.toString(sentinels.getDatabase()))
                .option("master", masterName(sentinels));
        Optional.ofNullable(sentinels.getSentinelUsername())
                .filter(user -> !user.equals("default")
                        || sentinels.getSentinelPassword().isPresent())
                .ifPresent(user -> options.option("sentinel-user", user));
        sentinels
                .getSentinelPassword()
                .map(String::new)
                .ifPresent(password -> options.option("sentinel-password", password));
        return options;
    }

    static String masterName(RedisSentinelConfiguration sentinels) {
        NamedNode master = sentinels.getMaster();
        return Objects.requireNonNull(master == null ? null : master.getName(), "spring.data.redis.sentinel.master");
    }

    private static LockOptions.Builder hosts(String scheme, Collection<RedisNode> nodes) {
        LockOptions.Builder options = LockOptions.builder(scheme);
        for (RedisNode node : nodes) {
            options.host(Objects.requireNonNull(node.getHost()), Objects.requireNonNull(node.getPort()));
        }
        return options;
    }

    static Credentials login(RedisConfiguration servers) {
        return servers instanceof WithAuthentication login
                ? login(login.getUsername(), login.getPassword().toOptional().orElse(null))
                : login(null, null);
    }

    static Credentials login(@Nullable String user, char @Nullable [] password) {
        String secret = password == null ? "" : new String(password);
        // A connection without a login has the user "default".
        return new Credentials(user == null || (user.equals("default") && secret.isEmpty()) ? "" : user, secret);
    }
}
