package dev.holdfast.lock.redlock;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Property;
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

/** The TCK detects false claims about the faults that break exclusion on three nodes without persistence. */
@Tag("full")
class RedlockClaimsIT {
    private static @Nullable RedlockHarness servers;

    @BeforeAll
    static void start() {
        servers = new RedlockHarness(3, "default");
    }

    @AfterAll
    static void stop() {
        Objects.requireNonNull(servers).close();
    }

    @ParameterizedTest
    @EnumSource(
            value = Fault.class,
            names = {"SERVER_RESTART", "POWER_LOSS", "CLOCK_JUMP"})
    void aFalseClaimFailsTheTck(Fault fault, @TempDir Path reports) {
        Machine.assumeInjectable(fault);
        assertThat(FaultCheck.run(
                        FaultCheck.claiming(Objects.requireNonNull(servers), Property.EXCLUSION, fault),
                        fault,
                        reports))
                .hasValueSatisfying(
                        message -> assertThat(message).contains("EXCLUSION under " + fault + " is claimed, and "));
    }
}
