package dev.holdfast.lock.postgresql;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.Safety;
import dev.holdfast.lock.tck.FaultCheck;
import dev.holdfast.lock.tck.nodes.Link;
import dev.holdfast.lock.testing.Machine;
import dev.holdfast.lock.testing.Wait;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that the effective guarantees follow the server's durability and replication. */
class PostgresGuaranteesIT {
    private static final LockRequest LOCK = LockRequest.of("x");

    private static void assertLowered(LockOptions.Builder options, String evidence) {
        try (LockClient client = TestServer.open(options)) {
            assertThat(client.guarantees().safety()).isEqualTo(Safety.EFFICIENCY);
            assertThat(client.observations()).anyMatch(reason -> reason.contains(evidence));
        }
    }

    private static void assertAssumed(LockOptions.Builder options, String sign) {
        try (LockClient client = TestServer.open(options)) {
            assertThat(client.guarantees().safety()).isEqualTo(Safety.CORRECTNESS);
            assertThat(client.assumptions()).anyMatch(assumption -> assumption.contains(sign));
        }
    }

    @Test
    void firstGrantAfterARestartReflectsTheNewConfiguration() throws Exception {
        try (TestServer server = TestServer.start();
                Link link = Link.to(server.node()::address);
                LockClient client = TestServer.open(TestServer.options(link.address()))) {
            assertThat(client.guarantees().safety()).isEqualTo(Safety.CORRECTNESS);
            server.run("ALTER SYSTEM SET fsync = off");
            server.node().kill();
            server.node().restart();
            Lease lease = client.acquire(LOCK);
            assertThat(client.guarantees().survives(Property.TOKEN_ORDER, Fault.POWER_LOSS))
                    .isFalse();
            assertThat(client.observations()).anyMatch(reason -> reason.startsWith("fsync is off"));
            assertThat(lease.token()).as("a token from the clock").isGreaterThan(1_000_000_000_000_000L);
        }
    }

    @Test
    void standbyIsRefusedAndLeavesEvidenceOnBothServers() throws Exception {
        try (TestServer primary = TestServer.start();
                TestServer standby = primary.startStandby()) {
            assertThatThrownBy(() -> TestServer.open(standby.options()))
                    .isInstanceOf(LockUnavailableException.class)
                    .hasMessageContaining("is a standby");
            assertLowered(primary.options(), "a standby is connected");

            standby.stopReplicating();
            Wait.until("the sender exits", () -> primary.number("SELECT count(*) FROM pg_stat_replication") == 0);
            assertAssumed(primary.options(), "a standby cannot be excluded");
            long lostToken;
            try (LockClient client = TestServer.open(primary.options())) {
                lostToken = client.acquire(LOCK).token();
            }

            standby.run("SELECT pg_promote()");
            assertAssumed(standby.options(), "promoted or restored");
            try (LockClient client = TestServer.open(standby.options())) {
                assertThat(client.acquire(LOCK).token()).isGreaterThan(lostToken);
            }

            primary.run("SELECT pg_create_physical_replication_slot('slot')");
            assertLowered(primary.options(), "replication slot");
            assertAssumed(primary.options().option("assume", "no-failover"), "replication slot");
        }
    }

    @Tag("full")
    @ParameterizedTest
    @ValueSource(strings = {"FAILOVER", "CLOCK_JUMP"})
    void falseExclusionClaimIsDetected(Fault fault, @TempDir Path reports) {
        Machine.assumeInjectable(fault);
        try (PostgresHarness servers = PostgresHarness.withFailover()) {
            assertThat(FaultCheck.run(FaultCheck.claiming(servers, Property.EXCLUSION, fault), fault, reports))
                    .hasValueSatisfying(
                            report -> assertThat(report).contains("EXCLUSION under " + fault + " is claimed"));
        }
    }
}
