package dev.holdfast.lock.redlock;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.RenewTogether.Renewal;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import dev.holdfast.lock.testing.redis.TimeLimits;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Renewal restores a minority of missing votes, and reports the loss of a majority. */
class RedlockRenewalIT extends SharedNodes {
    @BeforeAll
    static void start() {
        servers = RedisNodes.shared(5);
    }

    @Test
    void aRenewalRestoresMissingVotes() throws Exception {
        RedlockBackend backend = links.backend("node-timeout=1s");
        AcquireResult.Granted granted = granted(backend, TestAttempt.of("again"));
        servers.awaitQuiet();
        for (int node : List.of(0, 3)) {
            servers.admin(node, admin -> admin.flushAll());
        }
        assertThat(granted.hold().renew(Duration.ofSeconds(30), Wait.in(Duration.ofSeconds(1))))
                .isInstanceOf(HoldState.Held.class);
        Wait.until("the votes are restored", () -> servers.votes("again") == 5);
        // With two other nodes down, the quorum depends on the restored votes.
        links.to(1).cut();
        links.to(2).cut();
        assertThat(granted.hold().renew(Duration.ofSeconds(30), Wait.in(Duration.ofSeconds(1))))
                .isInstanceOf(HoldState.Held.class);
    }

    @Test
    void aRenewalDoesNotRestoreTheVotesThatAReleaseHasDeleted() throws Exception {
        RedlockBackend backend = links.backend("node-timeout=1s");
        AcquireResult.Granted granted = granted(backend, TestAttempt.of("overtaken"));
        servers.awaitQuiet();
        String key = RedisNodes.key("overtaken");
        String vote = servers.admin(0, admin -> admin.get(key));
        granted.hold().release(Wait.inMillis(5000));
        servers.awaitQuiet();
        // The renewal finds the votes of three nodes, as it does if the release overtakes it on the other two.
        for (int node = 0; node < 3; node++) {
            servers.admin(node, admin -> admin.set(key, vote));
        }
        granted.hold().renew(Duration.ofSeconds(30), Wait.inMillis(5000));
        // A later request has reached all nodes only after any restoration.
        granted(backend, TestAttempt.of("later"));
        Wait.until("all nodes have voted", () -> servers.votes("later") == 5);
        assertThat(servers.votes("overtaken")).isEqualTo(3);
    }

    @Test
    void restoredVotesCountTowardsTheQuorum() throws Exception {
        RedlockBackend backend = links.backend();
        AcquireResult.Granted granted = granted(backend, TestAttempt.of("needed"));
        servers.awaitQuiet();
        servers.admin(0, admin -> admin.flushAll());
        servers.admin(1, admin -> admin.flushAll());
        links.to(2).cut();
        assertThat(granted.hold().check(Wait.in(Duration.ofSeconds(1)))).isInstanceOf(HoldState.Unknown.class);
        assertThat(granted.hold().renew(Duration.ofSeconds(30), Wait.in(Duration.ofSeconds(1))))
                .isInstanceOf(HoldState.Held.class);
    }

    @Test
    void aLockThatAMajorityHasLostIsNotRestored() throws Exception {
        RedlockBackend backend = links.backend();
        AcquireResult.Granted granted = granted(backend, TestAttempt.of("gone"));
        servers.awaitQuiet();
        for (int node : List.of(0, 1, 2)) {
            servers.admin(node, admin -> admin.flushAll());
        }
        // Two of the three nodes report the missing vote only after node-timeout.
        links.to(1).delay(Duration.ofMillis(100));
        links.to(2).delay(Duration.ofMillis(100));
        assertThat(granted.hold().renew(Duration.ofSeconds(30), Wait.in(Duration.ofSeconds(1))))
                .isInstanceOfSatisfying(
                        HoldState.Lost.class, lost -> assertThat(lost.cause()).isEqualTo(LeaseLoss.Cause.REVOKED));
        links.mend();
        Wait.until("no vote is left", () -> servers.votes("gone") == 0);
        assertThat(granted.hold().release(Wait.in(Duration.ofSeconds(1)))).isEqualTo(ReleaseOutcome.NOT_HELD);
    }

    @Test
    void aRepeatedRenewalWaitsForNodesThatExceedTheResponseTimeout() throws Exception {
        Hold hold = granted(links.backend("operation-timeout=10s"), TestAttempt.of("slow", Duration.ofSeconds(60)))
                .hold();
        servers.awaitQuiet();
        for (int node = 0; node < servers.size(); node++) {
            // Each direction is delayed, so a response takes longer than ten times node-timeout.
            links.to(node).delay(Duration.ofMillis(350));
        }
        Wait.until(
                "a renewal is confirmed",
                () -> hold.renew(Duration.ofSeconds(60), Wait.inMillis(10_000)) instanceof HoldState.Held);
    }

    @Test
    void manyHoldsAreRenewedInOneRequestToEachNode() throws Exception {
        RedlockBackend backend = links.backend();
        List<Renewal> renewals = new ArrayList<>();
        for (int i = 0; i < 200; i++) {
            renewals.add(
                    new Renewal(granted(backend, TestAttempt.of("many-" + i)).hold(), Duration.ofSeconds(40)));
        }
        for (int i = 0; i < servers.size(); i++) {
            links.to(i).delay(Duration.ofMillis(40));
        }
        long from = Wait.TIME.nanoTime();
        assertThat(backend.renew(renewals, Wait.in(Duration.ofSeconds(2))))
                .hasSize(200)
                .allMatch(state -> state instanceof HoldState.Held held && held.confirmedAt() - from >= 0);
        // Sequential requests would take 16 s.
        assertThat(Wait.since(from)).isLessThan(TimeLimits.since(from, Duration.ofSeconds(1)));
    }
}
