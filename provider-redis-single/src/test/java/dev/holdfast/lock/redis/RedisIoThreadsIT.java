package dev.holdfast.lock.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.Safety;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import redis.clients.jedis.Jedis;

/** Tests the guarantees of servers that have a synced AOF and I/O threads. */
@Tag("full")
class RedisIoThreadsIT {
    private static TestServer start(String image, String threads) {
        return TestServer.ofImage(image, "--appendonly", "yes", "--appendfsync", "always", "--io-threads", threads);
    }

    private static LockClient open(TestServer server, String query) {
        return LockClient.open(new RedisLockProvider(), server.options(query));
    }

    private static void denyConfig(TestServer server) {
        try (Jedis admin = server.admin()) {
            admin.aclSetUser("default", "-config");
        }
    }

    @Test
    void threadsOfANewerRedisWithdrawRestartAndPowerLoss() {
        try (TestServer server = start("redis:8.8", "4")) {
            assertWithdrawn(server);
            denyConfig(server);
            assertWithdrawn(server);
        }
    }

    private static void assertWithdrawn(TestServer server) {
        try (LockClient locks = open(server, "?assume=appendfsync-always")) {
            assertThat(List.of(
                            locks.guarantees().exclusion(), locks.guarantees().tokenOrder()))
                    .allSatisfy(faults -> assertThat(faults)
                            .contains(Fault.CLIENT_CRASH)
                            .doesNotContain(Fault.SERVER_RESTART, Fault.POWER_LOSS));
        }
        assertThatThrownBy(() -> open(server, "?assume=appendfsync-always&require=correctness"))
                .isInstanceOf(LockConfigurationException.class)
                .hasMessageContaining("set io-threads 1");
    }

    @ParameterizedTest
    @CsvSource({"redis:8.8, 1", "redis:8.0, 4", "valkey/valkey:8.1, 4"})
    void otherServersKeepCorrectness(String image, String threads) {
        try (TestServer server = start(image, threads)) {
            try (LockClient locks = open(server, "")) {
                assertThat(locks.guarantees().safety()).isEqualTo(Safety.CORRECTNESS);
            }
            denyConfig(server);
            try (LockClient locks = open(server, "?assume=appendfsync-always")) {
                assertThat(locks.guarantees().safety()).isEqualTo(Safety.CORRECTNESS);
            }
        }
    }
}
