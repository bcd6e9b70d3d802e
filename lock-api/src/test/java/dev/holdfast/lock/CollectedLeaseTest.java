package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.ref.WeakReference;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Leases that are garbage-collected without a release. */
class CollectedLeaseTest extends VirtualTimeTestBase {
    private void collect(WeakReference<Lease> lease) throws InterruptedException {
        while (!lease.refersTo(null)) {
            System.gc();
        }
        time.sleep(s(120));
    }

    private void awaitFree() throws InterruptedException {
        // The JVM enqueues a reference on a thread of its own, in real time.
        while (server.isHeld("holdfast", "x")) {
            time.sleep(s(10));
        }
    }

    @Test
    void theLockOfABlockingCallLastsUntilItsThreadEnds() throws Exception {
        timed(() -> {
            try (LockClient client = open()) {
                CompletableFuture<Boolean> heldDuringWork = start(() -> {
                    collect(new WeakReference<>(client.acquire(X)));
                    return server.isHeld("holdfast", "x");
                });
                assertThat(join(heldDuringWork)).isTrue();
                awaitFree();
            }
        });
    }

    @Test
    void closingLeavesThatLockToExpire() throws Exception {
        timed(() -> {
            LockClient client = open();
            collect(new WeakReference<>(client.acquire(X)));
            join(start(() -> {
                client.close();
                return true;
            }));
            assertThat(server.isHeld("holdfast", "x")).isTrue();
        });
    }

    @Test
    void theLockOfAnAsynchronousCallIsFreed() throws Exception {
        timed(() -> {
            try (LockClient client = open()) {
                collect(new WeakReference<>(join(client.acquireAsync(X))));
                awaitFree();
                assertThat(other().tryAcquire(X)).isPresent();
            }
        });
    }
}
