package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.internal.SystemTime;
import dev.holdfast.lock.internal.memory.MemoryLockProvider;
import dev.holdfast.lock.internal.memory.MemoryServer;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.TimeSource;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.lang.ref.WeakReference;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.logging.Handler;
import java.util.logging.Level;
import java.util.logging.LogRecord;
import java.util.logging.Logger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that need real threads, real time, a real heap or a separate process. */
class RealTimeIT {
    private static final LockRequest X = LockRequest.of("x");

    /** Real time that jumps forward by a second at a chosen read of the clock. */
    private static final class LeapingTime implements TimeSource {
        private final SystemTime real = new SystemTime();
        private final AtomicInteger readsLeft = new AtomicInteger();
        private volatile long leapt;

        void leapAtRead(int number) {
            readsLeft.set(number);
        }

        @Override
        public long nanoTime() {
            if (readsLeft.get() > 0 && readsLeft.decrementAndGet() == 0) {
                leapt = TimeUnit.SECONDS.toNanos(1);
            }
            return real.nanoTime() + leapt;
        }

        @Override
        public Timer schedule(Runnable task, long atNanos) {
            return real.schedule(task, atNanos - leapt);
        }

        @Override
        public void execute(Runnable task) {
            real.execute(task);
        }

        @Override
        public boolean await(CompletableFuture<?> signal, long deadlineNanos) throws InterruptedException {
            return real.await(signal, deadlineNanos - leapt);
        }
    }

    /** S5: an expiry between any two clock reads after a check is reported, although the holder never polls. */
    @Test
    void anExpiryAtAnyMomentIsReportedAsALoss() throws Exception {
        for (int read = 1; read <= 12; read++) {
            int number = read;
            LeapingTime time = new LeapingTime();
            ScriptedProvider provider =
                    new ScriptedProvider(MemoryServer.create(time).link());
            provider.hold = granted -> new ScriptedProvider.ScriptedHold(granted) {
                @Override
                public HoldState check(long deadline) throws BackendException, InterruptedException {
                    HoldState state = super.check(deadline);
                    time.leapAtRead(number);
                    return state;
                }
            };
            CompletableFuture<LeaseLoss> loss = new CompletableFuture<>();
            LockClient client =
                    LockClient.open(provider, LockOptions.builder("memory").build(), time);
            Lease held = client.acquire(X.fixedLease(Duration.ofMillis(300)));
            held.onLost(loss::complete);
            assertThat(loss).as("time leaps at read %d", read).succeedsWithin(Duration.ofSeconds(5));
            assertThat(held.state()).isEqualTo(LeaseState.LOST);
            client.close();
        }
    }

    /** S1: if the lease expires while a reentrant lease is being released, that lease is lost too. */
    @Test
    void aReentrantLeaseThatExpiresDuringItsReleaseIsLost() throws Exception {
        LeapingTime time = new LeapingTime();
        try (LockClient client = LockClient.open(
                MemoryLockProvider.on(MemoryServer.create(time).link()),
                LockOptions.builder("memory").build(),
                time)) {
            LockRequest reentrant = X.owner("o").fixedLease(Duration.ofMillis(900));
            CompletableFuture<LeaseLoss> loss = new CompletableFuture<>();
            Lease outer = client.acquire(reentrant);
            Lease inner = client.acquire(reentrant);
            inner.onLost(loss::complete);
            time.leapAtRead(1);
            assertThat(inner.release()).isEqualTo(ReleaseOutcome.NOT_HELD);
            assertThat(loss).succeedsWithin(Duration.ofSeconds(5));
            assertThat(outer.isHeld()).isFalse();
        }
    }

