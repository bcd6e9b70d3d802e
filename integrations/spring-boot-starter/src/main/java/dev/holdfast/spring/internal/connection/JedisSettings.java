package dev.holdfast.spring.internal.connection;

import dev.holdfast.lock.Credentials;
import dev.holdfast.lock.LockOptions;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.DirectFieldAccessor;
import org.springframework.data.redis.connection.RedisConfiguration;
import org.springframework.data.redis.connection.jedis.JedisConnectionFactory;
import redis.clients.jedis.JedisClientConfig;
import redis.clients.jedis.RedisCredentials;

/** The settings with which a Jedis connection factory really connects. */
final class JedisSettings {
    private final RedisConfiguration servers;
    private final boolean tls;
    /** The result of the application's customizer, if it has one. */
    private final @Nullable JedisClientConfig customized;

    @SuppressWarnings({"deprecation", "removal"}) // Spring Data 3 has no other getter for the customizer
    JedisSettings(JedisConnectionFactory factory) {
        RedisConfiguration cluster = factory.getClusterConfiguration();
        RedisConfiguration sentinels = factory.getSentinelConfiguration();
        servers = Objects.requireNonNull(
                cluster != null ? cluster : sentinels != null ? sentinels : factory.getStandaloneConfiguration());
        customized = factory.getClientConfiguration().getCustomizer().isPresent()
                ? (JedisClientConfig) new DirectFieldAccessor(factory).getPropertyValue("clientConfig")
                : null;
        tls = factory.isUseSsl() || (customized != null && (customized.isSsl() || customized.getSslOptions() != null));
    }

    RedisConfiguration servers() {
        return servers;
    }

    boolean mapsAddresses() {
        return customized != null && customized.getHostAndPortMapper() != null;
    }

    /** Returns the servers as options, without the login. */
    LockOptions options() {
        return RedisConnectionSettings.of(servers, tls);
    }

    /** Returns the login of the factory's next connection. */
    Credentials login() {
        if (customized == null) {
            return RedisConnectionSettings.login(servers);
        }
        RedisCredentials login = customized.getCredentialsProvider().get();
        return RedisConnectionSettings.login(login.getUser(), login.getPassword());
    }
}
