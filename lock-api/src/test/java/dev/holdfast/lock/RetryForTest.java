package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests the retries of calls that do not wait (rule X2). */
class RetryForTest extends VirtualTimeTestBase {
    private static final LockRequest JOB = X.retryFor(s(10));

    enum Call {
        BLOCKING,
        ASYNCHRONOUS,
        GROUP_OF_ONE
    }

    private CompletableFuture<Boolean> tick(Call call, LockClient client) {
        return switch (call) {
            case BLOCKING -> start(() -> client.tryRun(JOB, lease -> {}));
            case ASYNCHRONOUS -> client.tryAcquireAsync(JOB).thenApply(Optional::isPresent);
            case GROUP_OF_ONE -> start(() -> client.tryAcquireAll(List.of(JOB)).isPresent());
        };
    }

    private void after(Duration delay, Runnable event) {
        time.schedule(event, time.nanoTime() + delay.toNanos());
    }

    @ParameterizedTest
    @EnumSource
    void theFirstBusyResponseEndsTheCall(Call call) throws Exception {
        timed(() -> {
            try (LockClient client = open();
                    LockClient other = other()) {
                other.run(X, held -> {
                    long from = time.nanoTime();
                    assertThat(join(tick(call, client))).isFalse();
                    assertThat(since(from)).isZero();

                    link.cut();
                    after(s(3), link::mend);
                    assertThat(join(tick(call, client))).isFalse();
                    // The longest backoff is 400 ms, plus up to 200 ms of jitter.
                    assertThat(since(from)).isBetween(s(3), ms(3600));
                });
            }
        });
    }

    @ParameterizedTest
    @EnumSource
    void theOwnGrantWithoutAResponseDoesNotSeemBusy(Call call) throws Exception {
        timed(() -> {
            try (LockClient client = open();
                    LockClient other = other()) {
                link.dropNextReply();
                CompletableFuture<Boolean> ran = tick(call, client);
                time.sleep(ms(1));
                assertThat(other.tryAcquire(JOB)).isEmpty();
                assertThat(join(ran)).isTrue();
                assertThat(provider.abandoned).hasValue(0);
            }
        });
    }

    @ParameterizedTest
    @EnumSource
    void aLongerOutageFailsAtTheLimitAndLeavesNoLock(Call call) throws Exception {
        timed(() -> {
            try (LockClient client = open()) {
                long from = time.nanoTime();
                server.pause();
                assertThatThrownBy(() -> join(tick(call, client))).hasCauseInstanceOf(LockUnavailableException.class);
                assertThat(since(from)).isBetween(s(10), ms(10_250));
                server.resume();
                time.sleep(s(3));
                assertThat(server.isHeld("holdfast", "x")).isFalse();
            }
        });
    }

    @ParameterizedTest
    @EnumSource
    void aLazyClientConnectsWithinTheRetryTime(Call call) throws Exception {
        timed(() -> {
            provider.openFailure = new BackendException(BackendException.Kind.UNAVAILABLE, "down", null);
            try (LockClient client = open("connect", "lazy")) {
                long from = time.nanoTime();
                after(s(15), () -> provider.openFailure = null);
                assertThatThrownBy(() -> join(tick(call, client))).hasCauseInstanceOf(LockUnavailableException.class);
                assertThat(since(from)).isBetween(s(10), ms(10_250));
                assertThat(join(tick(call, client))).isTrue();
            }
        });
    }

    @ParameterizedTest
    @EnumSource
    void closingEndsTheRetries(Call call) throws Exception {
        timed(() -> {
            LockClient client = open();
            link.cut();
            CompletableFuture<Boolean> ran = tick(call, client);
            time.sleep(s(3));
            long from = time.nanoTime();
            client.close();
            assertThatThrownBy(() -> join(ran)).hasCauseInstanceOf(IllegalStateException.class);
            assertThat(since(from)).isLessThanOrEqualTo(ms(10));
        });
    }

    @Test
    void anInterruptOrACancellationEndsTheRetries() throws Exception {
        timed(() -> {
            try (LockClient client = open()) {
                link.cut();
                CompletableFuture<Optional<Lease>> pending = client.tryAcquireAsync(JOB);
                Thread caller = Thread.currentThread();
                after(s(3), () -> time.interrupt(caller));
                assertThatThrownBy(() -> client.tryAcquire(JOB)).isInstanceOf(InterruptedException.class);
                assertThat(pending.cancel(false)).isTrue();
                time.sleep(ms(1));
                int requests = provider.acquires.get();
                link.mend();
                time.sleep(s(10));
                assertThat(provider.acquires).hasValue(requests);
            }
        });
    }

    @Test
    void onlyATransientRefusalIsRetried() throws Exception {
        provider.acquire = (memory, attempt, deadline) -> {
            throw provider.acquires.get() < 3
                    ? BackendException.transientRefusal("read-only", null)
                    : new BackendException(BackendException.Kind.REFUSED, "no privilege", null);
        };
        timed(() -> {
            try (LockClient client = open()) {
                assertThatThrownBy(() -> client.tryAcquire(JOB)).hasMessageContaining("no privilege");
                assertThat(provider.acquires).hasValue(3);
            }
        });
    }

    @Test
    void anExpiredGrantIsNotReportedAsBusy() throws Exception {
        provider.acquire = (memory, attempt, deadline) -> provider.acquires.get() > 1
                ? new AcquireResult.Busy(s(1))
                : new AcquireResult.Granted(
                        ((AcquireResult.Granted) memory.acquire(attempt, deadline)).hold(),
                        time.nanoTime() - s(30).toNanos());
        timed(() -> {
            try (LockClient client = open()) {
                assertThatThrownBy(() -> client.tryAcquire(JOB)).hasMessageContaining("use a longer lease");
            }
        });
    }

    @Test
    void aShortRetryTimeDoesNotCutTheFirstRequestShort() throws Exception {
        timed(() -> {
            try (LockClient client = open()) {
                link.delay(ms(400));
                assertThat(client.tryRun(X.retryFor(ms(300)), lease -> {})).isTrue();
            }
        });
    }

    @Test
    void unsupportedCombinationsAreRefusedWithoutARequest() throws Exception {
        assertThatThrownBy(() -> X.retryFor(ms(-1))).hasMessageContaining("must not be negative");
        timed(() -> {
            try (LockClient client = open()) {
                assertThatThrownBy(() -> client.tryAcquire(JOB.permits(2)))
                        .hasMessageContaining("permits(2) with retryFor()");
                assertThatThrownBy(() -> client.tryAcquireAll(List.of(JOB, LockRequest.of("a"))))
                        .hasMessageContaining("retryFor() with other locks");
                assertThatThrownBy(() -> client.tryAcquire(JOB.waitUpTo(s(1))))
                        .hasMessageContaining("shorter wait of 1 s");
                assertThatThrownBy(() -> join(client.acquireAsync(X.retryFor(s(11)))))
                        .hasMessageContaining("shorter wait of 10 s");
                assertThat(provider.acquires).hasValue(0);
                assertThat(client.tryRun(JOB.waitUpTo(s(10)), lease -> {})).isTrue();
            }
        });
    }
}
