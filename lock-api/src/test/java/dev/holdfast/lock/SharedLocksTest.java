package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.LockBackend.Observed;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests what the engine adds to a backend's shared locks. The TCK has the rules that every backend must meet. */
@Timeout(60)
class SharedLocksTest extends VirtualTimeTestBase {
    private static final LockRequest READ = X.shared();

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void aWriterDoesNotInheritAReadersQueuePosition(boolean fair) throws Exception {
        timed(() -> {
            Lease first = other().acquire(X);
            CompletableFuture<Lease> remoteReader = start(() -> other().acquire(READ));
            time.sleep(ms(100));
            LockClient client = open("fair", String.valueOf(fair));
            CompletableFuture<Optional<Lease>> reader = start(() -> client.tryAcquire(READ.waitUpTo(s(1))));
            time.sleep(ms(100));
            CompletableFuture<Lease> writer = start(() -> client.acquire(X));
            assertThat(join(reader)).isEmpty();
            first.close();
            time.sleep(s(1));
            assertThat(writer).isNotDone();
            assertThat(other().sharedHolders("x")).hasSize(1);
            join(remoteReader).close();
            assertThat(join(writer).isShared()).isFalse();
            assertThat(other().tryAcquire(READ)).isEmpty();
        });
    }

    @Test
    void waitingReadersOfOneClientEnterSixteenAtATime() throws Exception {
        timed(() -> {
            LockClient client = open();
            Lease writer = client.acquire(X);
            List<CompletableFuture<Lease>> readers = new ArrayList<>();
            for (int i = 0; i < 40; i++) {
                readers.add(client.acquireAsync(READ));
            }
            time.sleep(s(1));
            link.delay(ms(50));
            writer.close();
            time.sleep(ms(150));
            assertThat(readers).filteredOn(CompletableFuture::isDone).hasSize(16);
            time.sleep(ms(200));
            assertThat(readers)
                    .allMatch(reader -> reader.isDone() && reader.join().isHeld());
        });
    }

    @Test
    void callersOfOneClientAreServedInCallOrderAcrossModes() throws Exception {
        timed(() -> {
            LockClient client = open();
            Lease first = client.acquire(READ);
            CompletableFuture<Lease> writer = client.acquireAsync(X);
            CompletableFuture<Lease> later = client.acquireAsync(READ);
            time.sleep(s(1));
            assertThat(client.tryAcquire(READ)).isEmpty();
            first.close();
            Lease written = join(writer);
            time.sleep(s(1));
            assertThat(later).isNotDone();
            written.close();
            assertThat(List.of(first.token(), written.token(), join(later).token()))
                    .isSorted();
        });
    }

    @Test
    void noLockIsHandedOverToOrFromAReader() throws Exception {
        AtomicInteger handedOver = new AtomicInteger();
        provider.handing = (memory, from, to, deadline) -> {
            handedOver.incrementAndGet();
            return memory.handOver(from, to, deadline);
        };
        timed(() -> {
            LockClient client = open("fair", "false");
            Lease held = client.acquire(X);
            for (LockRequest next : List.of(READ, X, X)) {
                assertThat(handedOver).hasValue(0);
                CompletableFuture<Lease> waiter = client.acquireAsync(next);
                time.sleep(s(1));
                held.close();
                held = join(waiter);
            }
            assertThat(handedOver).hasValue(1);
        });
    }

    @Test
    void theSubscriptionOfAWriterThatGaveUpEndsWhileItsClientStillReads() throws Exception {
        CompletableFuture<Void> unsubscribed = new CompletableFuture<>();
        provider.subscribe = (memory, name, mayBeFree, deadline) -> () -> unsubscribed.complete(null);
        provider.acquire = (memory, attempt, deadline) -> attempt.shared() ? null : new AcquireResult.Busy(s(1));
        timed(() -> {
            LockClient client = open();
            Lease reader = client.acquire(READ);
            assertThat(client.tryAcquire(X.waitUpTo(s(1)))).isEmpty();
            assertThat(unsubscribed).isDone();
            assertThat(reader.isHeld()).isTrue();
        });
    }

