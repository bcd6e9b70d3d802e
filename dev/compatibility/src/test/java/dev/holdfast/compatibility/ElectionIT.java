package dev.holdfast.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.testing.Jvm;
import dev.holdfast.lock.testing.Wait;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Three processes elect a leader through a crash of the leader, a server restart and an outage. */
@Tag("full")
@EnabledOnOs(value = OS.LINUX, disabledReason = "needs Linux, to compare System.nanoTime() across processes")
class ElectionIT {
    private static final List<String> CANDIDATES = List.of("a", "b", "c");
    private static final Duration STEP_TIMEOUT = Duration.ofMinutes(1);

    /** A line that {@link CandidateMain} has printed. */
    private record Event(String candidate, long time, String kind, String value) {
        long term() {
            return Long.parseLong(value);
        }
    }

    private final Map<String, Process> running = new HashMap<>();

    @TempDir
    private Path directory;

    @AfterEach
    void stopCandidates() {
        running.values().forEach(process -> process.destroyForcibly().onExit().join());
    }

    /** These backends have durable tokens, and claim exclusion through a restart. */
    @ParameterizedTest
    @CsvSource({"postgresql, ''", "mongodb, ''", "mysql, ''", "etcd, ''", "zookeeper, ?session-timeout=6s"})
    void termsRiseAndNeverOverlap(String scheme, String options) throws Exception {
        try (Servers servers = Servers.start(scheme).with(options)) {
            Node server = servers.nodes().get(0);
            // Only the published port is sure to survive a restart.
            String uri =
                    servers.uri().replace(LockOptions.show(server.address()), LockOptions.show(server.published()));
            for (String candidate : CANDIDATES) {
                start(candidate, uri);
            }
            Event first = awaitLeaderThatFollowersSee();

            running.remove(first.candidate()).destroyForcibly().waitFor();
            Event second = awaitLeaderThatFollowersSee();
            assertThat(second.term()).isGreaterThan(first.term());

            // The leader may keep its term through a restart that is shorter than its lease.
            server.kill();
            server.restart();
            Event third = awaitLeaderThatFollowersSee();

            server.kill();
            await(
                    "the outage ends the term",
                    () -> events("ends")
                            .filter(end -> end.term() >= third.term())
                            .findAny());
            server.restart();
            assertThat(awaitLeaderThatFollowersSee().term()).isGreaterThan(third.term());
            stopCandidates();
        }

        List<Event> leading = events("leads").toList();
        for (int i = 1; i < leading.size(); i++) {
            Event earlier = leading.get(i - 1);
            Event later = leading.get(i);
            long lowest = earlier.term() + (later.candidate().equals(earlier.candidate()) ? 0 : 1);
            assertThat(later.term()).as("%s after %s", later, earlier).isGreaterThanOrEqualTo(lowest);
        }
    }

    private void start(String candidate, String uri) throws IOException {
        running.put(
                candidate,
                Jvm.java()
                        .main(CandidateMain.class, uri, candidate)
                        .builder()
                        .redirectOutput(directory.resolve(candidate).toFile())
                        .redirectError(directory.resolve(candidate + ".err").toFile())
                        .start());
    }

    /** Waits until a candidate leads from now on, and an inspection by each of the others shows its label. */
    private Event awaitLeaderThatFollowersSee() throws Exception {
        long from = System.nanoTime();
        return await("all followers see the leader", () -> {
            List<Event> sightings =
                    events("sees").filter(seen -> seen.time() - from > 0).toList();
            return events("leads")
                    .reduce((earlier, later) -> later)
                    .filter(leader -> leader.time() - from > 0)
                    .filter(leader -> running.keySet().stream()
                            .filter(candidate -> !candidate.equals(leader.candidate()))
                            .allMatch(follower -> sightings.stream()
                                    .anyMatch(seen -> seen.candidate().equals(follower)
                                            && seen.value().equals(leader.candidate()))));
        });
    }

    private Event await(String description, Callable<Optional<Event>> search) throws Exception {
        long deadline = Wait.in(STEP_TIMEOUT);
        Optional<Event> found = search.call();
        while (found.isEmpty() && Wait.TIME.nanoTime() - deadline < 0) {
            Wait.pass(Duration.ofMillis(100));
            found = search.call();
        }
        StringBuilder logs = new StringBuilder();
        for (String candidate : CANDIDATES) {
            logs.append(Files.readString(directory.resolve(candidate + ".err")));
        }
        return found.orElseThrow(() -> new AssertionError("Timed out waiting until " + description + "\n" + logs));
    }

    /** Returns the events of one kind from all candidates, in the order of time. */
    private Stream<Event> events(String kind) throws IOException {
        List<Event> events = new ArrayList<>();
        for (String candidate : CANDIDATES) {
            String output = Files.readString(directory.resolve(candidate));
            // The last line may be incomplete, and libraries may log to standard output.
            output.substring(0, output.lastIndexOf('\n') + 1)
                    .lines()
                    .map(line -> line.split(" ", -1))
                    .filter(words -> words.length == 3 && words[1].equals(kind))
                    .forEach(words -> events.add(new Event(candidate, Long.parseLong(words[0]), kind, words[2])));
        }
        return events.stream().sorted(Comparator.comparingLong(Event::time));
    }
}
