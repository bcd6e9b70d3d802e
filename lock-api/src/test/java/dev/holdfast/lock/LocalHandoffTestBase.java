package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.spi.BackendException;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** The tests for both requests that release a lock and serve the client's next waiter. */
abstract class LocalHandoffTestBase extends VirtualTimeTestBase {
    interface Request {
        void send() throws BackendException, InterruptedException;
    }

    /** Returns the failure of a handoff, and may send its request first. */
    interface Failure {
        BackendException of(Request request) throws BackendException, InterruptedException;
    }

    abstract LockClient working();

    abstract LockClient failing(Failure failure);

    @Test
    void aHandoffWithAnUnknownOutcomeLeavesNothing() throws Exception {
        timed(() -> {
            for (boolean done : List.of(true, false)) {
                try (LockClient client = failing(request -> {
                            if (done) {
                                request.send();
                            }
                            return new BackendException(BackendException.Kind.UNCLEAR, "no response", null);
                        });
                        LockClient other = other()) {
                    Lease held = client.acquire(X);
                    CompletableFuture<Lease> next = start(() -> client.acquire(X));
                    time.sleep(ms(1));
                    assertThat(held.release()).isEqualTo(ReleaseOutcome.UNKNOWN);
                    Lease got = join(next);
                    assertThat(got.token()).isGreaterThan(held.token());
                    assertThat(got.release()).isEqualTo(ReleaseOutcome.RELEASED);
                    other.acquire(X.waitUpTo(s(1))).close();
                    time.sleep(s(60));
                }
                assertThat(server.size()).isZero();
            }
        });
    }

    @Test
    void aRefusedHandoffFallsBackToARelease() throws Exception {
        timed(() -> {
            for (BackendException.Kind kind :
                    List.of(BackendException.Kind.REFUSED, BackendException.Kind.UNAVAILABLE)) {
                try (LockClient client = failing(request -> {
                    return new BackendException(kind, "no memory", null);
                })) {
                    Lease held = client.acquire(X);
                    CompletableFuture<Lease> next = start(() -> client.acquire(X));
                    time.sleep(ms(1));
                    assertThat(held.release()).isEqualTo(ReleaseOutcome.RELEASED);
                    join(next).close();
                    assertThat(provider.acquires.getAndSet(0)).isEqualTo(2);
                }
                assertThat(server.size()).isZero();
            }
        });
    }

    @Test
    void closingDuringAHandoffLeavesTheLockFree() throws Exception {
        timed(() -> {
            LockClient client = working();
            Lease held = client.acquire(X);
            CompletableFuture<Lease> next = start(() -> client.acquire(X));
            time.sleep(ms(1));
            link.delay(ms(20));
            CompletableFuture<ReleaseOutcome> released = start(held::release);
            time.sleep(ms(10));
            client.close();
            assertThat(join(released)).isEqualTo(ReleaseOutcome.RELEASED);
            assertThatThrownBy(() -> join(next)).hasCauseInstanceOf(IllegalStateException.class);
            assertThat(server.size()).isZero();
        });
    }

    /** The handoff is rejected, and the release that replaces it hangs. */
    @Test
    void aHangingFallbackReleaseRespectsTheWaitLimit() throws Exception {
        timed(() -> {
            try (LockClient client = failing(request -> {
                        link.hold();
                        return new BackendException(BackendException.Kind.UNAVAILABLE, "no connection", null);
                    });
                    LockClient other = other()) {
                Lease held = client.acquire(X);
                long from = time.nanoTime();
                CompletableFuture<Optional<Lease>> next = start(() -> client.tryAcquire(X.waitUpTo(ms(400))));
                time.sleep(ms(1));
                CompletableFuture<ReleaseOutcome> released = start(held::release);
                assertThatThrownBy(() -> join(next)).hasCauseInstanceOf(LockUnavailableException.class);
                assertThat(time.nanoTime() - from).isLessThanOrEqualTo(ms(650).toNanos());
                assertThat(join(released)).isEqualTo(ReleaseOutcome.UNKNOWN);
                link.mend();
                other.acquire(X.waitUpTo(s(2))).close();
            }
        });
    }
}
