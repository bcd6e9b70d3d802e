package dev.holdfast.lock.micrometer;

import static java.util.stream.Collectors.joining;
import static java.util.stream.Collectors.toMap;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.holdfast.lock.Election;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.internal.memory.MemoryLockProvider;
import dev.holdfast.lock.internal.memory.MemoryServer;
import dev.holdfast.lock.memory.VirtualTime;
import io.micrometer.core.instrument.MockClock;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import io.prometheus.metrics.model.registry.PrometheusRegistry;
import java.io.File;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests {@code prometheus-rules.yml} against the scrapes of a client that goes through every alerting condition. */
class PrometheusRulesTest {
    private static final Path RULES = Path.of("prometheus-rules.yml").toAbsolutePath();
    private static final Pattern SELECTOR = Pattern.compile("(holdfast_lock_\\w+)(?:\\{(\\w+)(=~|=)\"([^\"]+)\"})?");

    private final VirtualTime time = new VirtualTime();
    private final MemoryServer.Link link = MemoryServer.durable(time).link();
    private final MockClock clock = new MockClock();
    private final PrometheusMeterRegistry registry =
            new PrometheusMeterRegistry(PrometheusConfig.DEFAULT, new PrometheusRegistry(), clock);

    /** The values of all series: before any call, under a leader's long term, and after the failures. */
    private record Scrapes(Map<String, Double> bound, Map<String, Double> healthy, Map<String, Double> failed) {}

    private Scrapes scrapes(boolean grouped) throws Exception {
        return time.run(() -> {
            try (LockClient client = LockClient.open(
                    MemoryLockProvider.on(link), LockOptions.builder("memory").build(), time)) {
                LockMetrics metrics = LockMetrics.of(client);
                (grouped ? metrics.groupedBy(name -> name) : metrics).bindTo(registry);
                Map<String, Double> bound = scrape();

                Election election = client.elect(LockRequest.of("outbox"), lease -> time.sleep(Duration.ofDays(1)));
                time.sleep(Duration.ofSeconds(1));
                Lease term = election.leadership().orElseThrow();
                clock.add(Duration.ofHours(1));
                Map<String, Double> healthy = scrape();

                Lease slow = client.acquire(LockRequest.of("slow").maxHold(Duration.ofSeconds(1)));
                time.sleep(Duration.ofSeconds(2));
                link.cut();
                assertThatThrownBy(() -> client.tryAcquire(LockRequest.of("new")))
                        .isInstanceOf(LockUnavailableException.class);
                time.sleep(Duration.ofMinutes(1));
                assertThat(List.of(term, slow)).noneMatch(Lease::isHeld);
                link.mend();
                try (Lease stuck = client.acquire(LockRequest.of("stuck"))) {
                    time.sleep(Duration.ofSeconds(1));
                    clock.add(Duration.ofHours(1));
                    stuck.ensureHeld();
                    return new Scrapes(bound, healthy, scrape());
                }
            }
        });
    }

    private Map<String, Double> scrape() {
        return registry.scrape()
                .lines()
                .filter(line -> line.startsWith("holdfast_"))
                .map(line -> line.split(" ", -1))
                .collect(toMap(words -> words[0], words -> Double.valueOf(words[1])));
    }

    @Test
    void theTermOfALeaderCountsAsHeldButNotAsTheLongestHold() throws Exception {
        Scrapes scrapes = scrapes(false);
        assertThat(scrapes.healthy())
                .containsEntry("holdfast_lock_held", 1.0)
                .containsEntry("holdfast_lock_held_longest_seconds", 0.0);
        assertThat(scrapes.failed()).containsEntry("holdfast_lock_held_longest_seconds", 3600.0);
    }

