package dev.holdfast.lock.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.redis.client.RedisScript;
import dev.holdfast.lock.testing.redis.TaggedScripts;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.Jedis;

/** Tests that the acquire script itself checks the server and mints the token. */
class RedisGrantScriptIT {
    private static final String KEY = "holdfast:lock:x";
    private static final String COUNTER = "holdfast:token";
    private static final long PAST = 1_500_000_000_000_000L;

    private final Jedis admin = TestServer.shared().admin();

    @BeforeEach
    void setCounter() {
        admin.set(COUNTER, Long.toString(PAST));
    }

    @AfterEach
    void close() {
        admin.close();
    }

    private static Object acquire(Jedis server, String replicationId) {
        RedisScript script = RedisLayout.HOLDFAST.acquire;
        return TaggedScripts.run(
                List.of("," + replicationId + "=", "time", "", "owner.1", "30000", "", "200", KEY + ":"),
                tagged -> server.eval(
                        new String(script.source(), StandardCharsets.UTF_8), List.of(KEY, COUNTER), tagged));
    }

    private static String replicationId(Jedis server) {
        return server.info("replication").replaceAll("(?s).*master_replid:(\\w+).*", "$1");
    }

    private long serverMicros() {
        List<String> time = admin.time();
        return Long.parseLong(time.get(0)) * 1_000_000 + Long.parseLong(time.get(1));
    }

    @Test
    void theTokenIsTheServerTimeAndAdvancesTheCounter() {
        long before = serverMicros();
        String token = (String) acquire(admin, replicationId(admin));
        assertThat(Long.parseLong(token)).isBetween(before, serverMicros());
        assertThat(admin.get(COUNTER)).isEqualTo(token);
        assertThat(admin.get(KEY)).isEqualTo("owner.1:" + token);
    }

    @Test
    void aStaleProbeIsRefused() {
        assertThat(acquire(admin, "0123")).isEqualTo(-3L);
        assertThat(admin.exists(KEY)).isFalse();
    }

    @Test
    void aWritableReplicaIsRefused() throws Exception {
        try (TestServer replica = TestServer.with("--replica-read-only", "no");
                Jedis replicaAdmin = replica.admin()) {
            replicaAdmin.set(COUNTER, Long.toString(PAST));
            replicaAdmin.replicaof("127.0.0.1", 1);
            assertThatThrownBy(() -> acquire(replicaAdmin, replicationId(replicaAdmin)))
                    .hasMessageContaining("a replica cannot grant locks");
        }
    }
}
