package dev.holdfast.lock.spi.support;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.memory.VirtualTime;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;

class WaiterLimitTest {
    private static final Duration STEP = Duration.ofSeconds(1);

    private final VirtualTime time = new VirtualTime();
    private final WaiterLimit limit = new WaiterLimit(time);

    private boolean acquireWithin(Duration wait) throws InterruptedException {
        return limit.acquire(time.nanoTime() + wait.toNanos(), new CompletableFuture<>());
    }

    private void takeAllPermits() throws InterruptedException {
        for (int i = 0; i < WaiterLimit.PERMITS; i++) {
            assertThat(acquireWithin(Duration.ZERO)).isTrue();
        }
    }

    @Test
    void eachReleaseAdmitsTheLongestWaiter() throws Exception {
        List<Integer> admitted = new CopyOnWriteArrayList<>();
        time.run(() -> {
            takeAllPermits();
            for (int i = 0; i < 2; i++) {
                int number = i;
                time.execute(() -> {
                    try {
                        admitted.add(acquireWithin(Duration.ofHours(1)) ? number : -1);
                    } catch (InterruptedException e) {
                        Thread.currentThread().interrupt();
                    }
                });
                time.sleep(STEP);
            }
            assertThat(admitted).isEmpty();

            limit.release();
            time.sleep(STEP);
            assertThat(admitted).containsExactly(0);

            limit.release();
            time.sleep(STEP);
            assertThat(admitted).containsExactly(0, 1);
            return true;
        });
    }

    @Test
    void waitersThatGiveUpTakeNoPermit() throws Exception {
        time.run(() -> {
            takeAllPermits();
            assertThat(acquireWithin(STEP)).isFalse();
            assertThat(limit.acquire(time.nanoTime() + STEP.toNanos(), CompletableFuture.completedFuture(true)))
                    .isFalse();
            Thread.currentThread().interrupt();
            assertThatThrownBy(() -> acquireWithin(STEP)).isInstanceOf(InterruptedException.class);

            limit.release();

            assertThat(acquireWithin(Duration.ZERO)).isTrue();
            assertThat(acquireWithin(Duration.ZERO)).isFalse();
            return true;
        });
    }
}
