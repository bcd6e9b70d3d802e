package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.LockBackend.Observed;
import dev.holdfast.lock.spi.TimeSource;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** An unexpected exception from a backend fails that one operation and affects nothing else. */
@Timeout(120)
class BackendBugsTest extends VirtualTimeTestBase {
    private static Error bug() {
        return new AssertionError("a bug");
    }

    @Test
    void errorsOfRenewalsDoNotEndTheRenewalOfOthers() throws Exception {
        AtomicBoolean broken = new AtomicBoolean(true);
        provider.hold = granted -> new ScriptedProvider.ScriptedHold(granted) {
            @Override
            public HoldState renew(Duration lease, long deadline) throws BackendException, InterruptedException {
                if (broken.get()) {
                    throw bug();
                }
                return super.renew(lease, deadline);
            }
        };
        timed(() -> {
            try (LockClient client = open()) {
                List<Lease> leases = new ArrayList<>();
                for (int i = 0; i < 20; i++) {
                    leases.add(client.acquire(LockRequest.of("n" + i)));
                }
                time.sleep(s(15));
                broken.set(false);
                time.sleep(s(60));
                assertThat(leases).allMatch(Lease::isHeld);
            }
        });
    }

    /** The error stands for an OutOfMemoryError during the wait. */
    @Test
    void aWaiterThatFailsDoesNotKeepTheNextOut() throws Exception {
        // The client's background threads wait on the same time source.
        ThreadLocal<Boolean> broken = ThreadLocal.withInitial(() -> false);
        TimeSource failing = new RecordedTimers(time) {
            @Override
            public boolean await(CompletableFuture<?> signal, long deadlineNanos) throws InterruptedException {
                if (broken.get()) {
                    broken.set(false);
                    throw bug();
                }
                return super.await(signal, deadlineNanos);
            }
        };
        timed(() -> {
            try (LockClient client =
                    LockClient.open(provider, LockOptions.builder("memory").build(), failing)) {
                Lease lease = client.acquire(X);
                broken.set(true);
                assertThatThrownBy(() -> client.tryAcquire(X.waitUpTo(s(5)))).isInstanceOf(AssertionError.class);
                lease.close();
                assertThat(client.tryAcquire(X.waitUpTo(s(5)))).isPresent();
            }
        });
    }

    @Test
    void cleanupContinuesAfterErrors() throws Exception {
        timed(() -> {
            try (LockClient client = open();
                    LockClient other = other()) {
                AtomicInteger times = new AtomicInteger();
                provider.hold = granted -> new ScriptedProvider.ScriptedHold(granted) {
                    @Override
                    public ReleaseOutcome release(long deadline) throws BackendException, InterruptedException {
                        if (times.incrementAndGet() <= 2) {
                            throw bug();
                        }
                        return super.release(deadline);
                    }
                };
                for (int i = 0; i < 10; i++) {
                    times.set(0);
                    Lease lease = client.acquire(X);
                    assertThatThrownBy(lease::release).isInstanceOf(AssertionError.class);
                    assertThat(other.tryAcquire(X.waitUpTo(s(5))))
                            .as("round %d", i)
                            .isPresent()
                            .get()
                            .satisfies(Lease::close);
                }
            }
        });
    }

    @Test
    void anErrorOfAcquireLeavesNothing() throws Exception {
        timed(() -> {
            try (LockClient client = open();
                    LockClient other = other()) {
                provider.acquire = (b, a, d) -> {
                    b.acquire(a, d);
                    throw bug();
                };
                assertThatThrownBy(() -> client.acquire(X)).isInstanceOf(AssertionError.class);
                assertThat(other.tryAcquire(X.waitUpTo(s(1)))).isPresent();
            }
        });
    }

    @Test
    void aGrantWhoseTokenCannotBeReadLeavesNothing() throws Exception {
        provider.hold = granted -> new ScriptedProvider.ScriptedHold(granted) {
            @Override
            public OptionalLong token() {
                throw new IllegalStateException("a bug");
            }
        };
        timed(() -> {
            try (LockClient client = open();
                    LockClient other = other()) {
                assertThatThrownBy(() -> client.acquire(X)).isInstanceOf(IllegalStateException.class);
                assertThat(other.tryAcquire(X.waitUpTo(s(1)))).isPresent();
            }
        });
    }

    @Test
    void anErrorOfTokenSeriesLeavesTheLockUsable() throws Exception {
        timed(() -> {
            try (LockClient client = open()) {
                provider.onTokenSeries = () -> {
                    throw new IllegalStateException("a bug");
                };
                assertThatThrownBy(() -> client.acquire(X)).isInstanceOf(IllegalStateException.class);
                provider.onTokenSeries = () -> {};
                assertThat(client.tryAcquire(X.waitUpTo(s(1)))).isPresent();
            }
        });
    }

