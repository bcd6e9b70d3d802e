package dev.holdfast.spring.integration;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import dev.holdfast.lock.LeaseLostException;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.Lock;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.springframework.integration.support.locks.RenewableLockRegistry;

class RenewLockTest {
    private final LockClient client = LockProviders.open("memory://" + UUID.randomUUID());
    private final RenewableLockRegistry<Lock> registry =
            new HoldfastLockRegistry(client, request -> request.lease(Duration.ofSeconds(3)));
    private final Lock lock = registry.obtain("master");

    @AfterEach
    void close() {
        client.close();
    }

    @Test
    void anyThreadCanRenewUntilTheUnlock() throws Exception {
        assertThat(lock.tryLock()).isTrue();
        registry.renewLock("master");
        registry.renewLock("master", Duration.ofMinutes(1));
        CompletableFuture.runAsync(() -> registry.renewLock("master")).join();
        lock.unlock();

        assertThatIllegalStateException()
                .isThrownBy(() -> registry.renewLock("master"))
                .withMessageContaining("does not hold");
        assertThat(client.inspect("master").orElseThrow().holder()).isEmpty();
    }

    @Test
    void aLostLockCannotBeRenewed() throws Exception {
        assertThat(lock.tryLock()).isTrue();
        String holder =
                client.inspect("master").orElseThrow().holder().orElseThrow().id();
        assertThat(client.revoke("master", holder)).isTrue();
        Wait.until("the renewal fails", () -> catchThrowable(() -> registry.renewLock("master")) != null);

        assertThatIllegalStateException()
                .isThrownBy(() -> registry.renewLock("master", Duration.ofMinutes(1)))
                .withCauseInstanceOf(LeaseLostException.class);
        assertThatThrownBy(lock::unlock).isInstanceOf(LeaseLostException.class);
    }
}
