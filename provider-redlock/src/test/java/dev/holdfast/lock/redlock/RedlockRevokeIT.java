package dev.holdfast.lock.redlock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.Jedis;

/** A successful revocation is final, whichever nodes the operator and the holder can reach. */
class RedlockRevokeIT extends SharedNodes {
    private static final Duration LEASE = Duration.ofSeconds(60);

    private final TestAttempt attempt = TestAttempt.of("x", LEASE);
    private ClientLinks operatorLinks;
    private RedlockBackend operator;

    @BeforeAll
    static void start() {
        servers = RedisNodes.shared(3);
    }

    @BeforeEach
    void connectOperator() throws Exception {
        operatorLinks = servers.links();
        operator = operatorLinks.backend("node-timeout=1s");
    }

    @AfterEach
    void closeOperator() throws Exception {
        operatorLinks.close();
    }

    private Hold holdOnAllNodes() throws Exception {
        Hold hold = granted(links.backend("node-timeout=1s"), attempt).hold();
        servers.awaitQuiet();
        return hold;
    }

    private boolean revoke() throws Exception {
        return operator.revoke("x", attempt.id(), Wait.inMillis(5000));
    }

    private static HoldState renew(Hold hold) throws Exception {
        return hold.renew(LEASE, Wait.inMillis(2000));
    }

    @Test
    void aRenewalThatMissesARevokedNodeDoesNotUndoTheRevocation() throws Exception {
        Hold hold = holdOnAllNodes();
        operatorLinks.to(2).cut();
        assertThat(revoke()).isTrue();

        // The holder sees one missing vote and one intact vote, as it would after a node lost its data.
        links.to(1).cut();
        assertThat(renew(hold)).isNotInstanceOf(HoldState.Held.class);
        assertThat(servers.votes("x")).isEqualTo(1);

        granted(operator, TestAttempt.of("x"));
        links.mend();
        Wait.until("the holder learns of the loss", () -> renew(hold) instanceof HoldState.Lost);
    }

    @Test
    void aRevokedNodeThatRestartsEmptyDoesNotTakeTheVoteBack() throws Exception {
        Hold hold = holdOnAllNodes();
        operatorLinks.to(2).cut();
        assertThat(revoke()).isTrue();
        links.to(1).cut();
        servers.node(0).kill();
        servers.node(0).restart();
        try {
            // The first renewal may still meet the connection to the killed process.
            assertThat(List.of(renew(hold), renew(hold))).noneMatch(HoldState.Held.class::isInstance);
            assertThat(servers.votes("x")).isEqualTo(1);
        } finally {
            servers.aged(0).age();
        }
    }

    @Test
    void aVoteRequestThatArrivesAfterTheRevocationIsRefused() throws Exception {
        RedlockBackend holder = links.backend("node-timeout=2s");
        links.to(2).delayNextRequest();
        Hold hold = granted(holder, attempt).hold();
        Wait.until("the third request is delayed", () -> links.to(2).delayedBytes() > 0);
        assertThat(revoke()).isTrue();
        long scripts = servers.counter(2, "commandstats", "cmdstat_eval:calls=");
        links.to(2).deliver();
        Wait.until("the request has run", () -> servers.counter(2, "commandstats", "cmdstat_eval:calls=") > scripts);
        assertThat(servers.votes("x")).isZero();
        assertThat(renew(hold)).isInstanceOf(HoldState.Lost.class);
    }

    @Test
    void aHolderIsRevokedWhenOnlyOneOfItsVotesIsReachable() throws Exception {
        Hold hold = holdOnAllNodes();
        servers.admin(0, Jedis::flushAll);
        operatorLinks.to(2).cut();
        assertThat(revoke()).isTrue();
        links.to(1).cut();
        assertThat(renew(hold)).isNotInstanceOf(HoldState.Held.class);
    }

    @Test
    void revokingAnOwnerWithoutAQuorumChangesNothing() throws Exception {
        servers.occupy(0, "x");
        assertThat(operator.revoke("x", "other", Wait.inMillis(5000))).isFalse();
        assertThat(servers.votes("x")).isEqualTo(1);
        assertThat(servers.admin(1, Jedis::dbSize)).isZero();
    }

    @Test
    void aRevocationThatReachesOnlyAMinorityHasAnUnknownOutcomeAndCanBeRepeated() throws Exception {
        Hold hold = holdOnAllNodes();
        List<Integer> refusing = List.of(1, 2);
        refusing.forEach(node -> servers.admin(node, admin -> admin.aclSetUser("default", "-del")));
        try {
            assertThatThrownBy(this::revoke)
                    .isInstanceOfSatisfying(
                            BackendException.class, e -> assertThat(e.kind()).isEqualTo(BackendException.Kind.UNCLEAR));
        } finally {
            refusing.forEach(node -> servers.admin(node, admin -> admin.aclSetUser("default", "+del")));
        }
        assertThat(renew(hold)).isInstanceOf(HoldState.Held.class);
        assertThat(revoke()).isTrue();
        assertThat(renew(hold)).isInstanceOf(HoldState.Lost.class);
    }

    @Test
    void aFullServerAcceptsARevocationAndItsMarkerExpires() throws Exception {
        holdOnAllNodes();
        servers.admin(0, admin -> admin.configSet("maxmemory", "1"));
        try {
            assertThat(revoke()).isTrue();
        } finally {
            servers.admin(0, admin -> admin.configSet("maxmemory", "0"));
        }
        assertThat(servers.votes("x")).isZero();
        assertThat(servers.<Long>admin(0, admin -> admin.pttl("holdfast:revoked:" + attempt.id())))
                .isBetween(100_000L, 200_000L);
    }
}
