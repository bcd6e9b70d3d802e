package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.micrometer.LockMetrics;
import dev.holdfast.lock.testing.Wait;
import io.micrometer.core.instrument.MeterRegistry;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.micrometer.metrics.autoconfigure.MetricsAutoConfiguration;
import org.springframework.boot.micrometer.metrics.autoconfigure.export.simple.SimpleMetricsExportAutoConfiguration;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.Bean;

/** Runs the {@code LockMetrics} bean of integrations/micrometer/README.md. */
class MetricsBeanTest {
    static class Application {
        @Bean
        LockMetrics lockMetrics(LockClient locks) {
            return LockMetrics.of(locks).groupedBy(name -> name.startsWith("sku:") ? "sku" : "other");
        }
    }

    @Test
    void thePageShowsThisBean() throws Exception {
        String source = Files.readString(Path.of("src/test/java/dev/holdfast/spring/MetricsBeanTest.java"));
        int start = source.indexOf("@Bean");
        assertThat(Files.readString(Path.of("../micrometer/README.md")))
                .containsIgnoringWhitespaces(source.substring(start, source.indexOf('}', start) + 1));
    }

    @Test
    void aHoldAppearsOnlyUnderItsTag() {
        new ApplicationContextRunner()
                .withConfiguration(AutoConfigurations.of(
                        HoldfastAutoConfiguration.class,
                        MetricsAutoConfiguration.class,
                        SimpleMetricsExportAutoConfiguration.class))
                .withUserConfiguration(Application.class)
                .withPropertyValues("holdfast.uri=memory://metrics-bean")
                .run(context -> {
                    MeterRegistry registry = context.getBean(MeterRegistry.class);
                    try (Lease lease = context.getBean(LockClient.class).acquire(LockRequest.of("sku:42"))) {
                        Wait.until(
                                "the grant of " + lease + " is counted",
                                () -> registry.find("holdfast.lock.acquire")
                                                .tags("lock", "sku", "outcome", "acquired")
                                                .timer()
                                        != null);
                        assertThat(registry.get("holdfast.lock.held.longest").timeGauges())
                                .extracting(gauge -> gauge.getId().getTag("lock"))
                                .containsExactly("sku");
                    }
                });
    }
}
