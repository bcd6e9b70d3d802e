package dev.holdfast.quarkus.internal;

import jakarta.enterprise.context.BeforeDestroyed;
import jakarta.enterprise.inject.spi.Bean;
import jakarta.enterprise.inject.spi.BeanManager;
import jakarta.enterprise.inject.spi.ObserverMethod;
import java.util.stream.StreamSupport;
import org.eclipse.microprofile.config.Config;
import org.jspecify.annotations.Nullable;

/** The connectors of Quarkus Messaging, such as Kafka's. */
public final class Connectors {
    private static final String QUALIFIER = "org.eclipse.microprofile.reactive.messaging.spi.Connector";

    private Connectors() {}

    /**
     * Stops the connectors now, with the event that they would receive only after the client has closed. Pausing the
     * channels is not enough, because a message that waits for its lock would still fail. A connector also stops its
     * producers, so an application without consumers keeps its connectors.
     */
    public static void stopConsumers(BeanManager beans, Config config) {
        if (StreamSupport.stream(config.getPropertyNames().spliterator(), false)
                .noneMatch(key -> key.startsWith("mp.messaging.incoming."))) {
            return;
        }
        Object event = new Object();
        for (ObserverMethod<Object> observer :
                beans.resolveObserverMethods(event, BeforeDestroyed.Literal.APPLICATION)) {
            if (isConnector(observer.getDeclaringBean())) {
                observer.notify(event);
            }
        }
    }

    private static boolean isConnector(@Nullable Bean<?> bean) {
        return bean != null
                && bean.getQualifiers().stream()
                        .anyMatch(qualifier ->
                                qualifier.annotationType().getName().equals(QUALIFIER));
    }
}
