package shop;

import dev.holdfast.lock.*;
import io.quarkus.runtime.*;
import io.smallrye.reactive.messaging.kafka.KafkaConnector;
import jakarta.annotation.Priority;
import jakarta.enterprise.event.Observes;
import jakarta.enterprise.inject.*;
import jakarta.inject.Singleton;
import org.eclipse.microprofile.config.inject.ConfigProperty;

/** An application's own client, which it also closes itself. */
class Locks {
    @Produces @Singleton @Startup
    LockClient open(@ConfigProperty(name = "locks.uri") String uri) {
        return LockProviders.open(uri);
    }

    void close(@Observes @Priority(10_000) ShutdownEvent event, @Any KafkaConnector kafka, LockClient locks) {
        kafka.terminate(event);   // commits the finished messages, and closes the consumers
        locks.close();
    }
}
