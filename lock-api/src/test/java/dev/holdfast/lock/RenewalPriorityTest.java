package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.HoldState;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** N6 and X7: acquires can crowd out neither renewals nor the cleanup. */
@Timeout(60)
class RenewalPriorityTest extends VirtualTimeTestBase {
    /** The instant at which a server that works through one request at a time becomes idle. */
    private final AtomicLong idleAt = new AtomicLong();

    private void queueAtServer(long deadline) throws BackendException, InterruptedException {
        long doneAt = idleAt.updateAndGet(idle -> Math.max(idle, time.nanoTime()) + ms(2).toNanos());
        time.await(new CompletableFuture<>(), Math.min(doneAt, deadline));
        if (doneAt > deadline) {
            throw new BackendException(BackendException.Kind.UNAVAILABLE, "timed out", null);
        }
    }

    @Test
    void aFloodOfAcquiresDoesNotCostALease() throws Exception {
        provider.acquire = (backend, attempt, deadline) -> {
            queueAtServer(deadline);
            return null;
        };
        provider.hold = granted -> new ScriptedProvider.ScriptedHold(granted) {
            @Override
            public HoldState renew(Duration lease, long deadline) throws BackendException, InterruptedException {
                queueAtServer(deadline);
                return super.renew(lease, deadline);
            }
        };
        timed(() -> {
            LockClient client = open();
            Lease unrelated = client.acquire(X.lease(s(3)));
            List<CompletableFuture<Boolean>> callers = new ArrayList<>();
            for (int i = 0; i < 1600; i++) {
                LockRequest request = LockRequest.of("n" + i).waitUpTo(s(60));
                callers.add(start(() -> client.call(request, Lease::isHeld)));
            }
            time.sleep(s(5));
            assertThat(unrelated.isHeld()).isTrue();
            assertThat(callers).allMatch(caller -> caller.getNow(false));
        });
    }

    @Test
    void theLimitAloneFailsNoCallOnASlowNetwork() throws Exception {
        timed(() -> {
            LockClient client = open();
            link.delay(ms(50));
            List<CompletableFuture<Lease>> callers = new ArrayList<>();
            for (int i = 0; i < 1000; i++) {
                LockRequest request = LockRequest.of("n" + i).waitUpTo(ms(300));
                callers.add(start(() -> client.acquire(request)));
            }
            time.sleep(s(1));
            assertThat(callers).allMatch(caller -> caller.join().isHeld());
        });
    }

    @Test
    void requestsThatHangDoNotKeepOthersFromAFreeLock() throws Exception {
        provider.acquire = (backend, attempt, deadline) -> {
            if (attempt.name().startsWith("silent")) {
                time.await(new CompletableFuture<>(), deadline);
                throw new BackendException(BackendException.Kind.UNAVAILABLE, "timed out", null);
            }
            return null;
        };
        timed(() -> {
            LockClient client = open();
            for (int i = 0; i < 300; i++) {
                LockRequest request = LockRequest.of("silent" + i);
                var unused = start(() -> client.tryAcquire(request));
            }
            time.sleep(ms(1));
            assertThat(client.tryAcquire(X)).isPresent();
            assertThat(since(0)).isLessThanOrEqualTo(ms(250));
            time.sleep(s(3));
        });
    }

    /** Other calls get responses, so the server does not count as overloaded. */
    @Test
    void callsThatEndFasterThanTheirCleanupLeaveNoGrowingBacklog() throws Exception {
        timed(() -> {
            LockClient client = open();
            link.delay(ms(280));
            long end = time.nanoTime() + s(5).toNanos();
            AtomicLong names = new AtomicLong();
            List<CompletableFuture<Boolean>> callers = new ArrayList<>();
            callers.add(start(() -> {
                while (time.nanoTime() - end < 0) {
                    var unused = start(() -> client.tryRun(LockRequest.of("n" + names.incrementAndGet()), lease -> {}));
                    time.sleep(ms(100));
                }
                return true;
            }));
            for (int i = 0; i < 256; i++) {
                callers.add(start(() -> {
                    while (time.nanoTime() - end < 0) {
                        LockRequest request = LockRequest.of("n" + names.incrementAndGet());
                        assertThatThrownBy(() -> client.tryAcquire(request.waitUpTo(ms(250))))
                                .isInstanceOf(LockUnavailableException.class);
                    }
                    return true;
                }));
            }
            for (CompletableFuture<Boolean> caller : callers) {
                join(caller);
            }
            time.sleep(s(3));
            assertThat(server.size()).as("locks that nobody holds").isZero();
        });
    }

    @Test
    void cleanupsThatHangOnOneServerHoldNoOtherAcquireBack() throws Exception {
        provider.acquire = (backend, attempt, deadline) -> {
            if (attempt.name().equals(X.name())) {
                return null;
            }
            throw new BackendException(BackendException.Kind.UNCLEAR, "the connection was lost", null);
        };
        provider.beforeAbandon = (backend, attempt, deadline) -> {
            if (attempt.name().startsWith("silent")) {
                time.await(new CompletableFuture<>(), deadline);
            }
            return null;
        };
        timed(() -> {
            LockClient client = open();
            for (int i = 0; i < 1600; i++) {
                LockRequest request = LockRequest.of((i < 256 || i % 4 > 0 ? "silent" : "n") + i);
                assertThatThrownBy(() -> client.tryAcquire(request)).isInstanceOf(LockUnavailableException.class);
            }
            for (int i = 0; i < 10; i++) {
                long from = time.nanoTime();
                client.acquire(X).close();
                assertThat(since(from)).isZero();
                time.sleep(ms(500));
            }
        });
    }
}
