package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockClient;
import dev.holdfast.spring.shop.Shop;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.MappingSocketAddressResolver;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.Set;
import java.util.function.Function;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.data.redis.autoconfigure.DataRedisAutoConfiguration;
import org.springframework.boot.data.redis.autoconfigure.DataRedisConnectionDetails;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.data.redis.connection.RedisSentinelConfiguration;
import org.springframework.data.redis.connection.RedisStandaloneConfiguration;
import org.springframework.data.redis.connection.jedis.JedisClientConfiguration;
import org.springframework.data.redis.connection.jedis.JedisConnectionFactory;
import org.springframework.data.redis.connection.lettuce.LettuceClientConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

/** Tests that startup asks for {@code holdfast.uri} if the application's Redis settings name two places. */
class RedisAddressTest {
    private static final String HOST = "127.0.0.1";

    private final ApplicationContextRunner application = new ApplicationContextRunner()
            .withClassLoader(new FilteredClassLoader(
                    Shop.BOOT3_ACTUATOR, Shop.POSTGRESQL_PROVIDER, Shop.MYSQL_PROVIDER, Shop.MONGODB_PROVIDER))
            .withConfiguration(AutoConfigurations.of(HoldfastAutoConfiguration.class))
            .withPropertyValues("holdfast.options.connect=lazy");

    /** A bound socket that does not listen refuses connections, and keeps its port from other tests. */
    private final Socket server = new Socket();

    @BeforeEach
    void reservePort() throws IOException {
        server.bind(new InetSocketAddress(InetAddress.getAllByName(HOST)[0], 0));
    }

    @AfterEach
    void freePort() throws IOException {
        server.close();
    }

    @Test
    void aJedisCustomizerThatMapsAddressesIsRefused() {
        JedisClientConfiguration mapping = JedisClientConfiguration.builder()
                .customizeClientConfig(builder -> builder.hostAndPortMapper(address -> address))
                .build();
        assertRefused(with(jedis(mapping)), "maps addresses", url("/0"));
        assertStarts(with(jedis(mapping)).withPropertyValues("holdfast.uri=" + url("/0")));
        assertStarts(with(jedis(JedisClientConfiguration.builder()
                .customizeClientConfig(builder -> builder.clientName("shop"))
                .build())));
    }

    @Test
    void aLettuceResolverThatMapsAddressesIsRefusedUnlessTheLocksUseIt() {
        ClientResources resources = ClientResources.builder()
                .socketAddressResolver(MappingSocketAddressResolver.create(Function.identity()))
                .build();
        try {
            LettuceClientConfiguration mapping = LettuceClientConfiguration.builder()
                    .clientResources(resources)
                    .build();
            assertRefused(with(new LettuceConnectionFactory(standalone(0), mapping)), "maps addresses", url("/0"));
            assertStarts(with(new LettuceConnectionFactory(sentinel(), mapping)));
        } finally {
            resources.shutdown().syncUninterruptibly();
        }
    }

    /** These factories are those of Spring Boot 3.4, which takes only the host, port and login from the URL. */
    @Test
    void aDatabaseInTheUrlThatTheApplicationIgnoresIsRefused() {
        String property = "spring.data.redis.url=" + url("/8");
        ApplicationContextRunner lettuce =
                with(new LettuceConnectionFactory(standalone(3))).withPropertyValues(property);
        assertRefused(lettuce, "names database 8, but the application uses database 3", url("/3"));
        assertRefused(
                with(jedis(JedisClientConfiguration.defaultConfiguration())).withPropertyValues(property),
                "uses database 0",
                url("/0"));
        assertRefused(
                with(new LettuceConnectionFactory(sentinel())).withPropertyValues(property),
                "uses database 0",
                "redis-sentinel://" + HOST + ":" + server.getLocalPort() + "/0?master=shop");
        assertStarts(with(new LettuceConnectionFactory(standalone(3)))
                .withPropertyValues(property, "holdfast.uri=" + url("/3")));
    }

    @Test
    void aUrlThatAgreesOrNamesNoDatabaseOrAnotherServerIsAccepted() {
        for (String url : Set.of(url("/3"), url(""), url("/"), "redis://unused.invalid:6379/8", "")) {
            assertStarts(with(new LettuceConnectionFactory(standalone(3)))
                    .withPropertyValues("spring.data.redis.url=" + url, "spring.data.redis.database=3"));
        }
    }

    @Test
    void springBootsOwnFactoryIsAcceptedAlsoIfABeanOverridesTheUrl() {
        ApplicationContextRunner boot = application
                .withConfiguration(AutoConfigurations.of(DataRedisAutoConfiguration.class))
                .withPropertyValues("spring.data.redis.url=" + url("/8"));
        assertStarts(boot);
        assertStarts(boot.withBean(DataRedisConnectionDetails.class, () -> new DataRedisConnectionDetails() {
            @Override
            public Standalone getStandalone() {
                return Standalone.of(HOST, server.getLocalPort());
            }
        }));
    }

    private String url(String path) {
        return "redis://" + HOST + ":" + server.getLocalPort() + path;
    }

    private RedisStandaloneConfiguration standalone(int database) {
        RedisStandaloneConfiguration standalone = new RedisStandaloneConfiguration(HOST, server.getLocalPort());
        standalone.setDatabase(database);
        return standalone;
    }

    private RedisSentinelConfiguration sentinel() {
        return new RedisSentinelConfiguration("shop", Set.of(HOST + ":" + server.getLocalPort()));
    }

    /** Returns a factory that does not start: Spring Data is built for another Jedis, and its settings suffice. */
    private JedisConnectionFactory jedis(JedisClientConfiguration client) {
        JedisConnectionFactory factory = new JedisConnectionFactory(standalone(0), client);
        factory.setEarlyStartup(false);
        factory.setAutoStartup(false);
        return factory;
    }

    private ApplicationContextRunner with(RedisConnectionFactory factory) {
        return application.withBean(RedisConnectionFactory.class, () -> factory);
    }

    private static void assertStarts(ApplicationContextRunner runner) {
        runner.run(context -> assertThat(context).hasSingleBean(LockClient.class));
    }

    private static void assertRefused(ApplicationContextRunner runner, String reason, String uri) {
        runner.run(context -> assertThat(context)
                .getFailure()
                .rootCause()
                .hasMessageContainingAll(reason, "set holdfast.uri", uri)
                .hasMessageNotContaining("memory:"));
    }
}
