package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.internal.memory.MemoryLockProvider;
import dev.holdfast.lock.internal.memory.MemoryServer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class LockListenerTest extends VirtualTimeTestBase {
    private final RecordingListener recorder = new RecordingListener();

    private void withRecorder(ClientBody body, String... options) throws Exception {
        timed(() -> {
            try (LockClient client = open(options);
                    LockClient other = other()) {
                client.addListener(recorder);
                body.run(client, other);
            }
        });
    }

    interface ClientBody {
        void run(LockClient client, LockClient other) throws Exception;
    }

    @Test
    void reportsGrantRenewalsAndRelease() throws Exception {
        withRecorder((client, other) -> {
            Lease lease = client.acquire(X);
            time.sleep(s(25));
            assertThat(lease.release()).isEqualTo(ReleaseOutcome.RELEASED);
        });
        assertThat(recorder.events)
                .containsExactly(
                        "acquired x #1 0", "renewed x #1 10000", "renewed x #1 20000", "released x #1 25000 RELEASED");
        assertThat(recorder.threads).isNotEmpty().doesNotContain(Thread.currentThread());
    }

    @Test
    void aHoldThatIsAboutToEndIsNotRenewed() throws Exception {
        withRecorder((client, other) -> {
            link.delay(ms(1));
            Lease lease = client.acquire(X.maxHold(s(10)));
            time.sleep(s(11));
            assertThat(lease.isHeld()).isFalse();
        });
        assertThat(recorder.events).containsExactly("acquired x #1 2", "lost x #1 10000 MAX_HOLD");
    }

    @Test
    void reportsContentionAndItsOutcome() throws Exception {
        withRecorder((client, other) -> {
            Lease held = other.acquire(X);
            CompletableFuture<Lease> waiter = start(() -> client.acquire(X));
            time.sleep(s(1));
            CompletableFuture<Lease> behind = start(() -> client.acquire(X.waitUpTo(s(2))));
            time.sleep(s(1));
            held.close();
            Lease mine = join(waiter);
            assertThat(client.tryAcquire(X)).isEmpty();
            time.sleep(s(3));
            assertThatThrownBy(() -> join(behind)).hasCauseInstanceOf(LockTimeoutException.class);
            mine.close();
        });
        assertThat(recorder.events)
                .containsExactly(
                        "waits for x #1 0 contended",
                        "waits for x #2 0 contended",
                        "acquired x #1 2000 contended",
                        "failed x #3 0 BUSY",
                        "failed x #2 2000 contended BUSY",
                        "released x #1 3000 contended RELEASED");
    }

    @Test
    void reportsWhyACallFailed() throws Exception {
        withRecorder(
                (client, other) -> {
                    link.cut();
                    assertThatThrownBy(() -> client.tryAcquire(X)).isInstanceOf(LockUnavailableException.class);
                    link.mend();
                    assertThatThrownBy(
                                    () -> client.tryAcquire(X.holdAtLeast(s(2)).fixedLease(s(1))))
                            .isInstanceOf(IllegalArgumentException.class);
                    Lease held = other.acquire(X);
                    Thread waiter = time.start(
                            () -> assertThatThrownBy(() -> client.acquire(X)).isInstanceOf(InterruptedException.class));
                    time.sleep(s(1));
                    time.interrupt(waiter);
                    time.sleep(s(1));
                    CompletableFuture<Lease> last = start(() -> client.acquire(X));
                    time.sleep(s(1));
                    client.close();
                    assertThatThrownBy(() -> join(last)).hasCauseInstanceOf(IllegalStateException.class);
                    assertThatThrownBy(() -> client.addListener(recorder)).isInstanceOf(IllegalStateException.class);
                    held.close();
                },
                "operation-timeout",
                "100ms");
        assertThat(recorder.events)
                .containsExactly(
                        "failed x #1 0 UNAVAILABLE",
                        "waits for x #3 0 contended",
                        "failed x #3 1000 contended INTERRUPTED",
                        "waits for x #4 0 contended",
                        "failed x #4 1000 contended CLOSED");
    }

    @Test
    void reportsALossOnceAsTheLastEvent() throws Exception {
        withRecorder((client, other) -> {
            Lease revoked = client.acquire(X);
            Lease expired = client.acquire(LockRequest.of("y").fixedLease(s(1)));
            server.revoke("holdfast", "x");
            time.sleep(s(11));
            assertThat(revoked.release()).isEqualTo(ReleaseOutcome.NOT_HELD);
            assertThat(expired.release()).isEqualTo(ReleaseOutcome.NOT_HELD);
        });
        assertThat(recorder.events)
                .containsExactly(
                        "acquired x #1 0", "acquired y #2 0", "lost y #2 988 EXPIRED", "lost x #1 10000 REVOKED");
    }

    @Test
    void reportsFailedRenewals() throws Exception {
        withRecorder((client, other) -> {
            Lease held = client.acquire(X);
            time.sleep(s(5));
            link.cut();
            time.sleep(ms(6500));
            link.mend();
            time.sleep(ms(3500));
            held.close();
        });
        assertThat(recorder.events)
                .contains("not renewed x #1 10000", "not renewed x #1 11000")
                .endsWith("renewed x #1 12000", "released x #1 15000 RELEASED");
    }

    @Test
    void reportsADeferredReleaseButNoReentrantAcquire() throws Exception {
        withRecorder((client, other) -> {
            Lease outer = client.acquire(X.reentrant().holdAtLeast(s(8)));
            client.acquire(X.reentrant()).close();
            outer.close();
            Lease next = client.acquire(X);
            next.close();
        });
        assertThat(recorder.events)
                .containsExactly(
                        "acquired x #1 0",
                        "released x #1 0 DEFERRED",
                        "waits for x #3 0 contended",
                        "acquired x #3 8000 contended",
                        "released x #3 0 contended RELEASED");
    }

    @Test
    void theEndOfAHoldComesBeforeTheNextGrant() throws Exception {
        AtomicInteger held = new AtomicInteger();
        AtomicInteger wrong = new AtomicInteger();
        AtomicInteger grants = new AtomicInteger();
        timed(() -> {
            try (LockClient client = open()) {
                client.addListener(new LockListener() {
                    @Override
                    public void acquired(LockEvent e) {
                        grants.incrementAndGet();
                        if (held.incrementAndGet() > 1) {
                            wrong.incrementAndGet();
                        }
                    }

                    @Override
                    public void released(LockEvent e, ReleaseOutcome outcome) {
                        held.decrementAndGet();
                    }
                });
                List<CompletableFuture<Boolean>> all = new CopyOnWriteArrayList<>();
                for (int i = 0; i < 8; i++) {
                    all.add(start(() -> {
                        for (int n = 0; n < 50; n++) {
                            client.run(X.waitForever(), lease -> time.sleep(ms(1)));
                        }
                        return true;
                    }));
                }
                for (CompletableFuture<Boolean> each : all) {
                    join(each);
                }
            }
        });
        assertThat(grants).hasValue(400);
        assertThat(wrong).hasValue(0);
        assertThat(held).hasValue(0);
    }

    /** Other callers of the client acquire the lock while the response to its release is in flight. */
    @Test
    void theEndOfAHoldComesBeforeTheNextGrantEvenIfItsResponseIsLate() throws Exception {
        withRecorder((client, other) -> {
            Lease first = client.acquire(X);
            server.setHook((step, operation, name) -> {
                if (step == MemoryServer.Step.AFTER && operation.equals("release")) {
                    server.setHook(MemoryServer.Hook.NONE);
                    try {
                        client.tryAcquire(X).orElseThrow().close();
                        client.tryAcquire(X).orElseThrow().close();
                    } catch (InterruptedException impossible) {
                        throw new AssertionError(impossible);
                    }
                }
            });
            first.close();
            client.acquire(X).close();
        });
        assertThat(recorder.events)
                .containsExactly(
                        "acquired x #1 0",
                        "released x #1 0 RELEASED",
                        "acquired x #2 0",
                        "released x #2 0 RELEASED",
                        "acquired x #3 0",
                        "released x #3 0 RELEASED",
                        "acquired x #4 0",
                        "released x #4 0 RELEASED");
    }

    /** The lock is revoked, and another caller of the same client gets it before the first one notices. */
    @Test
    void aLossRevealedByTheNextGrantComesBeforeThatGrant() throws Exception {
        provider.contenders = 2;
        withRecorder((client, other) -> {
            Lease first = client.acquire(X);
            CompletableFuture<Lease> second = start(() -> client.acquire(X));
            time.sleep(ms(1));
            server.revoke("holdfast", "x");
            join(second).close();
            assertThat(first.state()).isEqualTo(LeaseState.LOST);
        });
        assertThat(recorder.events)
                .containsExactly(
                        "acquired x #1 0",
                        "waits for x #2 0 contended",
                        "lost x #1 1 REVOKED",
                        "acquired x #2 1 contended",
                        "released x #2 0 contended RELEASED");
    }

    @Test
    void closingDeliversAllEvents() throws Exception {
        timed(() -> {
            LockClient client = open();
            client.addListener(new LockListener() {
                @Override
                public void acquired(LockEvent e) {
                    try {
                        // This delays all later events.
                        time.sleep(s(1));
                    } catch (InterruptedException impossible) {
                        throw new AssertionError(impossible);
                    }
                    recorder.acquired(e);
                }

                @Override
                public void released(LockEvent e, ReleaseOutcome outcome) {
                    recorder.released(e, outcome);
                }
            });
            Lease one = client.acquire(X);
            Lease two = client.acquire(LockRequest.of("y"));
            client.close();
            assertThat(recorder.events).hasSize(4);
            assertThat(List.of(one.state(), two.state())).containsOnly(LeaseState.RELEASED);
        });
        assertThat(recorder.events).contains("released x #1 0 RELEASED", "released y #2 0 RELEASED");
    }

    @Test
    void closingReportsLocksThatItCouldNotRelease() throws Exception {
        withRecorder(
                (client, other) -> {
                    Lease held = client.acquire(X);
                    link.hold();
                    client.close();
                    assertThat(held.state()).isEqualTo(LeaseState.RELEASED);
                    link.mend();
                    // The event is delivered although the close timeout has passed.
                    time.sleep(ms(1));
                },
                "close-timeout",
                "1s");
        assertThat(recorder.events).containsExactly("acquired x #1 0", "released x #1 1000 UNKNOWN");
    }

    @Test
    void receivesOnlyCallsThatBeganWhileItWasRegistered() throws Exception {
        withRecorder((client, other) -> {
            RecordingListener late = new RecordingListener();
            Lease before = client.acquire(X);
            LockListener.Registration registration = client.addListener(late);
            before.close();
            client.acquire(X).close();
            time.sleep(ms(1));
            Lease open = client.acquire(X);
            time.sleep(ms(1));
            registration.close();
            registration.close();
            open.close();
            assertThat(late.events).containsExactly("acquired x #2 0", "released x #2 0 RELEASED", "acquired x #3 0");
        });
        assertThat(recorder.events).hasSize(6);
    }

    @Test
    void aListenerMayUseTheClientAndCloseIt() throws Exception {
        CompletableFuture<Long> closed = new CompletableFuture<>();
        timed(() -> {
            LockClient client = open();
            client.addListener(new LockListener() {
                @Override
                public void released(LockEvent e, ReleaseOutcome outcome) {
                    long from = time.nanoTime();
                    client.close();
                    closed.complete(time.nanoTime() - from);
                }
            });
            client.acquire(X).close();
            join(closed);
        });
        assertThat(closed).isCompletedWithValue(0L);
    }

    @Test
    void onRealTimeEachGrantHasItsEndWhenTheClientIsClosed() throws Exception {
        for (int round = 0; round < 20; round++) {
            AtomicInteger granted = new AtomicInteger();
            AtomicInteger ended = new AtomicInteger();
            LockClient client = LockClient.open(
                    MemoryLockProvider.on(MemoryServer.create().link()),
                    LockOptions.builder("memory").build());
            client.addListener(new LockListener() {
                @Override
                public void acquired(LockEvent e) {
                    granted.incrementAndGet();
                }

                @Override
                public void released(LockEvent e, ReleaseOutcome outcome) {
                    ended.incrementAndGet();
                }
            });
            List<Thread> threads = new CopyOnWriteArrayList<>();
            CountDownLatch begun = new CountDownLatch(4);
            for (int i = 0; i < 4; i++) {
                Thread thread = new Thread(() -> {
                    begun.countDown();
                    try {
                        while (true) {
                            client.run(X, lease -> {});
                        }
                    } catch (IllegalStateException | InterruptedException closed) {
                        // The client was closed.
                    }
                });
                thread.start();
                threads.add(thread);
            }
            begun.await();
            for (int i = 0; i < 100; i++) {
                client.run(LockRequest.of("y"), lease -> {});
            }
            client.close();
            assertThat(ended.get()).isEqualTo(granted.get()).isGreaterThanOrEqualTo(100);
            for (Thread thread : threads) {
                thread.join();
            }
        }
    }
}
