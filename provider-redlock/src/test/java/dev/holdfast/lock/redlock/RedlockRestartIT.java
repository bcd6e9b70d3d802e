package dev.holdfast.lock.redlock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.Jedis;

/** The restart guard: a node that may have lost votes does not vote for max-lease, whatever its configuration. */
class RedlockRestartIT extends SharedNodes {
    /** Outlasts a server restart on any machine. No test waits for it to expire. */
    private static final LockRequest LONG = LockRequest.of("x").fixedLease(Duration.ofSeconds(60));

    @BeforeAll
    static void start() {
        servers = RedisNodes.of(3, "--appendonly", "yes", "--appendfsync", "always");
    }

    @AfterEach
    void ageAllNodes() {
        for (int node = 0; node < 3; node++) {
            servers.aged(node).age();
        }
    }

    /** Acquires the lock on nodes 0 and 1 only, and then restarts node 1 without its data. */
    private Lease holdOnTwoNodesAndRestartOneEmpty() throws Exception {
        LockClient holder = links.client();
        links.to(2).cut();
        Lease held = holder.acquire(LONG);
        assertThat(servers.votes("x")).isEqualTo(2);
        servers.admin(1, Jedis::flushAll);
        restart(1);
        assertThat(servers.votes("x")).isEqualTo(1);
        return held;
    }

    private static void restart(int node) {
        servers.node(node).kill();
        servers.node(node).restart();
    }

    private static Optional<Lease> tryAcquire(LockClient client, LockRequest request) throws InterruptedException {
        try {
            return client.tryAcquire(request);
        } catch (LockUnavailableException e) {
            return Optional.empty();
        }
    }

    @Test
    void aNodeThatRestartsEmptyDoesNotVoteForAnotherOwner() throws Exception {
        try (LockClient connectedBefore = servers.client()) {
            Lease held = holdOnTwoNodesAndRestartOneEmpty();
            try (LockClient connectedAfter = servers.client()) {
                for (LockClient contender : List.of(connectedBefore, connectedAfter)) {
                    assertThat(tryAcquire(contender, LONG)).isEmpty();
                    assertThat(tryAcquire(contender, LONG.waitUpTo(Duration.ofMillis(500))))
                            .isEmpty();
                }
            }
            assertThat(held.isHeld()).isTrue();
            held.close();
            connectedBefore.acquire(LONG).close();
        }
    }

    @Test
    void renewingASurvivingVoteDoesNotEndTheGuard() throws Exception {
        try (LockClient contender = servers.client()) {
            Lease own = contender.acquire(LockRequest.of("own").lease(Duration.ofSeconds(9)));
            servers.awaitQuiet();
            LockClient holder = links.client();
            links.to(2).cut();
            Lease held = holder.acquire(LONG);
            servers.admin(1, admin -> admin.del(RedisNodes.key("x")));
            restart(1);
            Wait.until(
                    "the restarted node has renewed the vote",
                    () -> servers.counter(1, "commandstats", "cmdstat_pexpire:calls=") > 0);
            assertThat(tryAcquire(contender, LONG)).isEmpty();
            assertThat(held.isHeld() && own.isHeld()).isTrue();
        }
    }

    /** Shows that the scenario is dangerous: a clock jump ends the guard early. */
    @Test
    @Tag("full")
    void withoutTheGuardThereAreTwoHolders() throws Exception {
        try (LockClient contender = servers.client()) {
            Lease held = holdOnTwoNodesAndRestartOneEmpty();
            servers.aged(1).age();
            try (Lease second = contender.acquire(LONG.waitUpTo(Duration.ofSeconds(5)))) {
                assertThat(second.isHeld() && held.isHeld()).isTrue();
            }
        }
    }

    @Test
    void aPromotedReplicaDoesNotVoteForMaxLeaseDespiteItsUptime() throws Exception {
        LockClient holder = links.client();
        links.to(2).cut();
        Lease held = holder.acquire(LONG);
        // Node 1 becomes a promoted replica that never received the vote. Its primary is a closed port of its own.
        servers.admin(1, Jedis::flushAll);
        servers.admin(1, admin -> admin.replicaof("127.0.0.1", 1));
        servers.admin(1, Jedis::replicaofNoOne);
        try (LockClient contender = servers.client()) {
            assertThat(tryAcquire(contender, LONG.waitUpTo(Duration.ofMillis(500))))
                    .isEmpty();
            assertThat(held.isHeld()).isTrue();
            servers.aged(1).age();
            // The wait is recorded on the node, so it does not start again for a new client.
            try (LockClient later = servers.client()) {
                assertThat(later.tryAcquire(LONG.waitUpTo(Duration.ofSeconds(5))))
                        .isPresent();
            }
        } finally {
            restart(1);
        }
    }

    @Test
    @Tag("full")
    void theExceptionSaysWhenEachNodeVotesAgain() throws Exception {
        restart(0);
        restart(1);
        LockClient client = links.client();
        LockUnavailableException e = catchThrowableOfType(
                LockUnavailableException.class, () -> client.acquire(LONG.waitUpTo(Duration.ZERO)));
        assertThat(e).isNotNull();
        assertThat(e.nodes()).hasSize(2);
        assertThat(e.nodes().values()).allMatch(cause -> cause.matches(".*votes again in \\d+ s .*max-lease.*"));
        servers.aged(0).shiftClock(Duration.ofSeconds(50));
        servers.aged(1).shiftClock(Duration.ofSeconds(50));
        assertThat(tryAcquire(client, LONG.waitUpTo(Duration.ofMillis(500)))).isEmpty();
        servers.aged(0).shiftClock(Duration.ofSeconds(102));
        client.acquire(LONG).close();
    }
}
