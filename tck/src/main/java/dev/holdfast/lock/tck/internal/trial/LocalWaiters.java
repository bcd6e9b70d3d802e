package dev.holdfast.lock.tck.internal.trial;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockEvent;
import dev.holdfast.lock.LockListener;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Task;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Predicate;
import java.util.function.Supplier;

/** Starts callers that wait for a lock, and sets up handoffs between callers of the same client. */
public final class LocalWaiters {
    /** Outlasts any check step that keeps a waiter waiting. */
    public static final Duration WAIT = Duration.ofSeconds(20);

    private LocalWaiters() {}

    /** Starts a task that acquires a busy lock through the client, and returns once the task is waiting or done. */
    public static <T> Task<T> start(CheckContext ctx, TestClient client, Callable<T> acquire)
            throws InterruptedException {
        return untilWaiting(ctx, client, () -> ctx.startTask("a waiter of " + client, acquire), Task::isDone);
    }

    /** Starts an asynchronous call for a busy lock, and returns once the call is waiting or done. */
    public static CompletableFuture<Lease> startAsync(CheckContext ctx, TestClient client, LockRequest request)
            throws InterruptedException {
        return untilWaiting(ctx, client, () -> client.acquireAsync(request), CompletableFuture::isDone);
    }

    /** Starts any caller of the client, and returns once the client reports that it waits, or it is done. */
    static <T> T untilWaiting(CheckContext ctx, TestClient client, Supplier<T> start, Predicate<T> isDone)
            throws InterruptedException {
        AtomicBoolean waiting = new AtomicBoolean();
        LockListener.Registration registration = client.lockClient().addListener(new LockListener() {
            @Override
            public void contended(LockEvent event) {
                waiting.set(true);
            }
        });
        try (registration) {
            T waiter = start.get();
            ctx.timing()
                    .waitUntil("a caller of " + client + " waits", WAIT, () -> waiting.get() || isDone.test(waiter));
            return waiter;
        }
    }

    /** Releases the lease while another caller of the same client waits for it, and returns that caller's lease. */
    public static Lease handOff(CheckContext ctx, TestClient client, Lease held, LockRequest next) throws Exception {
        Task<Lease> waiter =
                start(ctx, client, () -> client.assertAcquiresWithin(WAIT, next, "the previous holder released it"));
        client.assertReleases(held);
        return waiter.get(WAIT);
    }
}
