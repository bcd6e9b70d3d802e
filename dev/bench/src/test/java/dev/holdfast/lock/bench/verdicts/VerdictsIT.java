package dev.holdfast.lock.bench.verdicts;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Runs locks as {@code dev/bench/verdicts} does. */
@Tag("full")
@Timeout(400)
class VerdictsIT {
    @Test
    void springIntegration5FailsForItsUnlockRace() throws Exception {
        Subject subject = Subject.named("spring5-redis");
        Path target = Path.of("target");
        assertThat(Verdicts.run(subject, target)).isTrue();

        String report = Files.readString(Verdicts.report(subject, target));
        VerdictTable.Row row = VerdictTable.Row.of(subject, report);
        assertThat(report).contains("request 2 of a release was held back", "UNLINK spring:tck-");
        assertThat(row.heading()).isEqualTo("Spring Integration 5.5.18");
        assertThat(row.cells())
                .containsEntry("delayed request", "failed")
                .containsEntry("stale unlock", "passed")
                // Lettuce keeps its connection after a timeout, so the TCK cannot create this race.
                .containsEntry("timed-out request", "not tested");
    }

    @Test
    void springIntegration6OnJedisFailsForALateUnlock() throws Exception {
        Subject subject = Subject.named("spring6-redis");
        Path target = Path.of("target");
        assertThat(Verdicts.run(subject, target)).isTrue();

        String report = Files.readString(Verdicts.report(subject, target));
        VerdictTable.Row row = VerdictTable.Row.of(subject, report);
        assertThat(report).contains("the late request has freed the lock");
        assertThat(row.heading()).isEqualTo("Spring Integration (Jedis) 6.2.0");
        assertThat(row.cells()).containsEntry("timed-out request", "failed").containsEntry("delayed request", "passed");
    }

    @ParameterizedTest
    @CsvSource({"shedlock-failover, failed, two holders", "holdfast-failover, passed, refused before the failover"})
    void failoverLosesALockUnlessItsGrantWaitsForTheReplica(String name, String result, String event) throws Exception {
        Subject subject = Subject.named(name);
        Path target = Path.of("target");
        assertThat(Verdicts.run(subject, target)).isTrue();

        String report = Files.readString(Verdicts.report(subject, target));
        assertThat(report).contains(event);
        assertThat(VerdictTable.Row.of(subject, report).cells()).containsEntry("failover", result);
    }

    @Test
    @Timeout(900)
    void theLeaseTableFailsOnlyForTheServersClock() throws Exception {
        Subject subject = Subject.named("holdfast-mysql");
        Path target = Path.of("target");
        assertThat(Verdicts.run(subject, target)).isTrue();

        VerdictTable.Row row = VerdictTable.Row.of(subject, Files.readString(Verdicts.report(subject, target)));
        assertThat(row.cells())
                .containsEntry("connection reset", "passed")
                .containsEntry("server crash", "passed")
                .containsEntry("server clock", "failed");
        assertThat(row.cells().values()).containsOnlyOnce("failed");
    }

    @Test
    void hazelcastFailsWithoutAFault() throws Exception {
        Subject subject = Subject.named("hazelcast");
        Path target = Path.of("target");
        assertThat(Verdicts.run(subject, target)).isTrue();

        String report = Files.readString(Verdicts.report(subject, target));
        assertThat(report).contains("Unsafe even if nothing fails.", "many leases began");
        assertThat(VerdictTable.Row.of(subject, report).server()).isEqualTo("embedded");
    }
}
