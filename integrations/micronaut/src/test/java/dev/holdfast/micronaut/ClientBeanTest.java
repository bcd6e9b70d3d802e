package dev.holdfast.micronaut;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.micrometer.LockMetrics;
import dev.holdfast.lock.testing.Wait;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.micronaut.context.ApplicationContext;
import io.micronaut.context.annotation.Context;
import io.micronaut.context.annotation.Factory;
import io.micronaut.context.annotation.Requires;
import io.micronaut.context.event.ShutdownEvent;
import io.micronaut.context.event.StartupEvent;
import io.micronaut.runtime.event.annotation.EventListener;
import jakarta.inject.Singleton;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class ClientBeanTest {
    private static final LockRequest LOCK = LockRequest.of("lock");

    @Factory
    static class Application {
        @Context
        @Requires(property = "own-client")
        LockClient client() {
            return LockProviders.open("memory:?namespace=own");
        }

        @Singleton
        @Requires(property = "registry")
        MeterRegistry registry() {
            return new SimpleMeterRegistry();
        }
    }

    @Singleton
    @Requires(property = "own-metrics")
    static class OwnMetrics {
        @EventListener
        void bind(StartupEvent event) {
            LockMetrics.of(event.getSource().getBean(LockClient.class))
                    .groupedBy(name -> "all")
                    .bindTo(event.getSource().getBean(MeterRegistry.class));
        }
    }

    @Singleton
    @Requires(property = "last-work")
    static class LastWork {
        boolean ran;

        @EventListener
        void run(ShutdownEvent event) throws InterruptedException {
            ran = event.getSource().getBean(LockClient.class).tryRun(LOCK, lease -> {});
        }
    }

    @Test
    void propertiesConfigureTheClient() {
        try (ApplicationContext context = ApplicationContext.run(Map.of(
                "holdfast.uri", "memory:?namespace=uri",
                "holdfast.options.namespace", "shop",
                "holdfast.options.closeTimeout", "1s"))) {
            assertThat(context.getBean(LockClient.class).namespace()).isEqualTo("shop");
        }
    }

    @Test
    void startupFailsWithoutAUri() {
        assertThatThrownBy(() -> ApplicationContext.run(Map.of())).hasMessageContaining("holdfast.uri is not set");
    }

    @Test
    void startupFailsForAnUnknownKey() {
        assertThatThrownBy(() -> ApplicationContext.run(Map.of("own-client", true, "holdfast.pasword", "secret")))
                .hasMessageContaining("holdfast.pasword is unknown")
                .hasMessageNotContaining("secret");
    }

    @Test
    void ownClientReplacesTheDefaultAndIsClosed() {
        LockClient client;
        try (ApplicationContext context =
                ApplicationContext.run(Map.of("own-client", true, "holdfast.uri", "redis://unused"))) {
            client = context.getBean(LockClient.class);
            assertThat(client.namespace()).isEqualTo("own");
        }
        assertThatThrownBy(() -> client.acquire(LOCK)).hasMessageContaining("closed");
    }

    @Test
    void requirementsAreReadForAnOwnClient() {
        assertThatThrownBy(() -> ApplicationContext.run(
                        Map.of("own-client", true, "holdfast.require", List.of("reentrant", "unheard-of"))))
                .hasMessageContaining("\"unheard-of\"");
    }

    @Test
    void clientClosesAfterTheApplicationsListeners() {
        LastWork work;
        try (ApplicationContext context =
                ApplicationContext.run(Map.of("holdfast.uri", "memory:", "last-work", true))) {
            work = context.getBean(LastWork.class);
        }
        assertThat(work.ran).isTrue();
    }

    @Test
    void registryReceivesTheMetrics() {
        try (ApplicationContext context = ApplicationContext.run(Map.of("holdfast.uri", "memory:", "registry", true))) {
            assertThat(context.getBean(MeterRegistry.class)
                            .find("holdfast.lock.held")
                            .gauge())
                    .isNotNull();
        }
    }

    @Test
    void ownMetricsReplaceTheDefault() throws Exception {
        try (ApplicationContext context =
                ApplicationContext.run(Map.of("holdfast.uri", "memory:", "registry", true, "own-metrics", true))) {
            context.getBean(LockClient.class).run(LOCK, lease -> {});
            MeterRegistry registry = context.getBean(MeterRegistry.class);
            Wait.until("the meters exist", () -> !registry.getMeters().isEmpty());
            assertThat(registry.getMeters())
                    .extracting(meter -> meter.getId().getTag("lock"))
                    .containsOnly("all");
        }
    }
}
