package dev.holdfast.lock.internal.hooks;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.assertj.core.api.Assertions.fail;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import java.time.Duration;
import java.util.List;
import java.util.UUID;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;

class TransactionRefusalTest {
    private static final LockRequest JOB = LockRequest.of("job").holdAtLeast(Duration.ofSeconds(20));

    private static LockClient openInsideATransaction() {
        LockClient locks = LockProviders.open("memory:?namespace=" + UUID.randomUUID());
        locks.addListener(new TransactionRefusal(() -> true));
        return locks;
    }

    @Test
    void eachBlockingCallIsRefusedAndLeavesTheLockFree() throws InterruptedException {
        try (LockClient locks = openInsideATransaction()) {
            for (ThrowingCallable call : List.<ThrowingCallable>of(
                    () -> locks.run(JOB, lease -> fail("the work ran")),
                    () -> locks.tryRun(JOB, lease -> fail("the work ran")),
                    () -> locks.acquire(JOB),
                    () -> locks.acquireAll(List.of(JOB, LockRequest.of("other"))),
                    () -> locks.asLock(JOB).lock())) {
                assertThatIllegalStateException().isThrownBy(call).withMessageContaining("inside a transaction");
                assertThat(locks.inspect("job").orElseThrow().holder()).isEmpty();
            }
        }
    }

    @Test
    void readersAndPermitsAreGranted() throws InterruptedException {
        try (LockClient locks = openInsideATransaction()) {
            assertThat(locks.tryRun(LockRequest.of("read").shared(), lease -> {}))
                    .isTrue();
            assertThat(locks.tryRun(LockRequest.of("pool").permits(2), lease -> {}))
                    .isTrue();
        }
    }
}
