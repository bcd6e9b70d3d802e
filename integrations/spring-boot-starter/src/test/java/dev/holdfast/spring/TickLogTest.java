package dev.holdfast.spring;

import static java.time.Duration.ofHours;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.HoldModel;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.internal.memory.MemoryServer;
import dev.holdfast.lock.testing.Wait;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests what the log and the meters say about the ticks of cron jobs. */
@Isolated("other applications log to the same logger, and reset it")
@Timeout(60)
class TickLogTest {
    private final MemoryServer server = MemoryServer.create();

    @AutoClose
    private final StarterMessages log = new StarterMessages();

    @AutoClose
    private final LockClient other = client();

    private LockClient client() {
        return LockProviders.open(JobInstance.shared(server, HoldModel.LEASE), LockOptions.parse("memory:"));
    }

    private JobInstance start(Class<?> job) {
        return new JobInstance(client(), () -> {}, job, SimpleMeterRegistry.class);
    }

    private void await(String message) throws Exception {
        Wait.until(message, () -> !log.startingWith(message).isEmpty());
    }

    private static long lastTick(JobInstance instance, String outcome) {
        return (long) instance.context
                .getBean(MeterRegistry.class)
                .get("holdfast.tick.last")
                .tag("outcome", outcome)
                .timeGauge()
                .value(TimeUnit.SECONDS);
    }

    @ParameterizedTest
    @ValueSource(
            classes = {
                TicksTest.Hourly.class,
                TickShapesTest.AsMono.class,
                TickShapesTest.OnExecutor.class,
                TickShapesTest.TwoNames.class
            })
    void aBlockedTickIsAWarningEvenAfterAHealthySkip(Class<?> job) throws Exception {
        try (JobInstance first = start(job);
                JobInstance second = start(job)) {
            first.tick(Duration.ZERO);
            await("INFO Running the tick 2027-01-05T12:00:00Z of " + job.getName() + ".run");
            second.tick(Duration.ZERO);
            await("INFO Skipped " + job.getName() + ".run, because another instance has taken the tick");
            assertThat(log.startingWith("")).hasSize(2);

            try (Lease stuck = other.acquire(LockRequest.of("job").label("stuck-host"))) {
                second.tick(ofHours(1));
                await("WARNING");
            }

            assertThat(log.startingWith("WARNING"))
                    .singleElement()
                    .asString()
                    .contains(
                            "tick 2027-01-05T13:00:00Z",
                            "[job] is held by stuck-host, which asked for it at 20",
                            "unless another instance");
            long noon = JobInstance.NOON.getEpochSecond();
            assertThat(lastTick(first, "started")).isEqualTo(noon);
            assertThat(lastTick(first, "blocked")).isZero();
            assertThat(lastTick(second, "started")).isZero();
            assertThat(lastTick(second, "blocked")).isEqualTo(noon + 3600);

            first.tick(ofHours(1).plusSeconds(5));
            await("INFO Running the tick 2027-01-05T13:00:00Z");
            assertThat(lastTick(first, "started")).isEqualTo(lastTick(second, "blocked"));
        }
    }

    @Test
    void aFrequentJobLogsEachOutcomeOnceAMinute() throws Exception {
        try (JobInstance instance = start(TicksTest.EachSecond.class)) {
            for (int second = 0; second < 70; second++) {
                instance.tick(ofSeconds(second));
            }
            try (Lease stuck = other.acquire(LockRequest.of("job"))) {
                for (int second = 70; second < 100; second++) {
                    instance.tick(ofSeconds(second));
                }
            }
            assertThat(log.startingWith("INFO Running")).hasSize(2);
            assertThat(log.startingWith("WARNING")).hasSize(1);
            assertThat(lastTick(instance, "blocked")).isEqualTo(JobInstance.NOON.getEpochSecond() + 99);
        }
    }

    @Test
    void eachTenantsRunIsLogged() {
        try (JobInstance instance =
                new JobInstance(client(), () -> {}, TicksTest.ForTenant.class, TicksTest.EachTenant.class)) {
            instance.tick(Duration.ZERO);
        }
        assertThat(log.startingWith("INFO Running"))
                .satisfiesExactly(
                        line -> assertThat(line).contains("job:a"),
                        line -> assertThat(line).contains("job:b"),
                        line -> assertThat(line).contains("job:c"));
    }
}