    /** Clients, threads, short waits, interrupts and closes, all at once: no lost update, rising tokens, nothing left. */
    @ParameterizedTest
    @ValueSource(strings = {"true", "false"})
    @Timeout(60)
    void noUpdateIsLostUnderContention(String fair) throws Exception {
        long seed = 1;
        String uri = "memory://contention-" + fair + "?fair=" + fair;
        int clients = 4;
        int threads = 8;
        long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(2);
        AtomicInteger inside = new AtomicInteger();
        AtomicInteger violations = new AtomicInteger();
        AtomicLong highest = new AtomicLong();
        AtomicLong grants = new AtomicLong();
        long[] counter = new long[1];
        List<LockClient> all = new ArrayList<>();
        List<Thread> running = new ArrayList<>();
        for (int c = 0; c < clients; c++) {
            LockClient client = LockProviders.open(uri);
            all.add(client);
            for (int t = 0; t < threads; t++) {
                Random random = new Random(seed + running.size());
                Thread thread = new Thread(() -> {
                    while (System.nanoTime() - end < 0 || grants.get() <= 1000) {
                        if (random.nextInt(50) == 0) {
                            Thread.currentThread().interrupt();
                        }
                        try {
                            Optional<Lease> lease = client.tryAcquire(
                                    random.nextInt(10) == 0
                                            ? X
                                            : X.waitUpTo(Duration.ofNanos(random.nextInt(3_000_000))));
                            if (lease.isPresent()) {
                                if (inside.incrementAndGet() != 1
                                        || lease.get().token()
                                                <= highest.getAndSet(lease.get().token())) {
                                    violations.incrementAndGet();
                                }
                                counter[0]++;
                                grants.incrementAndGet();
                                inside.decrementAndGet();
                                lease.get().close();
                            }
                        } catch (InterruptedException e) {
                            // The thread interrupted itself above.
                        }
                    }
                });
                running.add(thread);
            }
        }
        running.forEach(Thread::start);
        for (Thread thread : running) {
            thread.join();
        }
        assertThat(violations).as("seed %d", seed).hasValue(0);
        assertThat(counter[0]).isEqualTo(grants.get()).isGreaterThan(1000);
        try (Lease lease = all.get(0).acquire(X)) {
            assertThat(lease.isHeld()).isTrue();
        }
        all.forEach(LockClient::close);
    }

    @Test
    @Tag("full")
    void unusedLocksCostNoMemory() throws Exception {
        int names = 500_000;
        try (LockClient client = LockProviders.open("memory://names")) {
            long fifth = 0;
            for (int i = 1; i <= names; i++) {
                client.acquire(LockRequest.of("name-" + i)).close();
                if (i == names / 5) {
                    fifth = liveHeap();
                }
            }
            assertThat(liveHeap() - fifth).isLessThan(2_000_000);
        }
    }

    static long liveHeap() {
        long least = Long.MAX_VALUE;
        for (int i = 0; i < 3; i++) {
            System.gc();
            least = Math.min(
                    least,
                    Runtime.getRuntime().totalMemory() - Runtime.getRuntime().freeMemory());
        }
        return least;
    }

    @Test
    void aForgottenLeaseIsReleasedAndLogged() throws Exception {
        Logger logger = Logger.getLogger("dev.holdfast.lock");
        CompletableFuture<String> logged = new CompletableFuture<>();
        Handler handler = new Handler() {
            @Override
            public void publish(LogRecord entry) {
                if (entry.getLevel().intValue() >= Level.WARNING.intValue()) {
                    logged.complete(entry.getMessage());
                }
            }

            @Override
            public void flush() {}

            @Override
            public void close() {}
        };
        logger.addHandler(handler);
        try (LockClient client = LockProviders.open("memory://forgotten");
                LockClient other = LockProviders.open("memory://forgotten")) {
            assertThat(client.tryAcquireAsync(X.lease(Duration.ofSeconds(6))).join())
                    .isPresent();
            CompletableFuture<Lease> next = new CompletableFuture<>();
            Thread waiter = new Thread(() -> {
                try {
                    next.complete(other.acquire(X));
                } catch (InterruptedException | RuntimeException e) {
                    next.completeExceptionally(e);
                }
            });
            waiter.start();
            while (!next.isDone()) {
                System.gc();
                waiter.join(20);
            }
            assertThat(next.join().isHeld()).isTrue();
            assertThat(logged.get(10, TimeUnit.SECONDS)).contains("\"x\"", "garbage-collected without being released");
        } finally {
            logger.removeHandler(handler);
        }
    }

