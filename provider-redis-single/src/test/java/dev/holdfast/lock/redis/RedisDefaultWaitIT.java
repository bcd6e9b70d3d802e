package dev.holdfast.lock.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRefusedException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.testing.Wait;
import dev.holdfast.lock.testing.redis.RedisCluster;
import dev.holdfast.lock.testing.redis.RedisProcess;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.Jedis;

/** Tests when clients wait for replicas without the option {@code wait-replicas}. */
class RedisDefaultWaitIT {
    private static final LockRequest X = LockRequest.of("x").waitUpTo(Duration.ZERO);

    private final TestServer primary = TestServer.with("--repl-diskless-sync-delay", "0");
    private final TestServer replica = TestServer.with();
    private final Clients clients = new Clients();

    @AfterEach
    void stop() {
        clients.close();
        primary.close();
        replica.close();
    }

    private void attachReplica() throws Exception {
        try (Jedis follower = replica.admin();
                Jedis admin = primary.admin()) {
            follower.replicaof(primary.bridgeAddress(), 6379);
            Wait.until("the replica is online", () -> admin.waitReplicas(1, 100) == 1);
            admin.set("written", "");
            Wait.until("the replica has the write", () -> admin.waitReplicas(1, 100) == 1);
        }
    }

    private String userWithout(String command) {
        try (Jedis admin = primary.admin()) {
            admin.aclSetUser("no-" + command, "on", ">hush", "~*", "&*", "+@all", "-" + command);
        }
        return primary.uri().replace("://", "://no-" + command + ":hush@");
    }

    @Test
    void grantsWaitOnceAReplicaHasComeButRenewalsDoNot() throws Exception {
        LockClient early = clients.open(primary.uri());
        Lease job = early.acquire(LockRequest.of("job").lease(Duration.ofSeconds(3)));
        assertThat(primary.calls("wait")).isZero();
        attachReplica();
        LockClient late = clients.open(primary.uri());
        assertThat(late.observations()).anyMatch(line -> line.contains("grants wait for replicas"));

        replica.pause();
        try {
            for (LockClient client : List.of(early, late)) {
                assertThatThrownBy(() -> client.tryAcquire(LockRequest.of("n" + client.hashCode())))
                        .isInstanceOf(LockUnavailableException.class)
                        .hasMessageContaining("Only 0 of 1");
            }
            Wait.pass(job.duration());
            assertThat(job.isHeld()).isTrue();
            for (String option : List.of("?wait-replicas=0", "?assume=no-failover")) {
                assertThat(clients.open(primary.uri() + option).tryRun(X, lease -> {}))
                        .isTrue();
            }
        } finally {
            replica.unpause();
        }
    }

    @Test
    void onlyAReplicaMakesPermissionsNecessary() throws Exception {
        LockClient withoutWait = clients.open(userWithout("wait"));
        assertThat(withoutWait.tryRun(X, lease -> {})).isTrue();
        LockClient withoutInfo = clients.open(userWithout("info"));
        assertThat(withoutInfo.tryRun(X, lease -> {})).isTrue();
        assertThat(withoutInfo.observations()).anyMatch(line -> line.contains("grants do not wait"));

        attachReplica();

        assertThatThrownBy(() -> withoutWait.tryAcquire(X))
                .isInstanceOf(LockRefusedException.class)
                .hasMessageContaining("+wait +info");
        Wait.until(
                "a probe finds the replica",
                () -> catchThrowable(() -> withoutInfo.tryRun(X, lease -> {})) instanceof LockRefusedException);
        for (String command : List.of("wait", "info")) {
            assertThatThrownBy(() -> clients.open(userWithout(command)))
                    .isInstanceOf(LockRefusedException.class)
                    .hasMessageContainingAll("'" + command + "'", "+wait +info");
        }
    }

    @Test
    void aToolThatReadsTheStreamIsNotAwaited() throws Exception {
        try (Socket tool = new Socket(InetAddress.getLoopbackAddress(), primary.port());
                LoggedWarnings warnings = new LoggedWarnings()) {
            tool.getOutputStream().write("SYNC\r\n".getBytes(StandardCharsets.UTF_8));
            Wait.until(
                    "the tool is online",
                    () -> primary.info("replication").getOrDefault("slave0", "").contains("port=0,state=online"));

            assertThat(clients.open(userWithout("wait")).tryRun(X, lease -> {})).isTrue();
            assertThat(warnings.lines()).isEmpty();
        }
    }

    @Test
    @Tag("full")
    void aClusterWaitsToo() throws Exception {
        try (RedisCluster cluster = RedisCluster.start();
                LockClient client = clients.open(cluster.uri() + "?layout=redisson")) {
            RedisProcess silent = cluster.partnerOf(cluster.primaryOf("x"));
            client.run(X, lease -> {});
            silent.pause();
            try {
                assertThatThrownBy(() -> client.tryAcquire(X)).isInstanceOf(LockUnavailableException.class);
            } finally {
                silent.resume();
            }
        }
    }
}
