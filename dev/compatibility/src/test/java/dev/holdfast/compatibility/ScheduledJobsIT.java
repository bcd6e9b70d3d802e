package dev.holdfast.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.testing.Jvm;
import dev.holdfast.lock.testing.Wait;
import java.io.File;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs {@link JobsMain} in three processes, on the oldest and the newest Spring Boot together. Their calls are a second apart, because a run skips another that meets it. */
@Tag("full")
@Timeout(300)
class ScheduledJobsIT {
    @ParameterizedTest
    @ValueSource(strings = {"redis", "redlock", "zookeeper", "etcd", "mysql", "mysql-named", "postgresql", "mongodb"})
    void eachTickRunsOnce(String backend) throws Exception {
        try (Servers servers = startServers(backend);
                Consumer.Run ahead = start("boot-3.2", servers, "-Dahead=10");
                Consumer.Run onTime = start("boot-4", servers, "-Dlate=0");
                Consumer.Run late = start("boot-3.2", servers, "-Dlate=1")) {
            List<Consumer.Run> all = List.of(ahead, onTime, late);
            for (Consumer.Run each : all) {
                each.awaitLog("ready on Spring Boot");
            }
            long first = JobsMain.tickAt(System.currentTimeMillis() + 10_000, JobsMain.FREQUENT) + 2;
            long last = first + 1;
            awaitTick(ahead, last);
            if (backend.equals("mysql-named")) {
                // Named locks end with their process, so the winner stays until the others have reached its ticks.
                last += 4;
                awaitTick(ahead, last);
                assertEachRanOnce(all, first, last);
                ahead.close();
                awaitTick(onTime, last + 1);
            } else {
                awaitReleases(servers);
                ahead.close();
                awaitTick(onTime, last + 2);
                assertEachRanOnce(all, first, last + 2);
            }
            assertRidesOutAStall(servers, List.of(onTime, late));
        }
    }

    /** A new Redlock node does not vote at once. */
    private static Servers startServers(String backend) throws Exception {
        Servers servers = Servers.start(backend);
        try (LockClient client = LockProviders.open(servers.uri())) {
            client.run(LockRequest.of("ready").waitUpTo(Duration.ofMinutes(1)), lease -> {});
        }
        return servers;
    }

    private static Consumer.Run start(String platform, Servers servers, String clock) throws Exception {
        Consumer application = Consumer.of(platform, "jobs");
        Path classes = Path.of(JobsMain.class
                .getProtectionDomain()
                .getCodeSource()
                .getLocation()
                .toURI());
        return application.start(Jvm.java(
                        "-XX:TieredStopAtLevel=1", clock, "-cp", classes + File.pathSeparator + application.classPath())
                .with(JobsMain.class.getName(), "--holdfast.uri=" + servers.uri()));
    }

    private static void awaitTick(Consumer.Run instance, long tick) throws Exception {
        for (String job : JobsMain.FREQUENT_JOBS) {
            instance.awaitLog("ran " + job + " " + tick);
        }
    }

    /** An instance that is killed during a run blocks the job until its lease ends. */
    private static void awaitReleases(Servers servers) throws Exception {
        try (LockClient observer = LockProviders.open(servers.uri())) {
            for (String job : JobsMain.FREQUENT_JOBS) {
                observer.run(LockRequest.of(job), lease -> {});
            }
        }
    }

    private static void assertEachRanOnce(List<Consumer.Run> instances, long first, long last) throws IOException {
        for (String job : JobsMain.FREQUENT_JOBS) {
            assertThat(ticks(instances, job).filter(tick -> tick >= first && tick <= last))
                    .as(job)
                    .containsExactlyElementsOf(
                            LongStream.rangeClosed(first, last).boxed().toList());
        }
    }

    private static void assertRidesOutAStall(Servers servers, List<Consumer.Run> instances) throws Exception {
        long interval = JobsMain.RARE.toMillis();
        long tick = JobsMain.tickAt(System.currentTimeMillis() + 1000, JobsMain.RARE) + 1;
        Wait.pass(Duration.ofMillis(tick * interval - 500 - System.currentTimeMillis()));
        servers.nodes().forEach(Node::pause);
        Wait.pass(Duration.ofSeconds(5));
        servers.nodes().forEach(Node::resume);
        Wait.until("the stalled tick has run", () -> ticks(instances, "rare").anyMatch(each -> each == tick));
        long later = JobsMain.tickAt(System.currentTimeMillis(), JobsMain.FREQUENT) + 1;
        Wait.until("a later tick has run", () -> ticks(instances, "plain").anyMatch(each -> each >= later));
        assertThat(ticks(instances, "rare")).containsOnlyOnce(tick);
        for (Consumer.Run each : instances) {
            assertThat(each.output()).doesNotContain("LockUnavailableException");
        }
    }

    private static Stream<Long> ticks(List<Consumer.Run> instances, String job) throws IOException {
        StringBuilder output = new StringBuilder();
        for (Consumer.Run each : instances) {
            output.append(each.output());
        }
        return Pattern.compile("ran " + job + " (\\d+)\\R")
                .matcher(output)
                .results()
                .map(run -> Long.valueOf(run.group(1)))
                .sorted();
    }
}
