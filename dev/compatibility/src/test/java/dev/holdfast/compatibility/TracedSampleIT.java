package dev.holdfast.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Matcher;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Reads the logs, traces, meters and health of two sample instances, on the oldest and the newest Spring Boot. */
@Tag("full")
class TracedSampleIT {
    private static final String SPAN = "SPAN holdfast.lock.acquisition trace=";

    @ParameterizedTest
    @ValueSource(strings = {"boot-3.2", "boot-4"})
    void twoInstancesShowWhatTheirLocksDid(String platform) throws Exception {
        Consumer sample = Consumer.of(platform, "traced-sample");
        try (Servers redis = Servers.start("redis");
                LockClient operator = LockProviders.open(redis.uri());
                SampleInstance a = start(sample, redis, "--management.endpoint.health.group.ready.include=holdfast");
                SampleInstance b = start(sample, redis, "--management.observations.enable.holdfast=false")) {
            a.awaitStart();
            b.awaitStart();
            findTheInstanceThatRanTheJob(a, b, operator);
            findHowLongARequestWaited(a, operator);

            assertThat(a.get("/actuator/metrics/holdfast.lock.acquire"))
                    .contains("outcome")
                    .doesNotContain("provider");
            assertThat(a.get("/actuator/health/ready")).contains("holdfast");
            assertThat(b.get("/actuator/health")).contains("UP").doesNotContain("holdfast");
            assertThat(b.sell().join()).isEqualTo(200);
            assertThat(b.output()).doesNotContain(SPAN);
            assertThat(a.output()).doesNotContain("not eligible");
        }
    }

    private static void findTheInstanceThatRanTheJob(SampleInstance a, SampleInstance b, LockClient operator)
            throws Exception {
        String skipped = operator.call(
                LockRequest.of("stock-report"), held -> traceOf(a, "Did not acquire lock \"stock-report"));
        assertThat(a.awaitLog(SPAN + skipped + ".*").group())
                .contains("outcome=skipped")
                .doesNotContain("ERROR");

        String grant = "Acquired lock \"stock-report\"";
        Wait.until("an instance logs the grant", () -> (a.output() + b.output()).contains(grant));
        SampleInstance runner = a.output().contains(grant) ? a : b;
        assertThat(traceOf(runner, "Units in stock")).isEqualTo(traceOf(runner, grant));
    }

    private static void findHowLongARequestWaited(SampleInstance instance, LockClient operator) throws Exception {
        Duration wait = Duration.ofSeconds(1);
        CompletableFuture<Integer> sale;
        String trace;
        try (Lease held = operator.acquire(LockRequest.of("item:1"))) {
            sale = instance.sell();
            trace = traceOf(instance, "Waiting for lock \"item:1\"");
            Wait.pass(wait);
        }
        assertThat(sale.join()).isEqualTo(200);
        Matcher span = instance.awaitLog(SPAN + trace + ".* parent=(\\w+) nanos=(\\d+).*");
        assertThat(span.group()).contains("provider=redis", "outcome=acquired").doesNotContain("item:1");
        assertThat(Duration.ofNanos(Long.parseLong(span.group(2)))).isGreaterThanOrEqualTo(wait);
        instance.awaitLog("SPAN http post .* id=" + span.group(1));
    }

    /** Returns the trace ID on the first log line with the message. */
    private static String traceOf(SampleInstance instance, String message) throws Exception {
        return instance.awaitLog("\\[(\\p{XDigit}{32})-.*" + message).group(1);
    }

    private static SampleInstance start(Consumer sample, Servers redis, String... more) throws Exception {
        List<String> properties = new ArrayList<>(List.of(
                "--holdfast.uri=" + redis.uri(),
                "--report.cron=* * * * * *",
                "--logging.level.dev.holdfast=debug",
                "--management.health.defaults.enabled=false",
                "--management.endpoints.web.exposure.include=health,metrics"));
        properties.addAll(List.of(more));
        return new SampleInstance(sample, properties);
    }
}