    /** The series of a group cannot exist before the group's first call. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void everySelectedSeriesStartsAtZero(boolean grouped) throws Exception {
        Scrapes scrapes = scrapes(grouped);
        Map<String, Double> first = grouped ? scrapes.healthy() : scrapes.bound();
        List<MatchResult> selectors =
                SELECTOR.matcher(Files.readString(RULES)).results().toList();
        assertThat(selectors).isNotEmpty();
        for (MatchResult selector : selectors) {
            List<String> series = first.keySet().stream()
                    .filter(key -> key.replaceFirst("\\{.*", "").equals(selector.group(1)))
                    .toList();
            assertThat(series).as(selector.group()).isNotEmpty();
            if (selector.group(2) != null) {
                for (String value : selector.group(4).split("\\|", -1)) {
                    assertThat(series)
                            .filteredOn(key -> key.contains(selector.group(2) + "=\"" + value + "\""))
                            .as(selector.group())
                            .extracting(first::get)
                            .containsExactly(0.0);
                }
            }
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void promtoolRaisesEveryAlertOnlyForTheFailedInstances(boolean grouped, @TempDir Path directory) throws Exception {
        Scrapes scrapes = scrapes(grouped);
        List<String> input = new ArrayList<>();
        input.addAll(history("healthy", scrapes.healthy(), scrapes.healthy()));
        input.addAll(history("failing", scrapes.healthy(), scrapes.failed()));
        input.addAll(history("started", Map.of(), scrapes.failed()));
        // One failed scrape must not make an old loss look new.
        input.add(
                "{series: 'holdfast_lock_losses_total{instance=\"gap\",cause=\"revoked\"}', values: '1x11 stale 1x7'}");
        List<String> alerts = Pattern.compile("- alert: (?!HoldfastTickMissed)(\\w+)")
                .matcher(Files.readString(RULES))
                .results()
                .flatMap(alert -> Stream.of("failing", "started")
                        .map(instance -> "{labels: '{alertname=\"%s\", instance=\"%s\"}', value: 1}"
                                .formatted(alert.group(1), instance)))
                .toList();
        assertThat(alerts).hasSize(10);
        assertPromtoolAccepts(directory, """
                rule_files: ['%s']
                tests:
                  - interval: 1m
                    input_series: [%s]
                    promql_expr_test:
                      - {expr: ALERTS, eval_time: 9m, exp_samples: []}
                      - {expr: 'group by (alertname, instance) (ALERTS)', eval_time: 11m, exp_samples: [%s]}
                      - {expr: 'ALERTS{instance="gap"}', eval_time: 17m, exp_samples: []}
                      - {expr: 'ALERTS{alertname!="HoldfastLockHeldTooLong"}', eval_time: 18m, exp_samples: []}
                """.formatted(RULES, String.join(", ", input), String.join(", ", alerts)));
    }

    /** The starter publishes these series. Instance a is blocked at 300 s, and b runs that tick of one job, and restarts. */
    @Test
    void aTickIsMissedOnlyIfNoInstanceHasStartedIt(@TempDir Path directory) throws Exception {
        assertPromtoolAccepts(directory, """
                rule_files: ['RULES']
                tests:
                  - interval: 1m
                    input_series:
                      - {series: 'TICK{instance="a",method="missed",outcome="blocked"}', values: '0x4 300x1500'}
                      - {series: 'TICK{instance="a",method="missed",outcome="started"}', values: '60x1505'}
                      - {series: 'TICK{instance="a",method="late",outcome="blocked"}', values: '0x4 300x1500'}
                      - {series: 'TICK{instance="a",method="late",outcome="started"}', values: '0x1505'}
                      - {series: 'TICK{instance="b",method="late",outcome="started"}', values: '0x5 300x3 0x1495'}
                    promql_expr_test:
                      - {expr: ALERTS, eval_time: 4m, exp_samples: []}
                      - {expr: 'group by (method) (ALERTS{alertstate="firing"})', eval_time: 6m, exp_samples: [MISSED]}
                      - {expr: 'group by (method) (ALERTS)', eval_time: 60m, exp_samples: [MISSED]}
                      - {expr: ALERTS, eval_time: 1500m, exp_samples: []}
                """.replace("TICK", "holdfast_tick_last_seconds")
                .replace("MISSED", "{labels: '{method=\"missed\"}', value: 1}")
                .replace("RULES", RULES.toString()));
    }

    private static void assertPromtoolAccepts(Path directory, String text) throws Exception {
        assumeTrue(
                Stream.of(System.getenv("PATH").split(File.pathSeparator, -1))
                        .anyMatch(folder -> new File(folder, "promtool").canExecute()),
                "promtool is not installed");
        Path test = Files.writeString(directory.resolve("test.yml"), text);
        Process promtool = new ProcessBuilder("promtool", "test", "rules", test.toString())
                .redirectErrorStream(true)
                .start();
        String output = new String(promtool.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(promtool.waitFor()).as(output).isZero();
    }

    /** Returns promtool's input for an instance that reports the first scrape for ten minutes, and then the second. */
    private static List<String> history(String instance, Map<String, Double> before, Map<String, Double> after) {
        return after.keySet().stream()
                .map(key -> "{series: '%s', values: '%s'}"
                        .formatted(
                                key.replaceFirst("\\{|$", "{instance=\"" + instance + "\",")
                                        .replaceFirst(",$", "}"),
                                Stream.of(before, after)
                                        .map(scrape ->
                                                (scrape.containsKey(key) ? scrape.get(key) + " " : "_ ").repeat(10))
                                        .collect(joining())
                                        .strip()))
                .toList();
    }
}
