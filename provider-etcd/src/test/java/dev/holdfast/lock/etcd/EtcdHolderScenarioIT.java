package dev.holdfast.lock.etcd;

import dev.holdfast.lock.testing.HolderScenario;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Checks that trouble in the holder's own process costs it no lock unnoticed. */
@Tag("full")
@Tag("alone")
class EtcdHolderScenarioIT {
    @ParameterizedTest
    @EnumSource(HolderScenario.class)
    void holderSurvives(HolderScenario scenario) throws Exception {
        // The scenario leaves its keys behind.
        try (TestCluster server = TestCluster.of(1)) {
            scenario.assertSurvived(server.uri());
        }
    }
}