    /** The forgotten lease shows when the collector and the leak detector have run. */
    @Test
    void anUnreachableLeaseStaysHeldIfItHasALossListenerOrIsFixed() throws Exception {
        LockRequest forgotten = LockRequest.of("forgotten");
        try (LockClient client = LockProviders.open("memory://leader");
                LockClient other = LockProviders.open("memory://leader")) {
            client.acquire(X).onLost(loss -> {});
            client.acquireAll(List.of(LockRequest.of("grouped"))).onLost(loss -> {});
            assertThat(client.tryAcquire(LockRequest.of("fixed").fixedLease(Duration.ofHours(1))))
                    .isPresent();
            for (int round = 0; round < 2; round++) {
                assertThat(client.tryAcquireAsync(
                                        forgotten.lease(Duration.ofSeconds(1)).waitUpTo(Duration.ofSeconds(30)))
                                .join())
                        .isPresent();
                Optional<Lease> next = Optional.empty();
                while (next.isEmpty()) {
                    System.gc();
                    next = other.tryAcquire(forgotten.waitUpTo(Duration.ofMillis(50)));
                }
                next.get().close();
            }
            assertThat(other.tryAcquire(X)).isEmpty();
            assertThat(other.tryAcquire(LockRequest.of("grouped"))).isEmpty();
            assertThat(other.tryAcquire(LockRequest.of("fixed"))).isEmpty();
        }
    }

    @Test
    void closingKeepsAnUnreachableFixedLeaseWhileItsThreadLives() throws Exception {
        LockClient client = LockProviders.open("memory://debounce?close-timeout=300ms");
        WeakReference<Lease> dropped = new WeakReference<>(client.acquire(X.fixedLease(Duration.ofHours(1))));
        while (!dropped.refersTo(null)) {
            System.gc();
        }
        assertThat(CompletableFuture.runAsync(client::close)).succeedsWithin(Duration.ofSeconds(20));
        try (LockClient other = LockProviders.open("memory://debounce")) {
            assertThat(other.tryAcquire(X)).isEmpty();
        }
    }

    @Test
    void aListenerThatIsAddedAfterClosingIsCalled() throws Exception {
        LockClient client = LockProviders.open("memory://late-listener");
        Lease lease = client.acquire(X);
        client.close();
        CompletableFuture<LeaseLoss> loss = new CompletableFuture<>();
        lease.onLost(loss::complete);
        assertThat(loss).succeedsWithin(Duration.ofSeconds(30));
    }

    @Test
    void theProcessEndsWithMain() throws Exception {
        for (int i = 0; i < 2; i++) {
            Process child = new ProcessBuilder(
                            Path.of(System.getProperty("java.home"), "bin", "java")
                                    .toString(),
                            "-cp",
                            System.getProperty("java.class.path"),
                            Child.class.getName())
                    .redirectError(ProcessBuilder.Redirect.INHERIT)
                    .start();
            try (BufferedReader out =
                    new BufferedReader(new InputStreamReader(child.getInputStream(), StandardCharsets.UTF_8))) {
                assertThat(out.readLine()).isEqualTo("main returns");
            }
            assertThat(child.waitFor(4, TimeUnit.SECONDS)).as("run %d", i).isTrue();
            assertThat(child.exitValue()).isZero();
        }
    }

    /** Holds a lease, has a waiter blocked on a daemon thread, and returns. */
    static final class Child {
        public static void main(String[] args) throws InterruptedException, IOException {
            LockClient client = LockProviders.open("memory:");
            Lease held = client.acquire(X);
            CompletableFuture<Void> waits = new CompletableFuture<>();
            Thread waiter = new Thread(() -> {
                waits.complete(null);
                try {
                    client.acquire(X.waitForever()).close();
                } catch (InterruptedException e) {
                    Thread.currentThread().interrupt();
                }
            });
            waiter.setDaemon(true);
            waiter.start();
            waits.join();
            while (waiter.getState() == Thread.State.RUNNABLE) {
                Thread.onSpinWait();
            }
            System.out.println(held.isHeld() ? "main returns" : "not held");
        }
    }
}
