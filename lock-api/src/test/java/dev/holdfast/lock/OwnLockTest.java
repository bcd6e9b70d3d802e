package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.locks.Lock;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** O1, O7: a thread that asks for a lock which it holds. */
@Timeout(60)
class OwnLockTest extends VirtualTimeTestBase {
    @Test
    void viewsAndReentrantRequestsReenterEachOther() throws Exception {
        timed(() -> {
            LockClient client = open();
            Lock view = client.asLock(X);
            client.run(X.reentrant(), lease -> assertThat(view.tryLock()).isTrue());
            client.run(X.reentrant().waitForever(), Lease::ensureHeld);
            assertThat(client.tryAcquire(X)).isEmpty();
            assertThat(other().tryAcquire(X)).isEmpty();
            view.unlock();
            assertThat(other().tryAcquire(X)).isPresent();
            assertThat(warnings).isEmpty();
        });
    }

    /** With two contenders, the thread waits at the server instead of in the client. */
    @ParameterizedTest
    @ValueSource(ints = {1, 2})
    void anUnlimitedWaitForTheOwnLockWarnsOnce(int contenders) throws Exception {
        provider.contenders = contenders;
        timed(() -> {
            LockClient client = open();
            for (int round = 0; round < 2; round++) {
                releaseAfter(client.acquire(X), s(60));
                client.acquireAll(List.of(LockRequest.of("a"), X.waitForever())).close();
            }
            assertThat(warnings)
                    .singleElement()
                    .asString()
                    .contains('"' + Thread.currentThread().getName() + '"', "\"x\"", "reentrant()");
        });
    }

    @Test
    void otherWaitsDoNotWarn() throws Exception {
        timed(() -> {
            LockClient client = open();
            releaseAfter(client.acquire(X), s(1));
            client.acquire(X).close();
            releaseAfter(join(start(() -> client.acquire(X))), s(1));
            client.acquire(X.waitForever()).close();
            assertThat(warnings).isEmpty();
        });
    }

    private void releaseAfter(Lease lease, Duration delay) {
        var unused = start(() -> {
            time.sleep(delay);
            return lease.release();
        });
    }
}
