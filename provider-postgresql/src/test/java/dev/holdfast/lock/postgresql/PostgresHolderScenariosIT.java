package dev.holdfast.lock.postgresql;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.testing.HolderScenario;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Runs the holder scenarios. */
@Tag("full")
@Tag("alone")
class PostgresHolderScenariosIT extends SchemaPerTest {
    @ParameterizedTest
    @EnumSource
    void holderSurvives(HolderScenario scenario) throws Exception {
        scenario.assertSurvived("postgresql://postgres:" + TestServer.PASSWORD + "@"
                + LockOptions.show(server.node().address()) + "/postgres");
    }
}
