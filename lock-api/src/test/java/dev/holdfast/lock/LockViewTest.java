package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
@SuppressWarnings("LockNotBeforeTry")
class LockViewTest {
    private static final LockRequest X = LockRequest.of("x");

    private final LockClient client = LockProviders.open("memory://" + UUID.randomUUID());
    private final Lock lock = client.asLock(X);

    @AfterEach
    void close() {
        client.close();
    }

    private boolean anotherThreadCanLock() {
        return CompletableFuture.supplyAsync(lock::tryLock, task -> new Thread(task).start())
                .join();
    }

    @Test
    void isReentrantAcrossViewsAndOwnedByTheThread() {
        lock.lock();
        assertThat(client.asLock(X).tryLock()).isTrue();
        assertThatThrownBy(() -> CompletableFuture.runAsync(lock::unlock, task -> new Thread(task).start())
                        .join())
                .hasCauseInstanceOf(IllegalMonitorStateException.class);
        lock.unlock();
        assertThat(anotherThreadCanLock()).isFalse();
        client.asLock(X).unlock();
        assertThat(anotherThreadCanLock()).isTrue();
    }

    @Test
    void onlyInterruptibleMethodsReactToInterrupts() throws Exception {
        Thread.currentThread().interrupt();
        lock.lock();
        assertThatThrownBy(lock::lockInterruptibly).isInstanceOf(InterruptedException.class);
        assertThat(lock.tryLock(-1, TimeUnit.SECONDS)).isTrue();
    }

    @Test
    void unlockReportsALostLeaseAndLeavesTheLockUsable() throws Exception {
        lock.lock();
        client.revoke(
                "x", client.inspect("x").orElseThrow().holder().orElseThrow().id());
        assertThatThrownBy(lock::unlock).isInstanceOf(LeaseLostException.class);
        assertThat(lock.tryLock()).isTrue();
    }
}
