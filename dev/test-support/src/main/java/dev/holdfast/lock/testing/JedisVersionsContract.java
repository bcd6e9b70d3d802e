package dev.holdfast.lock.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.RenewTogether;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs a provider with the Jedis versions that frameworks impose. Spring Boot 3.3 has 5.0.2, and 3.5 has 6.0.0. */
public interface JedisVersionsContract {
    /** Returns the options of a client, whose scheme selects the provider. */
    LockOptions options();

    /** Returns whether a waiter has subscribed to release notifications. */
    boolean hasSubscriber() throws Exception;

    @ParameterizedTest
    @ValueSource(strings = {"5.0.2", "6.0.0", "7.0.0"})
    @Tag("full")
    default void locksWork(String version) throws Exception {
        try (JedisVersionLoader loader = new JedisVersionLoader(version);
                LockClient holder = LockClient.open(loader.provider(options().scheme()), options());
                LockClient waiter = LockClient.open(loader.provider(options().scheme()), options())) {
            Lease held = holder.acquire(LockRequest.of("x"));
            CompletableFuture<Lease> next = Background.start(() -> waiter.acquire(LockRequest.of("x")));
            Wait.until("the waiter has subscribed", this::hasSubscriber);
            assertThat(held.release()).isEqualTo(ReleaseOutcome.RELEASED);
            assertThat(next.get(20, TimeUnit.SECONDS).release()).isEqualTo(ReleaseOutcome.RELEASED);

            LockBackend backend = loader.provider(options().scheme()).open(options(), Wait.TIME);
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
    default void aMissingClassIsReportedAsAVersionConflict(String missing) throws Exception {
        try (JedisVersionLoader loader = new JedisVersionLoader("5.0.2", missing)) {
            assertThatThrownBy(() -> LockClient.open(loader.provider(options().scheme()), options()))
                    .isInstanceOf(LockConfigurationException.class)
                    .hasMessageContaining("version conflict")
                    .hasMessageContaining("redis/clients/jedis/")
                    .hasMessageNotContaining("quorum");
        }
    }
}
