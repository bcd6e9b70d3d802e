package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.internal.memory.MemoryLockProvider;
import dev.holdfast.lock.internal.memory.MemoryServer;
import dev.holdfast.lock.memory.VirtualTime;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
class LeaseGroupTest {
    private static final LockRequest A = LockRequest.of("a");
    private static final LockRequest B = LockRequest.of("b");

    private final VirtualTime time = new VirtualTime();
    private final MemoryServer server = MemoryServer.durable(time);

    private LockClient open() {
        return LockClient.open(
                MemoryLockProvider.on(server.link()),
                LockOptions.builder("memory").build(),
                time);
    }

    @Test
    void acquiresInNameOrderWithATokenEach() throws Exception {
        time.run(() -> {
            try (LeaseGroup group = open().acquireAll(List.of(B, A, B))) {
                assertThat(group.leases()).extracting(Lease::name).containsExactly("a", "b");
                assertThat(group.lease("a").token()).isLessThan(group.lease("b").token());
                assertThat(open().tryAcquire(B)).isEmpty();
            }
            return assertThat(open().tryAcquireAll(List.of(A, B))).isPresent();
        });
    }

    @Test
    void allLocksShareOneDeadlineAndARollbackIgnoresTheMinimumHold() throws Exception {
        time.run(() -> {
            LeaseGroup others = open().acquireAll(List.of(A.fixedLease(Duration.ofSeconds(2)), B));
            List<LockRequest> requests = List.of(A.holdAtLeast(Duration.ofHours(1)), B.waitUpTo(Duration.ofSeconds(3)));
            assertThatThrownBy(() -> open().acquireAll(requests)).isInstanceOf(LockTimeoutException.class);
            assertThat(Duration.ofNanos(time.nanoTime())).isBetween(Duration.ofSeconds(3), Duration.ofMillis(3250));
            assertThat(open().tryAcquire(A)).isPresent();
            return others;
        });
    }

    @Test
    void failsIfAnEarlyLeaseIsLostDuringTheWait() throws Exception {
        time.run(() -> {
            Lease other = open().acquire(B.fixedLease(Duration.ofSeconds(2)));
            assertThatThrownBy(() -> open().acquireAll(List.of(A.fixedLease(Duration.ofSeconds(1)), B)))
                    .isInstanceOf(LeaseLostException.class);
            assertThat(open().tryAcquireAll(List.of(A, B))).isPresent();
            return other;
        });
    }

    @Test
    void isLostOnceWhenAnyLeaseIsLost() throws Exception {
        time.run(() -> {
            LeaseGroup group = open().acquireAll(
                            List.of(A.fixedLease(Duration.ofSeconds(1)), B.fixedLease(Duration.ofSeconds(3))));
            AtomicInteger losses = new AtomicInteger();
            group.onLost(loss -> losses.incrementAndGet());
            time.sleep(Duration.ofSeconds(2));
            assertThat(group.isHeld()).isFalse();
            assertThatThrownBy(group::ensureHeld).isInstanceOf(LeaseLostException.class);
            time.sleep(Duration.ofSeconds(2));
            return assertThat(losses).hasValue(1);
        });
    }

    @Test
    void rejectsEmptyAndContradictoryRequests() {
        LockClient client = open();
        assertThatThrownBy(() -> client.acquireAll(List.of())).isInstanceOf(IllegalArgumentException.class);
        assertThatThrownBy(() -> client.acquireAll(List.of(A, A.reentrant()))).hasMessageContaining("twice");
    }
}
