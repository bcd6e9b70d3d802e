package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatNoException;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.spring.recipes.TestRedis;
import dev.holdfast.spring.shop.Shop;
import org.junit.jupiter.api.Test;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.data.redis.autoconfigure.DataRedisAutoConfiguration;
import org.springframework.boot.jdbc.autoconfigure.DataSourceAutoConfiguration;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.testcontainers.lifecycle.TestcontainersLifecycleApplicationContextInitializer;
import org.springframework.boot.testcontainers.service.connection.ServiceConnection;
import org.springframework.boot.testcontainers.service.connection.ServiceConnectionAutoConfiguration;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.postgresql.PostgreSQLContainer;

/** Without a URI, the starter locks in the container that {@code @ServiceConnection} gives the application. */
class ServiceConnectionIT {
    static class TestDatabase {
        /** The image's stand-in has only the default user, and lacks the log lines that Testcontainers waits for. */
        @Bean
        @ServiceConnection
        PostgreSQLContainer postgres() {
            PostgreSQLContainer container = new PostgreSQLContainer("postgres:17") {
                @Override
                protected void waitUntilContainerStarted() {
                    assertThatNoException()
                            .isThrownBy(() -> createConnection("").close());
                }
            };
            return container.withUsername("postgres");
        }
    }

    @Test
    void locksInPostgres() {
        application(DataSourceAutoConfiguration.class, Shop.REDIS_PROVIDER)
                .withUserConfiguration(TestDatabase.class)
                .run(context -> assertLocksAt(context, "postgresql://postgres:test@" + address(context) + "/test"));
    }

    @Test
    void locksInRedis() {
        application(DataRedisAutoConfiguration.class, Shop.POSTGRESQL_PROVIDER)
                .withUserConfiguration(TestRedis.class)
                .run(context -> assertLocksAt(context, "redis://" + address(context)));
    }

    private static ApplicationContextRunner application(Class<?> connection, String hiddenProvider) {
        return new ApplicationContextRunner()
                .withClassLoader(new FilteredClassLoader(
                        Shop.BOOT3_ACTUATOR, Shop.MYSQL_PROVIDER, Shop.MONGODB_PROVIDER, hiddenProvider))
                .withInitializer(new TestcontainersLifecycleApplicationContextInitializer())
                .withPropertyValues("holdfast.uri=")
                .withConfiguration(AutoConfigurations.of(
                        ServiceConnectionAutoConfiguration.class, connection, HoldfastAutoConfiguration.class));
    }

    private static String address(ApplicationContext context) {
        GenericContainer<?> container = context.getBean(GenericContainer.class);
        return container.getHost() + ":" + container.getFirstMappedPort();
    }

    private static void assertLocksAt(ApplicationContext context, String uri) throws InterruptedException {
        LockRequest job = LockRequest.of("job");
        try (LockClient rival = LockProviders.open(uri)) {
            context.getBean(LockClient.class)
                    .run(job, lease -> assertThat(rival.tryAcquire(job)).isEmpty());
        }
    }
}
