package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** {@code run} and {@code call}. */
class BodyTest extends VirtualTimeTestBase {
    @Test
    void holdsWhileTheBodyRunsAndReleases() throws Exception {
        timed(() -> {
            try (LockClient client = open();
                    LockClient other = other()) {
                CompletableFuture<Lease> seen = new CompletableFuture<>();
                client.run(X, lease -> {
                    seen.complete(lease);
                    assertThat(lease.isHeld()).isTrue();
                    assertThat(other.tryAcquire(X)).isEmpty();
                });
                assertThat(seen.join().state()).isEqualTo(LeaseState.RELEASED);
                assertThat(client.call(X, Lease::token))
                        .isGreaterThan(seen.join().token());
                assertThat(other.tryAcquire(X)).isPresent();
            }
        });
    }

    @Test
    void anExceptionFromTheBodyIsRethrownAndFreesTheLock() throws Exception {
        timed(() -> {
            try (LockClient client = open()) {
                IOException checked = new IOException("disk");
                assertThatThrownBy(() -> client.<IOException>run(X, lease -> {
                            throw checked;
                        }))
                        .isSameAs(checked);
                assertThatThrownBy(() -> client.<Integer, IOException>call(X, lease -> {
                            throw checked;
                        }))
                        .isSameAs(checked);
                AssertionError error = new AssertionError("body");
                assertThatThrownBy(() -> client.run(X, lease -> {
                            throw error;
                        }))
                        .isSameAs(error);
                assertThat(checked.getSuppressed()).isEmpty();
                assertThat(error.getSuppressed()).isEmpty();
                assertThat(server.isHeld("holdfast", "x")).isFalse();
            }
        });
    }

    @Test
    void aLossIsThrownWhenTheBodyEndsNormally() throws Exception {
        timed(() -> {
            try (LockClient client = open()) {
                assertThatThrownBy(() -> client.run(X.fixedLease(s(1)), lease -> time.sleep(s(2))))
                        .isInstanceOf(LeaseLostException.class)
                        .hasMessageMatching(
                                "Lock \"x\" \\(label .+\\) was lost while the body ran, so another owner may have held it at the same time:"
                                        + " the fixed lease of 1 s has ended");
                assertThatThrownBy(() -> client.call(X.maxHold(s(1)), lease -> {
                            time.sleep(s(2));
                            return 1;
                        }))
                        .isInstanceOf(LeaseLostException.class)
                        .hasMessageContaining("the maximum hold time was reached");
                // Only the server knows about the loss.
                assertThatThrownBy(() -> client.run(X, lease -> server.revoke("holdfast", "x")))
                        .isInstanceOf(LeaseLostException.class)
                        .hasMessageContaining("the release found that this lease no longer held the lock");
            }
        });
    }

    @Test
    void theBodysExceptionWinsOverALoss() throws Exception {
        timed(() -> {
            try (LockClient client = open()) {
                IOException failure = new IOException("body");
                assertThatThrownBy(() -> client.<Exception>run(X.fixedLease(s(1)), lease -> {
                            time.sleep(s(2));
                            throw failure;
                        }))
                        .isSameAs(failure);
                assertThat(failure.getSuppressed()).hasSize(1);
                assertThat(failure.getSuppressed()[0]).isInstanceOf(LeaseLostException.class);
                assertThatThrownBy(() -> client.run(X.fixedLease(s(1)), lease -> {
                            time.sleep(s(2));
                            lease.ensureHeld();
                        }))
                        .isInstanceOf(LeaseLostException.class)
                        .hasMessageContaining("is not held");
            }
        });
    }

    @Test
    void aReleaseThatFailsNeverHidesTheBodysExceptionAndIsNoLoss() throws Exception {
        timed(() -> {
            try (LockClient client = open("operation-timeout", "100ms")) {
                IllegalStateException failure = new IllegalStateException("body");
                assertThatThrownBy(() -> client.run(X, lease -> {
                            link.cut();
                            throw failure;
                        }))
                        .isSameAs(failure);
                assertThat(failure.getSuppressed()).isEmpty();
                link.mend();
                time.sleep(s(1));
                client.run(X, lease -> link.cut());
                link.mend();
                time.sleep(s(1));
                assertThat(server.isHeld("holdfast", "x")).isFalse();
            }
        });
    }

    @Test
    void aBodyThatReleasesOrClosesItselfHasNotLostAnything() throws Exception {
        timed(() -> {
            try (LockClient client = open()) {
                client.run(X, Lease::close);
                client.run(X.reentrant(), outer -> client.run(X.reentrant(), inner -> {}));
                assertThatThrownBy(() -> client.run(
                                X.reentrant().fixedLease(s(1)),
                                outer -> client.run(X.reentrant(), inner -> time.sleep(s(2)))))
                        .isInstanceOf(LeaseLostException.class);
                client.run(X, lease -> client.close());
            }
        });
    }

    /** Releasing the lease after its loss does not hide the loss. */
    @Test
    void releasingALostLeaseInTheBodyDoesNotHideTheLoss() throws Exception {
        timed(() -> {
            LockClient client = open();
            CompletableFuture<Lease> lost = new CompletableFuture<>();
            assertThatThrownBy(() -> client.run(X.fixedLease(s(1)), lease -> {
                        time.sleep(s(2));
                        lost.complete(lease);
                        lease.close();
                    }))
                    .isInstanceOf(LeaseLostException.class)
                    .hasMessageContaining("the fixed lease of 1 s has ended");
            assertThat(lost.join().state()).isEqualTo(LeaseState.LOST);
            assertThatThrownBy(() -> client.run(X, lease -> {
                        join(start(() -> {
                            client.close();
                            return true;
                        }));
                        lease.close();
                    }))
                    .isInstanceOf(LeaseLostException.class)
                    .hasMessageContaining("the client was closed");
        });
    }

    @Test
    void nothingRunsIfNothingIsAcquired() throws Exception {
        timed(() -> {
            try (LockClient client = open();
                    LockClient other = other()) {
                Lease held = other.acquire(X);
                assertThatThrownBy(() -> client.run(X.waitUpTo(s(1)), lease -> {
                            throw new AssertionError("ran");
                        }))
                        .isInstanceOf(LockTimeoutException.class);
                held.close();
            }
        });
    }
}
