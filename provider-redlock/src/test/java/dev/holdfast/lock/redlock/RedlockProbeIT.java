package dev.holdfast.lock.redlock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.Require;
import dev.holdfast.lock.Safety;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.args.ClientType;
import redis.clients.jedis.params.ClientKillParams;

/** The effective guarantees follow the configuration of the nodes. */
class RedlockProbeIT extends SharedNodes {
    @BeforeAll
    static void start() {
        servers = RedisNodes.of(3, "--repl-diskless-sync-delay", "0");
    }

    private static void enableEviction() {
        servers.admin(1, admin -> admin.configSet("maxmemory", "100mb"));
        servers.admin(1, admin -> admin.configSet("maxmemory-policy", "allkeys-lru"));
    }

    @AfterEach
    void disableEviction() {
        servers.admin(1, admin -> admin.configSet("maxmemory", "0"));
        servers.admin(1, admin -> admin.configSet("maxmemory-policy", "noeviction"));
    }

    private static boolean survives(LockClient client, Fault fault) {
        return client.guarantees().survives(Property.EXCLUSION, fault);
    }

    @Test
    void theGuaranteesCountTheNodesAndHaveNoFencing() {
        LockGuarantees offered = links.client().guarantees();
        assertThat(offered.toleratedNodeLosses()).isEqualTo("1 of 3");
        assertThat(offered.safety()).isEqualTo(Safety.EFFICIENCY);
        assertThat(offered.needs()).isEmpty();
        assertThatThrownBy(() -> LockClient.open(new RedlockLockProvider(), links.options(), Require.correctness()))
                .isInstanceOf(LockConfigurationException.class);
    }

    @Test
    void evictionLowersTheClaim() {
        enableEviction();
        LockClient client = links.client();
        assertThat(survives(client, Fault.MEMORY_PRESSURE)).isFalse();
        assertThat(client.observations()).anyMatch(line -> line.contains("allkeys-lru"));
    }

    @Test
    @Tag("full")
    void aClaimFallsAndRecoversWithoutAReconnect() throws Exception {
        LockClient client = links.client();
        assertThat(survives(client, Fault.MEMORY_PRESSURE)).isTrue();
        enableEviction();
        Wait.until("a periodic probe finds the eviction policy", () -> !survives(client, Fault.MEMORY_PRESSURE));
        disableEviction();
        Wait.until("a later probe finds the repair", () -> survives(client, Fault.MEMORY_PRESSURE));
    }

    @Test
    void aGrantOverANewConnectionWaitsForTheNewGuarantees() throws Exception {
        RedlockBackend backend = links.backend("node-timeout=300ms");
        // The silent node delays every probe, and makes the quorum depend on node 1.
        links.to(0).hold();
        links.to(1).cut();
        Wait.until("node 1 is disconnected", () -> backend.connected().size() < 3);
        enableEviction();
        links.to(1).mend();
        Wait.until("node 1 is connected", () -> backend.connected().size() == 3);
        granted(backend, TestAttempt.of("x", Duration.ofSeconds(30)));
        assertThat(backend.observed().effective().survives(Property.EXCLUSION, Fault.MEMORY_PRESSURE))
                .isFalse();
    }

    @Test
    @Tag("full")
    void aReplicaThatIsAwayOrWasPromotedMakesFailoverPossible() throws Exception {
        assertThat(survives(links.client(), Fault.FAILOVER)).isTrue();
        try {
            // SYNC makes this connection a replica, which then disconnects.
            servers.admin(0, admin -> {
                admin.getConnection().sendCommand(() -> new byte[] {'S', 'Y', 'N', 'C'});
                return admin.getConnection().getMany(0);
            });
            Wait.until("the replica has attached", () -> servers.counter(0, "stats", "sync_full:") > 0);
            servers.admin(
                    0,
                    admin ->
                            admin.clientKill(ClientKillParams.clientKillParams().type(ClientType.REPLICA)));
            assertThat(servers.counter(0, "replication", "connected_slaves:")).isZero();
            LockClient client = links.client();
            assertThat(survives(client, Fault.FAILOVER)).isFalse();

            // An empty restart erases the evidence on the server, but the replica may still return. SYNC can leave a
            // snapshot, and a server that restarts from it would look like a promoted replica.
            // The fixture restarts the server twice and shifts its clock, so the client must see only the result.
            links.to(0).cut();
            servers.aged(0).restartEmpty();
            links.mend();
            links.to(2).cut();
            client.acquire(LockRequest.of("x")).close();
            assertThat(survives(client, Fault.FAILOVER)).isFalse();
            links.mend();

            assertThat(survives(links.client(), Fault.FAILOVER)).isTrue();
            servers.admin(0, admin -> admin.replicaof("127.0.0.1", 1));
            servers.admin(0, Jedis::replicaofNoOne);
            assertThat(survives(links.client(), Fault.FAILOVER)).isFalse();
        } finally {
            servers.aged(0).restartEmpty();
        }
    }
}
