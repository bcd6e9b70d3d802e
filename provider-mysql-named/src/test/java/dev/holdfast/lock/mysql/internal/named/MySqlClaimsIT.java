package dev.holdfast.lock.mysql.internal.named;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.mysql.TestServer;
import dev.holdfast.lock.tck.FaultCheck;
import dev.holdfast.lock.testing.Machine;
import java.nio.file.Path;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests that the TCK detects a false claim of exclusion under faults that end MySQL sessions. */
@Tag("full")
class MySqlClaimsIT {
    private static @Nullable MySqlHarness servers;

    @BeforeAll
    static void start() {
        servers = new MySqlHarness("default", "counter", TestServer.with());
    }

    @AfterAll
    static void stop() {
        Objects.requireNonNull(servers).close();
    }

    @ParameterizedTest
    @EnumSource(
            value = Fault.class,
            names = {"SERVER_RESTART", "POWER_LOSS", "CONNECTION_RESET"})
    void falseExclusionClaimIsDetected(Fault fault, @TempDir Path reports) {
        Machine.assumeInjectable(fault);
        assertThat(FaultCheck.run(
                        FaultCheck.claiming(Objects.requireNonNull(servers), Property.EXCLUSION, fault),
                        fault,
                        reports))
                .hasValueSatisfying(report -> assertThat(report).contains("EXCLUSION under " + fault + " is claimed"));
    }
}
