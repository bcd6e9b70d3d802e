package dev.holdfast.lock.tck.seeded;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.DynamicTest.dynamicTest;

import dev.holdfast.lock.tck.DirectRun;
import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.Route;
import dev.holdfast.lock.tck.internal.catalog.Check;
import dev.holdfast.lock.tck.internal.catalog.Condition;
import dev.holdfast.lock.tck.internal.catalog.Profile;
import dev.holdfast.lock.tck.internal.report.CheckResult;
import dev.holdfast.lock.tck.internal.report.ConditionResult.Status;
import dev.holdfast.lock.tck.internal.report.ConsoleSummary;
import dev.holdfast.lock.tck.internal.report.Report;
import dev.holdfast.lock.tck.internal.runner.Catalog;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs each bug of {@link Variant} against the check that must detect it, and the correct variants against the whole
 * safety profile. The system property {@code holdfast.seeded} selects variants by a regular expression.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Tag("full")
class SeededBugsIT {
    /** Fragments of the bugs that do not lead to two holders or to tokens out of order during their check. */
    private static final Set<String> WITHOUT_EVIDENCE =
            Set.of("never expired", "must not extend", "Hold.check takes", "Hold.renew takes");

    private final SeededServers servers = new SeededServers();

    @AfterAll
    void stop() {
        servers.close();
    }

    @TestFactory
    List<DynamicTest> everyBugIsDetected(@TempDir Path reports) {
        return tests(false, reports, (bug, report) -> {
            assertThat(report.failures()).as(bug.id()).hasSize(1);
            CheckResult result = report.failures().get(0).result();
            assertThat(result.detail())
                    .as(bug.id())
                    .matches(text -> bug.fragments().stream().allMatch(text::contains));
            assertThat(result.evidence().isEmpty())
                    .as("%s left no evidence: %s", bug.id(), result.detail())
                    .isEqualTo(bug.fragments().stream().anyMatch(WITHOUT_EVIDENCE::contains));
        });
    }

    @TestFactory
    List<DynamicTest> correctVariantsPass(@TempDir Path reports) {
        return tests(true, reports, (variant, report) -> {
            String summary = variant.id() + "\n" + ConsoleSummary.of(report);
            assertThat(report.failures()).as(summary).isEmpty();
            assertThat(summary).containsPattern("Mutual exclusion: +passed").containsPattern("monotonicity: +passed");
        });
    }

    /** The race of an acquire with a revocation passes without the hook, because its rival always finds the lock free. */
    @Test
    void revocationIsNotTestedWithoutItsHook(@TempDir Path reports) {
        String checks = Catalog.checks().stream()
                .filter(check -> check.condition() == Condition.REVOCATION)
                .map(Check::name)
                .collect(Collectors.joining("|"));
        Harness complete = servers.harness(RedisVariant.ATOMIC);
        Harness withoutHook = new Harness() {
            @Override
            public Route route() throws Exception {
                return complete.route();
            }
        };

        Report report = DirectRun.of(withoutHook, Catalog.safety(), checks, reports);

        assertThat(report.failures()).isEmpty();
        assertThat(report.count(CheckResult.Outcome.PASSED)).isPositive();
        assertThat(report.byCondition().with(Status.NOT_TESTED)).contains(Condition.REVOCATION);
    }

    private List<DynamicTest> tests(boolean correct, Path reports, BiConsumer<Variant, Report> assertions) {
        String filter = System.getProperty("holdfast.seeded", ".*");
        return Variant.all()
                .filter(variant ->
                        variant.isCorrect() == correct && variant.id().matches(filter))
                .map(variant -> dynamicTest(variant.id(), () -> assertions.accept(variant, run(variant, reports))))
                .toList();
    }

    private Report run(Variant variant, Path reports) {
        return DirectRun.of(
                servers.harness(variant),
                variant.isCorrect() ? Catalog.safety() : Catalog.all(Profile.QUICK),
                variant.isCorrect() ? ".*" : variant.check(),
                reports.resolve(variant.id()));
    }
}
