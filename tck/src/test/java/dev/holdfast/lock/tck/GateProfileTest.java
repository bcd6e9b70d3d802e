package dev.holdfast.lock.tck;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.internal.memory.MemoryLockProvider;
import dev.holdfast.lock.tck.internal.catalog.Category;
import dev.holdfast.lock.tck.internal.catalog.Modes;
import dev.holdfast.lock.tck.internal.catalog.Profile;
import dev.holdfast.lock.tck.internal.catalog.Suite;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.runner.Catalog;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Verifies which checks the gate profile keeps, and which limits it extends. */
class GateProfileTest {
    private static final Duration LIMIT = Duration.ofMillis(250);

    @Test
    void defaultProfileHasEveryCheckAndNoAllowance() {
        assertThat(Catalog.suite("quick").checks()).isEqualTo(Catalog.checks());
        assertThat(Catalog.suite("quick").livenessAllowance()).isZero();
        assertThat(Catalog.suite("full").livenessAllowance()).isZero();
    }

    @Test
    void gateKeepsEveryCheckOfTheVerdictExceptRandomFaults() {
        assertThat(Catalog.suite("gate").checks())
                .containsAll(Catalog.checks().stream()
                        .filter(check -> check.category() == Category.SAFETY
                                || check.family().matches("NodeLoss|Fencing"))
                        .filter(check -> !check.family().equals("Nemesis"))
                        .toList())
                .noneMatch(check -> check.isEngineCheck() || check.isSoak());
    }

    @Test
    void smokeAndRegressionDivideTheGate() {
        Suite gate = Catalog.gate();
        Suite smoke = Catalog.suite("smoke");
        Suite regression = Catalog.suite("regression");

        assertThat(smoke.checks()).hasSize(7);
        assertThat(Stream.concat(smoke.checks().stream(), regression.checks().stream()))
                .containsExactlyInAnyOrderElementsOf(gate.checks());
        for (Suite part : List.of(smoke, regression)) {
            assertThat(part.livenessAllowance()).isEqualTo(gate.livenessAllowance());
            assertThat(part.checks()).allMatch(check -> part.modes(check).equals(gate.modes(check)));
        }
    }

    @Test
    void gateExtendsLivenessLimitsButNotSafetyLimits() throws Exception {
        long late = LIMIT.multipliedBy(2).toNanos();
        CheckContext gate = context(Catalog.gate());
        CheckContext quick = context(Catalog.all(Profile.QUICK));

        gate.timing().assertWithin("a grant", 0, late, LIMIT);

        assertThatThrownBy(() -> gate.safetyTiming().assertWithin("an expiry", 0, late, LIMIT))
                .hasMessageContaining("an expiry took");
        assertThatThrownBy(() -> quick.timing().assertWithin("a grant", 0, late, LIMIT))
                .hasMessageContaining("a grant took");
    }

    private static CheckContext context(Suite suite) {
        MemoryHarness harness = new MemoryHarness(true);
        LockGuarantees guarantees = new MemoryLockProvider().declared();
        return new CheckContext(
                harness,
                new CheckContext.Settings(harness.testClock(), suite, false, guarantees, guarantees),
                false,
                List.of(Modes.EXCLUSIVE));
    }
}
