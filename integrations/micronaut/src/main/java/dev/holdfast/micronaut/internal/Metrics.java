package dev.holdfast.micronaut.internal;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.micrometer.LockMetrics;
import io.micrometer.core.instrument.MeterRegistry;
import io.micronaut.context.annotation.Requires;
import io.micronaut.context.event.ApplicationEventListener;
import io.micronaut.context.event.StartupEvent;
import io.micronaut.core.annotation.Order;
import io.micronaut.core.order.Ordered;
import jakarta.inject.Singleton;

/**
 * Binds the metrics of all clients. Doing so while the client or the registry is created could close a cycle, because
 * the application's beans can make either depend on the other.
 */
@Singleton
@Order(Ordered.HIGHEST_PRECEDENCE)
@Requires(classes = MeterRegistry.class)
@Requires(beans = MeterRegistry.class, missingBeans = LockMetrics.class)
final class Metrics implements ApplicationEventListener<StartupEvent> {
    @Override
    public void onApplicationEvent(StartupEvent event) {
        MeterRegistry registry = event.getSource().getBean(MeterRegistry.class);
        for (LockClient client : event.getSource().getBeansOfType(LockClient.class)) {
            LockMetrics.of(client).bindTo(registry);
        }
    }
}
