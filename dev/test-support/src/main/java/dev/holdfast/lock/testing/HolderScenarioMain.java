package dev.holdfast.lock.testing;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockException;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/** The child process of a {@link HolderScenario}. It exits with 0 if the scenario passed. */
final class HolderScenarioMain {
    private static final Duration LEASE = Duration.ofSeconds(6);
    private static final Duration PATIENCE = Duration.ofSeconds(60);
    private static final int WAITERS = 10_000;

    private static volatile Object @Nullable [] ballast;
    private static volatile boolean carrierIsBusy;

    private final String prefix = UUID.randomUUID() + "/";
    private final LockClient client;

    private HolderScenarioMain(String uri) {
        this.client = LockProviders.open(uri);
    }

    public static void main(String[] arguments) {
        int status = 1;
        try {
            HolderScenarioMain main = new HolderScenarioMain(arguments[1]);
            switch (HolderScenario.valueOf(arguments[0])) {
                case FULL_HEAP -> main.fullHeap();
                case STARVED_CARRIER -> main.starvedCarrier();
                case MANY_WAITERS -> main.manyWaiters(arguments[2]);
            }
            status = 0;
        } catch (Throwable e) {
            System.getLogger("scenario").log(System.Logger.Level.ERROR, "The scenario failed", e);
        } finally {
            Runtime.getRuntime().halt(status);
        }
    }

    private LockRequest request(String name) {
        return LockRequest.of(prefix + name).lease(LEASE).waitUpTo(PATIENCE);
    }

    private void fullHeap() throws Exception {
        // Loads the classes of a grant, a renewal and a release. A class whose initializer fails is unusable for good.
        client.run(request("first"), lease -> Wait.pass(LEASE.dividedBy(2)));
        Lease renewed = client.acquire(request("renewed"));
        Lease fixed = client.acquire(request("fixed").fixedLease(Duration.ofSeconds(2)));
        CompletableFuture<LeaseLoss> renewedLoss = new CompletableFuture<>();
        CompletableFuture<LeaseLoss> fixedLoss = new CompletableFuture<>();
        renewed.onLost(renewedLoss::complete);
        fixed.onLost(fixedLoss::complete);

        fillHeap(TimeUnit.SECONDS.toNanos(4));

        // No call of the client comes before this loss, so only its own timer can report it.
        assertThat(fixedLoss).succeedsWithin(PATIENCE);
        assertStaysHeld(client.acquire(request("fixed")));
        if (renewedLoss.isDone() || !renewed.isHeld()) {
            assertThat(renewedLoss).succeedsWithin(PATIENCE);
        }
        renewed.release();
        client.run(request("renewed"), Lease::ensureHeld);
    }

    private static void fillHeap(long nanos) {
        long end = System.nanoTime() + nanos;
        int size = 1 << 16;
        while (size > 1 || System.nanoTime() - end < 0) {
            try {
                Object[] next = new Object[size];
                next[0] = ballast;
                ballast = next;
            } catch (OutOfMemoryError e) {
                if (size > 1) {
                    size /= 16;
                    end = System.nanoTime() + nanos;
                }
            }
        }
        ballast = null;
    }

    private void starvedCarrier() throws Exception {
        Executor virtualThreads = (Executor)
                Executors.class.getMethod("newVirtualThreadPerTaskExecutor").invoke(null);
        AtomicInteger calls = new AtomicInteger();
        List<Lease> leases = new ArrayList<>();
        for (int i = 0; i < 8; i++) {
            leases.add(client.acquire(request("unrelated-" + i)));
        }
        for (int i = 0; i < 20; i++) {
            LockRequest request = request("busy-" + i % 15);
            virtualThreads.execute(() -> callForever(request, calls));
        }
        Wait.until("the virtual threads acquire locks", () -> calls.get() > 200);
        carrierIsBusy = true;
        virtualThreads.execute(() -> {
            while (carrierIsBusy) {
                Thread.onSpinWait();
            }
        });
        assertStaysHeld(leases.toArray(Lease[]::new));
        carrierIsBusy = false;
    }

    private void callForever(LockRequest request, AtomicInteger calls) {
        while (true) {
            try {
                client.run(request, lease -> calls.incrementAndGet());
            } catch (LockException e) {
                // A caller that is suspended may time out or lose its own lock.
            } catch (InterruptedException e) {
                return;
            }
        }
    }

    private void manyWaiters(String rivalUri) throws Exception {
        LockClient rival = LockProviders.open(rivalUri);
        List<Lease> taken = new ArrayList<>();
        for (int i = 0; i < WAITERS; i++) {
            taken.add(rival.acquire(LockRequest.of(prefix + "name-" + i).waitUpTo(PATIENCE)));
        }
        Lease unrelated = client.acquire(request("unrelated"));
        CountDownLatch start = new CountDownLatch(1);
        List<CompletableFuture<String>> waiters = new ArrayList<>();
        for (int i = 0; i < WAITERS; i++) {
            LockRequest request = request("name-" + i).waitForever();
            waiters.add(Background.start(() -> {
                start.await();
                return client.call(request, Lease::name);
            }));
        }
        start.countDown();
        assertStaysHeld(unrelated);
        assertStaysHeld(unrelated);
        taken.forEach(Lease::ensureHeld);
        assertThat(waiters).noneMatch(CompletableFuture::isDone);
        taken.get(0).release();
        assertThat(waiters.get(0)).succeedsWithin(PATIENCE);
    }

    /** Waits for longer than a lease, which only renewals can bridge. */
    private static void assertStaysHeld(Lease... leases) throws InterruptedException {
        Wait.pass(LEASE.plusSeconds(1));
        for (Lease lease : leases) {
            lease.ensureHeld();
        }
    }
}