    @Test
    void callsWithoutAWaitDoNotKeepTheSubscriptionOfAWriterThatGaveUp() throws Exception {
        AtomicInteger subscriptions = new AtomicInteger();
        provider.subscribe = (memory, name, mayBeFree, deadline) -> {
            subscriptions.incrementAndGet();
            return subscriptions::decrementAndGet;
        };
        provider.acquire = (memory, attempt, deadline) -> {
            time.sleep(attempt.mayQueue() ? Duration.ZERO : ms(1900));
            return new AcquireResult.Busy(s(1));
        };
        timed(() -> {
            LockClient client = open();
            CompletableFuture<Optional<Lease>> reader = client.tryAcquireAsync(READ);
            assertThat(client.tryAcquire(X.waitUpTo(ms(500)))).isEmpty();
            assertThat(subscriptions).hasValue(0);
            CompletableFuture<Optional<Lease>> writer = client.tryAcquireAsync(X.waitUpTo(ms(500)));
            time.sleep(ms(100));
            assertThat(subscriptions).as("the next writer subscribes again").hasValue(1);
            assertThat(join(writer)).isEmpty();
            assertThat(reader).isNotDone();
        });
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 100, 250})
    void aReaderBehindOtherReadersIsNotBusy(int waitMillis) throws Exception {
        timed(() -> {
            LockClient client = open();
            link.delay(ms(15));
            List<CompletableFuture<Optional<Lease>>> readers = new ArrayList<>();
            for (int i = 0; i < 200; i++) {
                readers.add(client.tryAcquireAsync(READ.waitUpTo(ms(waitMillis))));
            }
            for (CompletableFuture<Optional<Lease>> reader : readers) {
                assertThat(join(reader)).isPresent();
            }
            assertThat(since(0)).isLessThanOrEqualTo(ms(waitMillis + 250));
        });
    }

    @Test
    void aReaderAtItsLimitDoesNotOvertakeAWriterOfItsClient() throws Exception {
        timed(() -> {
            LockClient client = open();
            link.delay(ms(15));
            List<CompletableFuture<Lease>> readers = new ArrayList<>();
            for (int i = 0; i < 100; i++) {
                readers.add(client.acquireAsync(READ));
            }
            CompletableFuture<Lease> writer = client.acquireAsync(X);
            assertThat(join(client.tryAcquireAsync(READ.waitUpTo(ms(50))))).isEmpty();
            for (CompletableFuture<Lease> reader : readers) {
                join(reader).close();
            }
            assertThat(join(writer).isHeld()).isTrue();
        });
    }

    @Test
    void anUpgradeInAGroupFailsBeforeTheWaitForAnotherLock() throws Exception {
        timed(() -> {
            LockRequest a = LockRequest.of("a");
            Lease busy = other().acquire(a);
            LockClient client = open();
            client.run(
                    READ,
                    lease -> assertThatIllegalStateException().isThrownBy(() -> client.acquireAll(List.of(a, X))));
            Lease reader = client.acquire(READ.reentrant());
            assertThatIllegalStateException().isThrownBy(() -> client.acquireAll(List.of(a, X.reentrant())));
            assertThat(since(0)).isZero();
            assertThat(List.of(busy, reader)).allMatch(Lease::isHeld);
        });
    }

    @Test
    void aWritersGrantEndsTheLocalReadersThatTheServerHasDropped() throws Exception {
        timed(() -> {
            LockClient client = open();
            List<Lease> readers = List.of(client.acquire(READ), client.acquire(READ));
            server.revoke("holdfast", "x");
            assertThat(client.tryAcquire(X)).isEmpty();
            assertThat(client.acquire(X).isHeld()).isTrue();
            assertThat(readers).allMatch(reader -> reader.state() == LeaseState.LOST);
        });
    }

    @Test
    void aReadersGrantEndsALocalWriterThatTheServerHasDropped() throws Exception {
        provider.contenders = 2;
        timed(() -> {
            LockClient client = open();
            Lease writer = client.acquire(X);
            server.revoke("holdfast", "x");
            assertThat(client.acquire(READ).isHeld()).isTrue();
            assertThat(writer.state()).isEqualTo(LeaseState.LOST);
        });
    }

    @Test
    void anUpgradeFailsAtOnceInABodyAndForAnOwner() throws Exception {
        timed(() -> {
            LockClient client = open();
            client.run(READ, lease -> {
                assertThatIllegalStateException()
                        .isThrownBy(() -> client.acquire(X))
                        .withMessageContaining("cannot be upgraded");
                assertThatIllegalStateException().isThrownBy(() -> client.acquireAll(List.of(LockRequest.of("a"), X)));
                assertThat(join(start(() -> client.tryAcquire(X)))).isEmpty();
            });
            Lease reader = client.acquire(READ.owner("job"));
            assertThatThrownBy(() -> join(client.acquireAsync(X.owner("job"))))
                    .hasCauseInstanceOf(IllegalStateException.class);
            assertThat(since(0)).isZero();
            assertThat(reader.isHeld()).isTrue();
            assertThat(client.tryAcquire(X.owner("another job"))).isEmpty();
            reader.close();
            assertThat(server.size()).isZero();
        });
    }

    /** Such a lease belongs to no thread, and another thread may be about to release it. */
    @Test
    void aThreadThatAcquiredAPlainSharedLeaseMayWaitForItsRelease() throws Exception {
        timed(() -> {
            LockClient client = open();
            Lease reader = client.acquire(READ);
            assertThatThrownBy(() -> client.acquire(X.waitUpTo(s(1))))
                    .isInstanceOf(LockTimeoutException.class)
                    .hasMessageContaining("The current thread already holds it")
                    .hasMessageContaining("cannot be upgraded");
            var unused = start(() -> {
                time.sleep(s(1));
                return reader.release();
            });
            assertThat(client.acquire(X).isHeld()).isTrue();
        });
    }

    @Test
    void aNestedReadReentersInsteadOfWaitingBehindAWriter() throws Exception {
        timed(() -> {
            LockClient client = open();
            Lease outer = client.acquire(READ.reentrant());
            CompletableFuture<Lease> writer = start(() -> client.acquire(X));
            time.sleep(s(1));
            Lease inner = client.acquire(READ.reentrant());
            assertThat(inner.id()).isEqualTo(outer.id());
            outer.close();
            time.sleep(s(1));
            assertThat(writer).isNotDone();
            inner.close();
            assertThat(join(writer).isHeld()).isTrue();
        });
    }

    @Test
    void closingWaitsForAReadersBodyAndReleasesEveryReader() throws Exception {
        timed(() -> {
            LockClient client = open();
            Lease idle = client.acquire(READ);
            CompletableFuture<Boolean> body = start(() -> client.call(READ, lease -> {
                time.sleep(s(2));
                return lease.isHeld();
            }));
            time.sleep(s(1));
            client.close();
            assertThat(join(body)).isTrue();
            assertThat(idle.isHeld()).isFalse();
            assertThat(server.size()).isZero();
        });
    }

    @Test
    void aGroupMixesModes() throws Exception {
        timed(() -> {
            LockRequest y = LockRequest.of("y");
            LeaseGroup group = open().acquireAll(List.of(y, READ));
            assertThat(group.leases()).extracting(Lease::isShared).containsExactly(true, false);
            assertThat(other().tryAcquireAll(List.of(y.shared(), READ))).isEmpty();
            assertThat(other().sharedHolders("x")).hasSize(1);
            assertThat(other().tryAcquire(READ)).isPresent();
            assertThatIllegalArgumentException().isThrownBy(() -> other().acquireAll(List.of(X, READ)));
        });
    }

    @Test
    void aBackendWithoutTheClaimGetsNoSharedRequest() throws Exception {
        timed(() -> {
            LockClient client = open();
            provider.observed = new Observed(
                    client.guarantees().toBuilder().sharedLocks(false).build(),
                    List.of("the disk is slow", "shared locks need the function f"));
            assertThatThrownBy(() -> client.tryAcquire(READ))
                    .isInstanceOf(UnsupportedOperationException.class)
                    .hasMessageContainingAll("shared locks need the function f", "docs/concepts.md#read-write-locks")
                    .hasMessageNotContaining("disk");
            assertThatThrownBy(() -> join(client.acquireAsync(READ)))
                    .hasCauseInstanceOf(UnsupportedOperationException.class);
            assertThatThrownBy(() -> client.acquireAll(List.of(LockRequest.of("a"), READ)))
                    .isInstanceOf(UnsupportedOperationException.class);
            assertThatThrownBy(() -> client.asReadWriteLock(X)).isInstanceOf(UnsupportedOperationException.class);
            assertThat(provider.acquires).hasValue(0);
            assertThat(Require.parse("shared").get(0).unmetBy(client.guarantees()))
                    .contains("shared locks are not offered");
            assertThat(Require.shared().unmetBy(client.declared())).doesNotContain("shared locks are not offered");
        });
    }

    @Test
    void contradictionsAreRefused() throws Exception {
        timed(() -> {
            LockClient client = open();
            for (LockRequest request : List.of(READ.permits(2), READ.holdAtLeast(s(1)))) {
                assertThatIllegalArgumentException()
                        .isThrownBy(() -> client.acquire(request))
                        .withMessageContaining("shared()");
            }
            assertThatIllegalArgumentException().isThrownBy(() -> client.elect(READ, lease -> {}));
            assertThatIllegalArgumentException().isThrownBy(() -> client.asReadWriteLock(READ));
            assertThatIllegalArgumentException().isThrownBy(() -> client.asReadWriteLock(X.holdAtLeast(s(1))));
        });
    }

    @Test
    void aGuardRefusesAReaderAndKeepsItsFence() throws Exception {
        timed(() -> {
            FencedResource guard = FencedResource.inMemory("x");
            Lease writer = open().acquire(X);
            writer.close();
            Lease reader = open().acquire(READ);
            AtomicInteger runs = new AtomicInteger();
            assertThatIllegalArgumentException().isThrownBy(() -> guard.admit(reader, runs::incrementAndGet));
            assertThatIllegalArgumentException()
                    .isThrownBy(() -> guard.admit(reader.token(), reader.id(), runs::incrementAndGet));
            guard.admit(writer, runs::incrementAndGet);
            assertThat(runs).hasValue(1);
        });
    }

    @Test
    void aReadersOwnerIdShowsItsModeAndItsLabel() throws Exception {
        timed(() -> {
            LockClient client = other();
            Lease reader = client.acquire(READ.label("R1.report"));
            LockStatus.Holder holder =
                    client.inspect("x").orElseThrow().holder().orElseThrow();
            assertThat(holder.isShared()).isTrue();
            assertThat(holder.label()).contains("R1.report");
            reader.close();
            Lease writer = client.acquire(X.label("R1.report"));
            assertThat(client.inspect("x").orElseThrow().holder().orElseThrow().isShared())
                    .isFalse();
            assertThat(client.sharedHolders(writer.name())).isEmpty();
        });
    }
}
