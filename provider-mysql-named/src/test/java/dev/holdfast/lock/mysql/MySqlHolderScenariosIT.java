package dev.holdfast.lock.mysql;

import dev.holdfast.lock.testing.HolderScenario;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Runs the holder scenarios with the default limits, so eight waiters wait at the server and the others poll. */
@Tag("full")
@Tag("alone")
class MySqlHolderScenariosIT {
    @ParameterizedTest
    @EnumSource
    void holderSurvives(HolderScenario scenario) throws Exception {
        // A server of its own, because other tests count locks and sessions.
        try (TestServer server = TestServer.with()) {
            scenario.assertSurvived(server.namedLocksUri());
        }
    }

    @ParameterizedTest
    @EnumSource
    void holderSurvivesOnTheLeaseTable(HolderScenario scenario) throws Exception {
        try (TestServer server = TestServer.with()) {
            scenario.assertSurvived(server.uri());
        }
    }
}