    @Test
    void anErrorOfObservedDoesNotEndRenewals() throws Exception {
        timed(() -> {
            try (LockClient client = open()) {
                Lease lease = client.acquire(X);
                provider.onObserved = () -> {
                    throw new IllegalStateException("a bug");
                };
                time.sleep(s(15));
                provider.onObserved = () -> {};
                time.sleep(s(60));
                assertThat(lease.isHeld()).isTrue();
            }
        });
    }

    @Test
    void aFailingUnsubscribeAffectsNoLock() throws Exception {
        AtomicBoolean broken = new AtomicBoolean(true);
        provider.subscribe = (m, name, mayBeFree, deadline) -> {
            var subscription = m.subscribe(name, mayBeFree, deadline);
            return () -> {
                subscription.close();
                if (broken.get()) {
                    throw new IllegalStateException("a bug");
                }
            };
        };
        timed(() -> {
            try (LockClient client = open("fair", "false");
                    LockClient other = other()) {
                Lease held = other.acquire(X);
                CompletableFuture<Lease> next =
                        start(() -> client.acquire(X.fixedLease(s(20)).waitForever()));
                time.sleep(s(1));
                held.close();
                Lease lease = join(next);
                List<LeaseLoss> losses = new CopyOnWriteArrayList<>();
                lease.onLost(losses::add);
                time.sleep(s(30));
                assertThat(losses).hasSize(1);
                held = other.acquire(X);
                next = start(() -> client.acquire(X.waitForever()));
                time.sleep(s(1));
                held.close();
                assertThatCode(join(next)::close).doesNotThrowAnyException();
                assertThat(other.tryAcquire(X)).isPresent();
            }
        });
    }

    @Test
    void closingContinuesWhenTheBackendThrows() throws Exception {
        provider.subscribe = (m, name, mayBeFree, deadline) -> {
            var unused = m.subscribe(name, mayBeFree, deadline);
            return () -> {
                throw new IllegalStateException("a bug");
            };
        };
        provider.onClose = () -> {
            throw new IllegalStateException("a bug");
        };
        timed(() -> {
            LockClient client = open("fair", "false");
            try (LockClient other = other()) {
                Lease busy = other.acquire(LockRequest.of("y"));
                Lease lease = client.acquire(X);
                provider.acquire = (b, a, d) -> {
                    a.onCancel(() -> {
                        throw new IllegalStateException("a bug");
                    });
                    return null;
                };
                CompletableFuture<Lease> waiting =
                        start(() -> client.acquire(LockRequest.of("y").waitForever()));
                time.sleep(s(1));
                assertThatCode(client::close).doesNotThrowAnyException();
                assertThat(lease.isHeld()).isFalse();
                assertThat(server.isHeld("holdfast", "x")).isFalse();
                assertThatThrownBy(() -> join(waiting)).hasCauseInstanceOf(IllegalStateException.class);
                busy.close();
            }
        });
    }

    @Test
    void aSpuriousInterruptedExceptionDoesNotStopCleanup() throws Exception {
        AtomicInteger times = new AtomicInteger();
        provider.hold = granted -> new ScriptedProvider.ScriptedHold(granted) {
            @Override
            public ReleaseOutcome release(long deadline) throws BackendException, InterruptedException {
                if (times.incrementAndGet() == 2) {
                    throw new InterruptedException();
                }
                if (times.get() == 1) {
                    throw new BackendException(BackendException.Kind.UNCLEAR, "timed out", null);
                }
                return super.release(deadline);
            }
        };
        timed(() -> {
            try (LockClient client = open();
                    LockClient other = other()) {
                assertThat(client.acquire(X).release()).isEqualTo(ReleaseOutcome.UNKNOWN);
                assertThat(other.tryAcquire(X.waitUpTo(s(5)))).isPresent();
            }
        });
    }

    @Test
    void anErrorFromOneLossListenerDoesNotAffectAnother() throws Exception {
        timed(() -> {
            try (LockClient client = open()) {
                Lease lease = client.acquire(X.fixedLease(s(1)));
                List<String> notified = new CopyOnWriteArrayList<>();
                lease.onLost(why -> {
                    throw bug();
                });
                lease.onLost(why -> notified.add("second"));
                time.sleep(s(2));
                assertThat(notified).containsExactly("second");
            }
        });
    }

    @Test
    void uniqueTokensNeedNotRise() throws Exception {
        provider.fencing = Fencing.UNIQUE;
        provider.observed = new Observed(provider.declared().toBuilder().needs().build(), List.of());
        AtomicInteger next = new AtomicInteger(100);
        provider.hold = granted -> {
            int token = next.getAndDecrement();
            return new ScriptedProvider.ScriptedHold(granted) {
                @Override
                public OptionalLong token() {
                    return OptionalLong.of(token);
                }
            };
        };
        timed(() -> {
            try (LockClient client = open()) {
                client.acquire(X).close();
                client.acquire(X).close();
            }
        });
    }
}
