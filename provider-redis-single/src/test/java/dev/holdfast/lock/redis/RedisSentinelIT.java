package dev.holdfast.lock.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRefusedException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.testing.Wait;
import dev.holdfast.lock.testing.redis.RedisProcess;
import dev.holdfast.lock.testing.redis.RedisSentinels;
import java.time.Duration;
import org.junit.jupiter.api.Test;

class RedisSentinelIT extends ReplicatedRedisChecks<RedisSentinels> {
    @Override
    RedisSentinels start() throws Exception {
        return RedisSentinels.start();
    }

    @Test
    void theKeysAreThoseOfASingleServer() throws Exception {
        open().acquire(X);

        assertThat(deployment.primary().list("KEYS", "*")).containsOnly("holdfast:lock:x", "holdfast:token");
        assertThat(clients.open("redis://" + deployment.primary().hostAndPort()).tryAcquire(LockRequest.of("x")))
                .isEmpty();
    }

    @Test
    void aFormerPrimaryIsLeftWhileItStillAcceptsWrites() throws Exception {
        LockClient client = open();
        RedisProcess former = deployment.primary();

        RedisProcess promoted = deployment.failOver(former);
        Wait.until(
                "the client has disconnected",
                () -> !former.call("CLIENT", "LIST").contains("name=holdfast"));
        Lease lease = client.acquire(X);

        assertThat(former.call("SET", "still", "writable")).isEqualTo("OK");
        assertThat(former.call("EXISTS", key("x"))).isEqualTo("0");
        assertThat(promoted.call("GET", key("x"))).startsWith(lease.id());
    }

    @Test
    void aReleaseThatOnlyTheFormerPrimaryReceivedIsRepeated() throws Exception {
        LockClient client = open();
        RedisProcess former = deployment.primary();
        Lease released = client.acquire(X.lease(Duration.ofMinutes(5)));
        Lease kept = client.acquire(LockRequest.of("kept"));
        String value = former.call("GET", key("x"));
        released.release();
        // The replica then has the lock, as it would if its promotion had preceded the release.
        former.call("SET", key("x"), value, "PX", "300000");
        deployment.awaitReplication(former);

        RedisProcess promoted = deployment.failOver(former);

        Wait.until("the lock is free", () -> promoted.call("EXISTS", key("x")).equals("0"));
        assertThat(promoted.call("GET", key("kept"))).startsWith(kept.id());
    }

    @Test
    void locksWorkWhileAllSentinelsAreDown() throws Exception {
        LockClient client = open();
        for (RedisProcess sentinel : deployment.seeds()) {
            sentinel.kill();
        }

        assertThat(client.tryAcquire(X.waitUpTo(Duration.ZERO))).isPresent();
        assertThatThrownBy(this::open)
                .isInstanceOf(LockUnavailableException.class)
                .hasMessageContaining("No Sentinel");
    }

    @Test
    void sentinelsHaveTheirOwnCredentials() throws Exception {
        deployment
                .servers()
                .forEach(server -> server.call("ACL", "SETUSER", "app", "on", ">hush-1", "~*", "&*", "+@all"));
        deployment
                .seeds()
                .forEach(sentinel -> sentinel.call(
                        "ACL",
                        "SETUSER",
                        "watcher",
                        "on",
                        ">hush-2",
                        "resetchannels",
                        "&+promoted-slave",
                        "&+switch-master",
                        "+ping",
                        "+subscribe",
                        "+client|setname",
                        "+sentinel|master",
                        "+sentinel|get-master-addr-by-name"));
        String uri = uri("sentinel-user=watcher&sentinel-password=").replace("://", "://app:hush-1@");

        assertThat(clients.open(uri + "hush-2").tryAcquire(X)).isPresent();

        assertThat(deployment.primary().call("CLIENT", "LIST")).containsPattern("name=holdfast.* user=app");
        Wait.until(
                "the client has subscribed to both events",
                () -> deployment.seeds().get(0).call("CLIENT", "LIST").matches("(?s).* sub=2 [^\n]* user=watcher.*"));
        assertThatThrownBy(() -> clients.open(uri + "hush-1"))
                .isInstanceOf(LockRefusedException.class)
                .hasMessageContainingAll("WRONGPASS", "sentinel-user and sentinel-password", "white space")
                .hasMessageNotContaining("hush");
    }

    @Test
    void aWrongMasterNameListsTheKnownOnes() {
        assertMisconfigured(deployment.uri() + "-typo", "no master named \"locks-typo\"", "[locks]");
    }

    @Test
    void anotherTopologyIsNamed() {
        String sentinel = deployment.seeds().get(0).hostAndPort();
        String server = deployment.primary().hostAndPort();

        assertMisconfigured("redis://" + sentinel, "is a Sentinel", "redis-sentinel://");
        assertMisconfigured("redis-cluster://" + sentinel, "not a member of a Redis Cluster", "redis-sentinel://");
        assertMisconfigured("redis-cluster://" + server, "not a member of a Redis Cluster", "redis://");
        assertMisconfigured("redis-sentinel://" + server + "?master=locks", "not a Sentinel");
    }
}
