package dev.holdfast.lock.zookeeper;

import dev.holdfast.lock.testing.HolderScenario;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests that trouble in the holder's own process costs it no lock unnoticed. */
@Tag("full")
@Tag("alone")
class ZooKeeperHolderScenarioIT {
    @ParameterizedTest
    @EnumSource(HolderScenario.class)
    void holderSurvives(HolderScenario scenario) throws Exception {
        // The scenario leaves its znodes behind.
        try (Ensemble server = Ensemble.start(1)) {
            // The rival keeps the default session, as it keeps the default lease on the other backends. With the short
            // one, it would have about two seconds to renew 10,000 locks in the JVM that the waiters saturate.
            String uri = "zookeeper://" + server.servers();
            scenario.assertSurvived(uri + "?session-timeout=6s", uri);
        }
    }
}
