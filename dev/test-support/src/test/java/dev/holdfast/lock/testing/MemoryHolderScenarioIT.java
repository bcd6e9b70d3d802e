package dev.holdfast.lock.testing;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Runs the scenarios on the engine alone, without a client library. */
@Tag("full")
class MemoryHolderScenarioIT {
    @ParameterizedTest
    @EnumSource
    void theHolderSurvives(HolderScenario scenario) throws Exception {
        scenario.assertSurvived("memory://scenario");
    }
}
