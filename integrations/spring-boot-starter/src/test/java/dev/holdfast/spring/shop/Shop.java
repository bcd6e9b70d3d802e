package dev.holdfast.spring.shop;

import java.util.UUID;
import java.util.stream.Stream;
import org.springframework.boot.Banner;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.data.redis.autoconfigure.DataRedisAutoConfiguration;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.io.DefaultResourceLoader;

/**
 * The application that the starter's tests run: Tomcat, JPA, Flyway, health indicators and metrics, with Spring Boot's
 * defaults. It uses an embedded H2 database unless a test sets {@code spring.datasource.url}.
 *
 * <p>The actuator's HTTP endpoints are absent, because the starter compiles against Boot 3's jar of the same name.
 */
@Configuration(proxyBeanMethods = false)
@EnableAutoConfiguration(exclude = DataRedisAutoConfiguration.class)
public class Shop {
    public static final String BOOT3_ACTUATOR = "org.springframework.boot.actuate";
    public static final String REDIS_PROVIDER = "dev.holdfast.lock.redis";
    public static final String MYSQL_PROVIDER = "dev.holdfast.lock.mysql";
    public static final String POSTGRESQL_PROVIDER = "dev.holdfast.lock.postgresql";
    public static final String MONGODB_PROVIDER = "dev.holdfast.lock.mongodb";

    Shop() {}

    /** Returns a builder for the application with additional beans, and with PostgreSQL as its only provider. */
    public static SpringApplicationBuilder with(Class<?>... beans) {
        return new SpringApplicationBuilder(Shop.class)
                .sources(beans)
                .resourceLoader(hiding(REDIS_PROVIDER, MYSQL_PROVIDER, MONGODB_PROVIDER))
                .bannerMode(Banner.Mode.OFF)
                .registerShutdownHook(false)
                .properties("server.address=127.0.0.1", "server.port=0");
    }

    /** Returns a builder like {@link #with}, without Tomcat and with a lock server of its own in memory. */
    public static SpringApplicationBuilder withoutServers(Class<?>... beans) {
        return with(beans).web(WebApplicationType.NONE).properties("holdfast.uri=memory://" + UUID.randomUUID());
    }

    /** Returns a resource loader that hides packages from the application's conditions. */
    public static DefaultResourceLoader hiding(String... packages) {
        return new DefaultResourceLoader(new FilteredClassLoader(
                Stream.concat(Stream.of(BOOT3_ACTUATOR), Stream.of(packages)).toArray(String[]::new)));
    }
}
