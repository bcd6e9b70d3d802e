package dev.holdfast.lock.mysql.internal.lease;

import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

/** Makes calls form one batch on a backend that has one thread for them, however slowly the test's threads start. */
final class BatchingTime implements TimeSource {
    private final Set<Thread> waiting = ConcurrentHashMap.newKeySet();
    private volatile CompletableFuture<Boolean> gate = CompletableFuture.completedFuture(true);

    /** Starts the calls in order. The first is sent alone, and only after the others have queued up behind it. */
    <T> List<CompletableFuture<T>> start(List<Callable<T>> calls) throws Exception {
        gate = new CompletableFuture<>();
        List<CompletableFuture<T>> results = new ArrayList<>();
        for (Callable<T> call : calls) {
            CompletableFuture<Thread> caller = new CompletableFuture<>();
            results.add(Background.start(() -> {
                caller.complete(Thread.currentThread());
                return call.call();
            }));
            Wait.until("the call waits", () -> waiting.contains(caller.join()));
        }
        gate.complete(true);
        return results;
    }

    @Override
    public long nanoTime() {
        return Wait.TIME.nanoTime();
    }

    @Override
    public Timer schedule(Runnable task, long deadline) {
        return Wait.TIME.schedule(task, deadline);
    }

    @Override
    public void execute(Runnable task) {
        var unused = gate.thenRun(() -> Wait.TIME.execute(task));
    }

    /** Outlasts the time after which a queued call would start a further batch. */
    @Override
    public boolean await(CompletableFuture<?> signal, long deadline) throws InterruptedException {
        waiting.add(Thread.currentThread());
        return Wait.TIME.await(signal, Wait.inMillis(60_000));
    }
}
