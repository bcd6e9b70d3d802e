package dev.holdfast.micronaut.internal;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.micrometer.LockMetrics;
import dev.holdfast.lock.micrometer.internal.Bindings;
import io.micrometer.core.instrument.MeterRegistry;
import io.micronaut.context.BeanContext;
import io.micronaut.context.annotation.Requires;
import io.micronaut.context.event.ApplicationEventListener;
import io.micronaut.context.event.StartupEvent;
import io.micronaut.core.annotation.Order;
import io.micronaut.core.order.Ordered;
import io.micronaut.inject.BeanDefinition;
import jakarta.inject.Singleton;

/**
 * Binds the metrics of each client that has none at the end of startup. Doing so while the client or the registry is created could close a cycle, because
 * the application's beans can make either depend on the other.
 */
@Singleton
@Order(Ordered.LOWEST_PRECEDENCE)
@Requires(classes = MeterRegistry.class)
@Requires(beans = MeterRegistry.class)
final class Metrics implements ApplicationEventListener<StartupEvent> {
    @Override
    public void onApplicationEvent(StartupEvent event) {
        BeanContext beans = event.getSource();
        MeterRegistry registry = beans.getBean(MeterRegistry.class);
        beans.getBeanDefinitions(LockClient.class).stream()
                .filter(BeanDefinition::isSingleton)
                .map(beans::getBean)
                .filter(client -> !Bindings.exist(client))
                .forEach(client -> LockMetrics.of(client).bindTo(registry));
    }
}
