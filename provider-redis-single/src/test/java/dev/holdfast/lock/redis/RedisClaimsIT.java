package dev.holdfast.lock.redis;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.tck.FaultCheck;
import dev.holdfast.lock.testing.Machine;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** On a default server, the TCK rejects every additional claim and every fault that was not really injected. */
@Tag("full")
class RedisClaimsIT {
    private static @Nullable RedisHarness servers;

    @TempDir
    Path reports = Path.of("");

    @BeforeAll
    static void start() {
        servers = new RedisHarness("default").withCounterTokens();
    }

    @AfterAll
    static void stop() {
        servers().close();
    }

    private static RedisHarness servers() {
        return Objects.requireNonNull(servers);
    }

    @ParameterizedTest
    @CsvSource({
        "EXCLUSION, SERVER_RESTART",
        "TOKEN_ORDER, SERVER_RESTART",
        "EXCLUSION, POWER_LOSS",
        "TOKEN_ORDER, POWER_LOSS",
        "EXCLUSION, FAILOVER",
        "TOKEN_ORDER, FAILOVER",
        "EXCLUSION, CLOCK_JUMP",
        "EXCLUSION, MEMORY_PRESSURE",
        "TOKEN_ORDER, MEMORY_PRESSURE",
    })
    void aClaimWithACounterexampleFails(Property property, Fault fault) throws Exception {
        Machine.assumeInjectable(fault);
        assertThat(FaultCheck.run(FaultCheck.claiming(servers(), property, fault), fault, reports))
                .hasValueSatisfying(
                        message -> assertThat(message).contains(property + " under " + fault + " is claimed, and "));
    }

    @ParameterizedTest
    @EnumSource(
            value = Fault.class,
            mode = EnumSource.Mode.EXCLUDE,
            names = {"CLIENT_CRASH", "CLIENT_PAUSE", "NODE_LOSS", "NODE_PARTITION"})
    void aFaultThatIsNotInjectedDoesNotPass(Fault fault) throws Exception {
        Machine.assumeInjectable(fault);
        // The TCK cannot tell a route that ignores a reset from one that the client bypasses.
        String reason = fault == Fault.CONNECTION_RESET ? "the client bypasses its route" : "not injected: ";
        assertThat(FaultCheck.run(FaultCheck.ignoring(servers(), fault), fault, reports))
                .hasValueSatisfying(message -> assertThat(message).contains(reason));
    }

    @Test
    void theHarnessDetectsFsyncOnlyWithAppendfsyncAlways() throws Exception {
        try (RedisHarness always = new RedisHarness("aof-always", "--appendonly", "yes", "--appendfsync", "always");
                RedisHarness sometimes = new RedisHarness("aof", "--appendonly", "yes", "--appendfsync", "everysec")) {
            assertThat(seen(servers())).contains(false).doesNotContain(true);
            assertThat(seen(sometimes)).contains(false);
            assertThat(seen(always)).doesNotContain(false);
        }
    }

    private static List<Boolean> seen(RedisHarness harness) throws Exception {
        List<Boolean> seen = new ArrayList<>();
        for (int i = 0; i < 10; i++) {
            seen.add(harness.isSeenToSync(() -> "a write"));
        }
        return seen;
    }
}
