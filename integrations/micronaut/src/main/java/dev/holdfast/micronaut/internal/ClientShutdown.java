package dev.holdfast.micronaut.internal;

import dev.holdfast.lock.LockClient;
import io.micronaut.configuration.kafka.ConsumerRegistry;
import io.micronaut.context.BeanContext;
import io.micronaut.context.annotation.Requires;
import io.micronaut.context.event.ApplicationEventListener;
import io.micronaut.context.event.ShutdownEvent;
import io.micronaut.core.annotation.Order;
import io.micronaut.core.order.Ordered;
import jakarta.inject.Singleton;

/** Closes the clients after the application's listeners, and before any bean that a running job needs is destroyed. */
@Singleton
@Order(Ordered.LOWEST_PRECEDENCE)
final class ClientShutdown implements ApplicationEventListener<ShutdownEvent> {
    @Override
    public void onApplicationEvent(ShutdownEvent event) {
        BeanContext beans = event.getSource();
        try {
            beans.findBean(KafkaConsumers.class).ifPresent(consumers -> consumers.stop(beans));
        } finally {
            beans.getActiveBeanRegistrations(LockClient.class)
                    .forEach(client -> client.getBean().close());
        }
    }

    @Singleton
    @Requires(classes = ConsumerRegistry.class)
    static final class KafkaConsumers {
        /**
         * Waits for the messages of the last poll. On a closed client they would fail, and Micronaut would commit their
         * offsets. Neither pausing the consumers nor a graceful shutdown prevents that.
         */
        void stop(BeanContext beans) {
            beans.destroyBean(ConsumerRegistry.class);
        }
    }
}
