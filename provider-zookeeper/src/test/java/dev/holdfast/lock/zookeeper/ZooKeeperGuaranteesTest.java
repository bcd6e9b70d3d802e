package dev.holdfast.lock.zookeeper;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.Require;
import dev.holdfast.lock.Safety;
import dev.holdfast.lock.spi.LockBackend.Observed;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.apache.zookeeper.KeeperException.Code;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the claims for ensembles of different sizes and versions. */
class ZooKeeperGuaranteesTest {
    private static final Fault[] SERVER_FAULTS = {
        Fault.SERVER_RESTART, Fault.POWER_LOSS, Fault.NODE_LOSS, Fault.NODE_PARTITION
    };
    private static final String UNKNOWN_VERSION = "version is unknown";

    @ParameterizedTest(name = "{0} voters, {1} observers, {2} addresses")
    @CsvSource({
        "2, 0, 2, false, none",
        "2, 1, 3, false, none",
        "3, 0, 1, false, none",
        "3, 0, 2, true, 1 of 3",
        "5, 0, 2, false, 1 of 5",
        "5, 0, 3, true, 2 of 5",
        "5, 2, 7, true, 2 of 5"
    })
    void progressNeedsAQuorumAndAKnownServer(
            int voters, int observers, int addresses, boolean progress, String tolerated) {
        Response<byte[]> response = config(voters, observers);
        LockGuarantees effective = ZooKeeperGuarantees.effective(
                        response, addresses, List.of(), Duration.ofSeconds(30), false)
                .effective();
        assertThat(effective.progress().contains(Fault.NODE_LOSS)).isEqualTo(progress);
        assertThat(effective.progress().contains(Fault.NODE_PARTITION)).isEqualTo(progress);
        assertThat(effective.toleratedNodeLosses()).isEqualTo(tolerated);
    }

    @Test
    void singleServerCannotEarnAnUndeclaredClaimByWaiting() {
        Response<byte[]> standalone = Response.of(0, new byte[0]);
        LockGuarantees effective = ZooKeeperGuarantees.effective(
                        standalone, 1, List.of(), Duration.ofSeconds(30), false)
                .effective();
        assertThat(ZooKeeperGuarantees.lacksOnlyExclusion(
                        Require.survives(Property.PROGRESS, Fault.POWER_LOSS), effective))
                .isFalse();
    }

    @ParameterizedTest
    @ValueSource(strings = {"3.8.5", "3.8.10", "3.8.40", "3.9.2", "3.9.4", "3.9.10", "3.9.30", "3.10.0", "4.0.0"})
    void versionWithoutKnownBugsKeepsEveryClaim(String version) {
        Observed observed = rate(config(3, 0), version, version, version);

        for (Property property : Property.values()) {
            assertThat(observed.effective().faults(property)).isEqualTo(ZooKeeperGuarantees.DECLARED.faults(property));
        }
        assertThat(observed.reasons()).noneMatch(reason -> reason.contains("version") || reason.contains(version));
    }

    @ParameterizedTest
    @ValueSource(ints = {3, 5})
    void oneServerWithGapsWithdrawsEveryClaimForServerFaults(int voters) {
        Observed observed = rate(config(voters, 0), "3.9.4", "3.9.3", "3.9.4");

        LockGuarantees effective = observed.effective();
        for (Property property : Property.values()) {
            assertThat(effective.faults(property)).isEqualTo(declaredWithout(property, SERVER_FAULTS));
        }
        assertThat(effective.safety()).isEqualTo(Safety.EFFICIENCY);
        assertThat(effective.toleratedNodeLosses()).isEqualTo("none");
        assertThat(observed.reasons()).anyMatch(reason -> reason.contains("3.9.3") && reason.contains("upgrade"));
    }

    @ParameterizedTest
    @ValueSource(strings = {"3.5.10", "3.6.4", "3.7.2", "3.8.0", "3.8.4", "3.9.0", "3.9.1"})
    void oneServerWithAnEarlyEpochWithdrawsOnlyExclusionForCrashes(String version) {
        Observed observed = rate(config(3, 0), "3.9.4", version, "3.9.4");

        LockGuarantees effective = observed.effective();
        assertThat(effective.exclusion())
                .isEqualTo(declaredWithout(Property.EXCLUSION, Fault.SERVER_RESTART, Fault.POWER_LOSS));
        assertThat(effective.progress()).isEqualTo(ZooKeeperGuarantees.DECLARED.progress());
        assertThat(effective.safety()).isEqualTo(Safety.CORRECTNESS);
        assertThat(assumptions(observed)).anyMatch(assumption -> assumption.contains(version));
    }

    @Test
    void unknownVersionIsAssumedAndWithdrawsNothing() {
        for (Observed observed : List.of(rate(config(3, 0)), rate(config(3, 0), "3.9.4", "3.9.4"))) {
            assertThat(observed.effective().exclusion()).contains(SERVER_FAULTS);
            assertThat(assumptions(observed)).anyMatch(assumption -> assumption.contains(UNKNOWN_VERSION));
        }
    }

    @Test
    void singleServerHasNoFollowerThatCouldLoseCommits() {
        Observed observed = rate(config(1, 0), "3.9.3");

        assertThat(observed.effective().exclusion()).contains(Fault.SERVER_RESTART, Fault.POWER_LOSS);
        assertThat(rate(config(1, 0)).reasons()).noneMatch(reason -> reason.contains(UNKNOWN_VERSION));
    }

    @Test
    void unreadableConfigurationMayHideAnEnsemble() {
        Observed observed = rate(new Response<>(Code.NOAUTH, null), "3.9.3");

        assertThat(observed.effective().exclusion()).doesNotContain(SERVER_FAULTS);
        assertThat(assumptions(observed)).anyMatch(assumption -> assumption.contains(UNKNOWN_VERSION));
    }

    private static Response<byte[]> config(int voters, int observers) {
        StringBuilder config = new StringBuilder();
        for (int i = 0; i < voters + observers; i++) {
            config.append("server.%d=z%d:2888:3888:%s;2181\n".formatted(i, i, i < voters ? "participant" : "observer"));
        }
        return new Response<>(Code.OK, config.toString().getBytes(StandardCharsets.UTF_8));
    }

    /** Rates servers of which the client knows three, with one version for each host that has reported it. */
    private static Observed rate(Response<byte[]> config, String... versions) {
        List<Set<String>> byHost = Stream.of(versions).map(Set::of).toList();
        return ZooKeeperGuarantees.effective(config, 3, byHost, Duration.ofSeconds(30), false);
    }

    private static Set<Fault> declaredWithout(Property property, Fault... faults) {
        return ZooKeeperGuarantees.DECLARED.toBuilder()
                .without(property, faults)
                .build()
                .faults(property);
    }

    private static Stream<String> assumptions(Observed observed) {
        return observed.reasons().stream().filter(reason -> reason.startsWith(Observed.ASSUMED));
    }
}
