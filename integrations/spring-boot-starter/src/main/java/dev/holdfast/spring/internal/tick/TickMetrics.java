package dev.holdfast.spring.internal.tick;

import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.TimeGauge;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.springframework.beans.factory.BeanFactory;

/**
 * Publishes the times of a job's last ticks. One instance cannot know that a tick was missed, but an alert can compare these
 * times across all. Loaded only with Micrometer.
 */
public final class TickMetrics {
    private TickMetrics() {}

    public static void bind(TickLog log, String job, BeanFactory beans) {
        beans.getBeanProvider(MeterRegistry.class)
                .ifUnique(registry -> Map.of("started", log.started, "blocked", log.blocked)
                        .forEach((outcome, series) -> TimeGauge.builder(
                                        "holdfast.tick.last", series, TimeUnit.SECONDS, TickLog.Series::lastEpochSecond)
                                .description("The scheduled time of a job's last tick with this outcome")
                                .tags("method", job, "outcome", outcome)
                                .register(registry)));
    }
}
