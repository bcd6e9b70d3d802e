package shop;

import dev.holdfast.lock.*;
import io.micronaut.configuration.kafka.ConsumerRegistry;
import io.micronaut.context.annotation.*;
import io.micronaut.context.event.ShutdownEvent;
import io.micronaut.runtime.event.annotation.EventListener;

/** An application's own client, which it also closes itself. */
@Factory
class Locks {
    @Context
    LockClient open(@Value("${locks.uri}") String uri) {
        return LockProviders.open(uri);
    }

    @EventListener
    void close(ShutdownEvent event) {
        event.getSource().destroyBean(ConsumerRegistry.class);   // waits for the messages of the last poll
        event.getSource().getBean(LockClient.class).close();
    }
}
