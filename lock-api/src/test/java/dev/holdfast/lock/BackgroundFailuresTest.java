package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockBackend;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** N6: the client recovers by itself from a failure in any of its background tasks. */
@Timeout(120)
class BackgroundFailuresTest extends VirtualTimeTestBase {
    /** Throws from the calls that allocate, as a full heap makes them do. */
    private final class FailingTime extends RecordedTimers {
        final AtomicInteger callsUntilFailure = new AtomicInteger();
        volatile boolean heapIsFull;

        FailingTime() {
            super(time);
        }

        void allocate() {
            if (callsUntilFailure.decrementAndGet() == 0 || heapIsFull) {
                throw new OutOfMemoryError("injected");
            }
        }

        @Override
        public Timer schedule(Runnable task, long atNanos) {
            allocate();
            return super.schedule(task, atNanos);
        }

        @Override
        public void execute(Runnable task) {
            allocate();
            super.execute(task);
        }
    }

    private final FailingTime failing = new FailingTime();

    private LockClient openFailing() {
        return LockClient.open(provider, LockOptions.builder("memory").build(), failing);
    }

    @Test
    void renewalsResumeAndLossesAreReportedAfterTheHeapWasFull() throws Exception {
        timed(() -> {
            LockClient client = openFailing();
            Lease surviving = client.acquire(X.lease(s(9)));
            Lease expiring = client.acquire(LockRequest.of("short").lease(s(3)));
            List<LeaseLoss> losses = new CopyOnWriteArrayList<>();
            expiring.onLost(losses::add);
            failing.heapIsFull = true;
            time.sleep(s(4));
            failing.heapIsFull = false;
            time.sleep(ms(250));
            assertThat(losses).hasSize(1);
            Lease next = client.acquire(LockRequest.of("short").lease(s(3)));
            time.sleep(s(60));
            assertThat(List.of(surviving, next)).allMatch(Lease::isHeld);
            assertThat(losses).hasSize(1);
        });
    }

    /**
     * Fails each allocating call in turn, while the client renews a lock, loses one, keeps one for its minimum hold
     * time and retries a release. A session holds the locks, so only the client's own work can free them.
     */
    @Test
    void noSingleFailureStopsAnyBackgroundWork() throws Exception {
        provider.observed = new LockBackend.Observed(
                provider.declared().toBuilder().hold(HoldModel.SESSION).build(), List.of());
        provider.onCertain = failing::allocate;
        timed(() -> {
            int failingCall = 0;
            do {
                runWithFailureAt(++failingCall);
            } while (failing.callsUntilFailure.get() <= 0);
            assertThat(failingCall).isGreaterThan(20);
        });
    }

    private void runWithFailureAt(int failingCall) throws Exception {
        failing.callsUntilFailure.set(0);
        try (LockClient client = openFailing()) {
            Lease renewed = client.acquire(X.lease(s(6)));
            Lease lost = client.acquire(LockRequest.of("lost").maxHold(s(1)));
            Lease deferred = client.acquire(LockRequest.of("deferred").holdAtLeast(s(2)));
            Lease unconfirmed = client.acquire(LockRequest.of("unconfirmed"));
            AtomicInteger losses = new AtomicInteger();
            lost.onLost(loss -> losses.incrementAndGet());
            link.cut();
            unconfirmed.close();
            time.sleep(ms(1));
            failing.callsUntilFailure.set(failingCall);
            deferred.close();
            time.sleep(ms(300));
            link.mend();
            time.sleep(s(7));
            int callsLeft = failing.callsUntilFailure.getAndSet(0);

            String run = "failure at call " + failingCall;
            assertThat(renewed.isHeld()).as(run).isTrue();
            assertThat(losses).as(run).hasValue(1);
            for (Lease ended : List.of(lost, deferred, unconfirmed)) {
                assertThat(server.isHeld("holdfast", ended.name())).as(run).isFalse();
                client.acquire(LockRequest.of(ended.name())).close();
            }
            renewed.close();
            failing.callsUntilFailure.set(callsLeft > 0 ? Integer.MAX_VALUE : 0);
        }
    }

    @Test
    void aLazyClientConnectsAfterAThreadCouldNotBeStarted() throws Exception {
        timed(() -> {
            provider.openFailure = new BackendException(BackendException.Kind.UNAVAILABLE, "down", null);
            LockClient client = LockClient.open(provider, LockOptions.parse("memory:?connect=lazy"), failing);
            time.sleep(s(1));
            provider.openFailure = null;
            failing.heapIsFull = true;
            assertThatThrownBy(() -> client.acquire(X)).isInstanceOf(OutOfMemoryError.class);
            failing.heapIsFull = false;
            assertThat(client.tryAcquire(X)).isPresent();
        });
    }

    /** L9: the server may have counted the lease from later than the client did. */
    @Test
    void anExpiredLeaseIsReleasedEvenIfThatTaskStartsLate() throws Exception {
        AtomicInteger releases = new AtomicInteger();
        provider.hold = granted -> new ScriptedProvider.ScriptedHold(granted) {
            @Override
            public ReleaseOutcome release(long deadline) throws BackendException, InterruptedException {
                releases.incrementAndGet();
                return super.release(deadline);
            }
        };
        RecordedTimers late = new RecordedTimers(time) {
            @Override
            public void execute(Runnable task) {
                time.schedule(() -> time.execute(task), time.nanoTime() + ms(40).toNanos());
            }
        };
        timed(() -> {
            try (LockClient client =
                    LockClient.open(provider, LockOptions.builder("memory").build(), late)) {
                Lease lease = client.acquire(X.fixedLease(s(1)));
                time.sleep(s(2));
                assertThat(lease.state()).isEqualTo(LeaseState.LOST);
                assertThat(releases).hasValue(1);
            }
        });
    }
}
