package dev.holdfast.lock;

import dev.holdfast.lock.internal.SystemTime;
import dev.holdfast.lock.internal.memory.MemoryLockProvider;
import dev.holdfast.lock.internal.memory.MemoryServer;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** The child of {@link HolderProcessIT}. It uses no test library, which would load classes ahead of the client. */
final class HolderProgram {
    private static final LockRequest X = LockRequest.of("x");
    private static final MemoryServer SERVER = MemoryServer.create();
    private static final CountDownLatch NEVER = new CountDownLatch(1);

    private static volatile Object @Nullable [] ballast;
    private static volatile boolean told;

    private HolderProgram() {}

    public static void main(String[] arguments) throws Exception {
        switch (arguments[0]) {
            case "full heap" -> fullHeap(open("5s"));
            case "worker ends" -> workerEnds(new SystemTime());
            case "worker receives" -> workerReceives(new SystemTime());
            case "exit in body" -> closeInHook(open("5m")).run(X, lease -> System.exit(0));
            default -> secondClose(closeInHook(open("2s")));
        }
    }

    private static LockClient open(String closeTimeout) {
        return LockClient.open(
                MemoryLockProvider.on(SERVER.link()), LockOptions.parse("memory:?close-timeout=" + closeTimeout));
    }

    private static LockClient closeInHook(LockClient client) {
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            client.close();
            System.out.println("taken after closing: " + SERVER.isHeld("holdfast", "x"));
        }));
        return client;
    }

    private static void secondClose(LockClient client) throws InterruptedException {
        System.getLogger("application").log(System.Logger.Level.INFO, "Logging is in use before the shutdown");
        client.run(X, lease -> {
            Thread first = new Thread(client::close);
            first.start();
            while (first.isAlive() && first.getState() != Thread.State.TIMED_WAITING) {
                Thread.onSpinWait();
            }
            new Thread(() -> System.exit(0)).start();
            NEVER.await();
        });
    }

    private static void fullHeap(LockClient client) throws InterruptedException {
        LeaseGroup group = client.acquireAll(List.of(LockRequest.of("a"), LockRequest.of("b")));
        group.onLost(loss -> {});
        client.acquireAll(List.of(LockRequest.of("c"), LockRequest.of("d"))).close();
        client.acquire(X.lease(Duration.ofSeconds(2))).onLost(loss -> told = true);
        long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(3);
        fillHeap();
        try {
            group.close();
        } catch (OutOfMemoryError expected) {
            // The client finishes the release later.
        }
        while (System.nanoTime() - end < 0) {
            fillHeap();
        }
        ballast = null;

        Lease next = client.acquire(LockRequest.of("next").lease(Duration.ofSeconds(3)));
        NEVER.await(3500, TimeUnit.MILLISECONDS);
        // The lease may also have survived, if a renewal found some memory.
        System.out.println(told || SERVER.isHeld("holdfast", "x") ? "told or held" : "silent loss");
        System.out.println(next.isHeld() ? "renewed" : "expired");
        System.out.println(
                client.tryAcquireAll(List.of(LockRequest.of("a"), LockRequest.of("b")))
                                .isPresent()
                        ? "group is free"
                        : "group is taken");
    }

    private static Thread idleWorker(SystemTime time) {
        CompletableFuture<Thread> first = new CompletableFuture<>();
        time.execute(() -> first.complete(Thread.currentThread()));
        Thread worker = first.join();
        while (worker.getState() != Thread.State.TIMED_WAITING && worker.isAlive()) {
            Thread.onSpinWait();
        }
        return worker;
    }

    private static void workerEnds(SystemTime time) throws InterruptedException {
        Thread worker = idleWorker(time);
        fillHeap();
        worker.join();
        ballast = null;

        CountDownLatch next = new CountDownLatch(1);
        time.execute(next::countDown);
        System.out.println(next.await(20, TimeUnit.SECONDS) ? "the next task ran" : "the next task was lost");
    }

    /** Only from JDK 21 on can a task be passed to a worker without memory. */
    private static void workerReceives(SystemTime time) throws InterruptedException {
        Runnable task = () -> told = true;
        Thread worker = idleWorker(time);
        fillHeap();
        try {
            time.execute(task);
            worker.join();
        } catch (OutOfMemoryError refused) {
            told = true;
        }
        ballast = null;
        for (int i = 0; i < 2000 && !told; i++) {
            NEVER.await(10, TimeUnit.MILLISECONDS);
        }
        System.out.println(told ? "ran or refused" : "the task was lost");
    }

    private static void fillHeap() {
        for (int size = 1 << 16; size > 0; ) {
            try {
                Object[] next = new Object[size];
                next[0] = ballast;
                ballast = next;
            } catch (OutOfMemoryError e) {
                size /= 4;
            }
        }
    }
}
