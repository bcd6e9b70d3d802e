package dev.holdfast.lock.redlock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.RenewTogether;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.JedisVersionLoader;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs the provider with the Jedis versions that frameworks impose. Spring Boot 3.3 has 5.0.2, and 3.5 has 6.0.0. */
class RedlockJedisVersionsIT extends SharedNodes {
    @BeforeAll
    static void start() {
        servers = RedisNodes.shared(3);
    }

    @ParameterizedTest
    @ValueSource(strings = {"5.0.2", "6.0.0", "7.0.0"})
    @Tag("full")
    void locksWork(String version) throws Exception {
        try (JedisVersionLoader loader = new JedisVersionLoader(version);
                LockClient holder = LockClient.open(loader.provider("redlock"), links.options());
                LockClient waiter = LockClient.open(loader.provider("redlock"), links.options())) {
            Lease held = holder.acquire(LockRequest.of("x"));
            CompletableFuture<Lease> next = Background.start(() -> waiter.acquire(LockRequest.of("x")));
            Wait.until(
                    "the waiter has subscribed",
                    () -> servers.admin(0, admin -> !admin.pubsubChannels().isEmpty()));
            assertThat(held.release()).isEqualTo(ReleaseOutcome.RELEASED);
            assertThat(next.get(20, TimeUnit.SECONDS).release()).isEqualTo(ReleaseOutcome.RELEASED);

            LockBackend backend = loader.provider("redlock").open(links.options(), Wait.TIME);
            try {
                var granted = (AcquireResult.Granted) backend.acquire(TestAttempt.of("y"), Wait.inMillis(5000));
                var renewal = new RenewTogether.Renewal(granted.hold(), Duration.ofSeconds(30));
                assertThat(((RenewTogether) backend).renew(List.of(renewal), Wait.inMillis(5000)))
                        .singleElement()
                        .isInstanceOf(HoldState.Held.class);
            } finally {
                backend.close();
            }
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"redis.clients.jedis.", "redis.clients.jedis.ClientSetInfoConfig"})
    void aMissingClassIsReportedAsAVersionConflict(String missing) throws Exception {
        try (JedisVersionLoader loader = new JedisVersionLoader("5.0.2", missing)) {
            assertThatThrownBy(() -> LockClient.open(loader.provider("redlock"), links.options()))
                    .isInstanceOf(LockConfigurationException.class)
                    .hasMessageContaining("version conflict")
                    .hasMessageContaining("redis/clients/jedis/")
                    .hasMessageNotContaining("quorum");
        }
    }
}
