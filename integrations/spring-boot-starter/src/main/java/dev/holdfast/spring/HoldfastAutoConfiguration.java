package dev.holdfast.spring;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.Require;
import dev.holdfast.lock.micrometer.LockMetrics;
import io.micrometer.core.instrument.binder.MeterBinder;
import java.util.List;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.core.env.Environment;

/**
 * Configures a {@link LockClient} from the {@code holdfast.*} properties, the {@link DistributedLock} annotation,
 * metrics and a health indicator. A {@code LockClient} bean of the application replaces the default one.
 */
@AutoConfiguration
@Import(LockAnnotationConfiguration.class)
public final class HoldfastAutoConfiguration {
    HoldfastAutoConfiguration() {}

    /** A bean, so that Spring closes it after the client. */
    @Bean
    ApplicationConnections holdfastConnections(ApplicationContext context) {
        return new ApplicationConnections(context);
    }

    /** Spring closes the client after web servers and schedulers have stopped. Closing waits for annotated methods. */
    @Bean
    @ConditionalOnMissingBean
    LockClient lockClient(ApplicationConnections connections) {
        return connections.open(LockProviders::all);
    }

    /** Micrometer metrics. */
    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(MeterBinder.class)
    static final class Metrics {
        @Bean
        @ConditionalOnMissingBean
        LockMetrics holdfastMetrics(LockClient client) {
            return LockMetrics.of(client);
        }
    }

    /** The health indicator for Spring Boot 3. */
    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(name = "org.springframework.boot.actuate.health.HealthIndicator")
    @ConditionalOnProperty(name = "management.health.holdfast.enabled", matchIfMissing = true)
    static final class Boot3Health {
        @Bean
        @ConditionalOnMissingBean(name = "holdfastHealthIndicator")
        org.springframework.boot.actuate.health.HealthIndicator holdfastHealthIndicator(
                LockClient client, Environment environment) {
            List<Require> requirements = new HoldfastProperties(environment).requirements();
            return () -> {
                LockHealth health = LockHealth.check(client, requirements);
                return org.springframework.boot.actuate.health.Health.status(health.status())
                        .withDetails(health.details())
                        .build();
            };
        }
    }

    /** The health indicator for Spring Boot 4. */
    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(name = "org.springframework.boot.health.contributor.HealthIndicator")
    @ConditionalOnProperty(name = "management.health.holdfast.enabled", matchIfMissing = true)
    static final class Boot4Health {
        @Bean
        @ConditionalOnMissingBean(name = "holdfastHealthIndicator")
        org.springframework.boot.health.contributor.HealthIndicator holdfastHealthIndicator(
                LockClient client, Environment environment) {
            List<Require> requirements = new HoldfastProperties(environment).requirements();
            return () -> {
                LockHealth health = LockHealth.check(client, requirements);
                return org.springframework.boot.health.contributor.Health.status(health.status())
                        .withDetails(health.details())
                        .build();
            };
        }
    }
}
