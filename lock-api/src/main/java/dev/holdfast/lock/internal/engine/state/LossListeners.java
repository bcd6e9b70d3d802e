package dev.holdfast.lock.internal.engine.state;

import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.internal.SystemTime;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Mutex;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Consumer;

/** The loss listeners of one held lock. Each is called once, on a thread of its own. This class is thread-safe. */
final class LossListeners {
    private final TimeSource time;
    private final Mutex mutex = new Mutex();
    private final Queue<Consumer<LeaseLoss>> uncalled = new ConcurrentLinkedQueue<>();
    private volatile CompletableFuture<Void> returned = CompletableFuture.completedFuture(null);

    LossListeners(TimeSource time) {
        this.time = time;
    }

    void add(Consumer<LeaseLoss> listener) {
        uncalled.add(listener);
    }

    /** Starts the listeners that have not been called yet. If this throws, a repeated call starts the rest. */
    void call(LeaseLoss loss) {
        mutex.run(() -> {
            while (!uncalled.isEmpty()) {
                start(uncalled.element(), loss);
                uncalled.remove();
            }
        });
    }

    private void start(Consumer<LeaseLoss> listener, LeaseLoss loss) {
        CompletableFuture<Void> done = new CompletableFuture<>();
        CompletableFuture<Void> allDone = CompletableFuture.allOf(returned, done);
        Runnable task = () -> {
            try {
                listener.accept(loss);
            } finally {
                done.complete(null);
            }
        };
        if (time instanceof SystemTime system) {
            // A listener may be added after its client was closed (rule S7).
            system.executeEvenIfClosed(task);
        } else {
            time.execute(task);
        }
        returned = allDone;
    }

    /** Returns a future that completes when the listeners that were started so far have returned. */
    CompletableFuture<Void> whenReturned() {
        return returned;
    }
}
