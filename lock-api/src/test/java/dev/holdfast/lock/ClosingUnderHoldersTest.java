package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.spi.LockBackend;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.locks.Lock;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** C2 and S9: closing a client while application code holds its locks. */
@Timeout(60)
@SuppressWarnings("LockNotBeforeTry")
class ClosingUnderHoldersTest extends VirtualTimeTestBase {
    private CompletableFuture<Boolean> startClosing(LockClient client) {
        return start(() -> {
            client.close();
            return true;
        });
    }

    @Test
    void closingRenewsAndWaitsForARunningBody() throws Exception {
        timed(() -> {
            LockClient client = open();
            List<LeaseLoss> losses = new CopyOnWriteArrayList<>();
            CompletableFuture<Boolean> closing = client.call(X.lease(s(1)), lease -> {
                lease.onLost(losses::add);
                CompletableFuture<Boolean> started = startClosing(client);
                time.sleep(s(4));
                assertThat(started).isNotDone();
                assertThat(other().tryAcquire(X)).isEmpty();
                assertThatThrownBy(() -> client.acquire(LockRequest.of("y"))).isInstanceOf(IllegalStateException.class);
                return started;
            });
            join(closing);
            assertThat(since(0)).isLessThan(ms(4100));
            assertThat(other().tryAcquire(X)).isPresent();
            assertThat(losses).isEmpty();
            assertThat(warnings).singleElement().asString().startsWith("Closing the client waits");
        });
    }

    @ParameterizedTest
    @CsvSource({"true, false, 1", "true, false, 3", "true, true, 1", "false, true, 1"})
    void aLockThatMayStillBeInUseIsLeftToExpire(boolean async, boolean listens, int permits) throws Exception {
        timed(() -> {
            LockClient client = open();
            LockRequest request = permits == 1 ? X : X.permits(permits);
            List<Lease> leases = new ArrayList<>();
            while (leases.size() < permits) {
                leases.add(async ? join(client.acquireAsync(request)) : client.acquire(request));
            }
            if (listens) {
                leases.forEach(lease -> lease.onLost(loss -> {}));
            }
            join(startClosing(client));
            assertThat(other().tryAcquire(request)).isEmpty();
            assertThat(leases).allMatch(lease -> lease.state() == LeaseState.LOST);
            assertThat(warnings).last().asString().contains("may still be running");
            other().acquire(request.waitUpTo(s(60))).close();
            assertThat(since(0)).isBetween(s(29), s(36));
        });
    }

    @Test
    void closingRenewsAndWaitsForAnAsynchronousLease() throws Exception {
        timed(() -> {
            LockClient client = open();
            Lease lease = join(client.acquireAsync(X.lease(s(1))));
            CompletableFuture<Boolean> closing = startClosing(client);
            while (lease.isHeld()) {
                time.sleep(ms(100));
            }
            assertThat(isTakenAfter(s(2))).isTrue();
            assertThat(lease.release()).isEqualTo(ReleaseOutcome.RELEASED);
            join(closing);
            assertThat(since(0)).isBetween(ms(4500), ms(4700));
            assertThat(other().tryAcquire(X)).isPresent();
        });
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aHolderOrListenerThatReleasesTheLeaseHandsTheLockOver(boolean inListener) throws Exception {
        timed(() -> {
            LockClient client = open();
            Lease lease = join(client.acquireAsync(X));
            lease.onLost(inListener ? loss -> lease.close() : loss -> {});
            CompletableFuture<Boolean> closing = startClosing(client);
            assertThat(isTakenAfter(s(1))).isEqualTo(!inListener);
            lease.close();
            join(closing);
            assertThat(since(0)).isLessThan(ms(1100));
            assertThat(other().tryAcquire(X)).isPresent();
        });
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void anElectionHandsOverAtOnce(boolean leaderCloses) throws Exception {
        timed(() -> {
            LockClient client = open();
            client.elect(X, lease -> {
                time.sleep(s(leaderCloses ? 2 : 60));
                client.close();
            });
            assertThat(isTakenAfter(s(1))).isTrue();
            if (leaderCloses) {
                time.sleep(ms(1100));
            } else {
                client.close();
            }
            assertThat(since(0)).isLessThanOrEqualTo(ms(2100));
            assertThat(other().tryAcquire(X)).isPresent();
        });
    }

    @Test
    void closingWaitsForALockedView() throws Exception {
        timed(() -> {
            LockClient client = open();
            Lock view = client.asLock(X);
            view.lock();
            CompletableFuture<Boolean> closing = startClosing(client);
            time.sleep(s(2));
            assertThat(other().tryAcquire(X)).isEmpty();
            view.unlock();
            join(closing);
            assertThat(other().tryAcquire(X)).isPresent();
        });
    }

    @Test
    void aBodyThatOutlastsTheTimeoutIsToldAndItsLockIsLeftToExpire() throws Exception {
        timed(() -> {
            LockClient client = open();
            RecordingListener events = new RecordingListener();
            client.addListener(events);
            CompletableFuture<LeaseLoss> loss = new CompletableFuture<>();
            assertThatThrownBy(() -> client.run(X, lease -> {
                        lease.onLost(loss::complete);
                        Lease plain = join(start(() -> {
                            Lease ofClosingThread = client.acquire(LockRequest.of("plain"));
                            client.close();
                            return ofClosingThread;
                        }));
                        assertThat(since(0)).isBetween(s(5), ms(5200));
                        assertThat(plain.isHeld()).isFalse();
                        assertThat(lease.state()).isEqualTo(LeaseState.LOST);
                        assertThat(loss).isCompleted();
                        assertThat(other().tryAcquire(LockRequest.of("plain"))).isPresent();
                        other().acquire(X.waitUpTo(s(60))).close();
                    }))
                    .isInstanceOf(LeaseLostException.class)
                    .hasMessageContaining("the client was closed");
            assertThat(since(0)).isBetween(s(29), s(36));
            assertThat(warnings).hasSize(2).last().asString().contains("Code under lock \"x\" may still be running");
            assertThat(events.events)
                    .anyMatch(event -> event.startsWith("lost x"))
                    .noneMatch(event -> event.startsWith("released x"));
        });
    }

    @Test
    void aBodyThatStopsWhenItIsToldFreesItsLock() throws Exception {
        timed(() -> {
            LockClient client = open();
            CompletableFuture<Boolean> leader = start(() -> client.call(X, lease -> {
                while (lease.isHeld()) {
                    time.sleep(ms(30));
                }
                return true;
            }));
            time.sleep(s(1));
            client.close();
            assertThat(leader).isCompletedExceptionally();
            assertThat(other().tryAcquire(X)).isPresent();
        });
    }

    @Test
    void closingWaitsForAnAwaitedLeaseWhoseThreadHasEnded() throws Exception {
        timed(() -> {
            LockClient client = open();
            LeaseGroup group = join(start(() -> client.acquireAll(List.of(X.awaitOnClose()))));
            CompletableFuture<Boolean> closing = startClosing(client);
            time.sleep(s(2));
            assertThat(group.isHeld()).isTrue();
            group.close();
            join(closing);
            assertThat(warnings).singleElement().asString().startsWith("Closing the client waits");
        });
    }

    @Test
    void whereNoLeaseKeepsTheLockItIsReleasedAfterTheBodyIsTold() throws Exception {
        LockGuarantees session =
                provider.declared().toBuilder().hold(HoldModel.SESSION).build();
        provider.observed = new LockBackend.Observed(session, List.of());
        provider.hold = granted -> new ScriptedProvider.ScriptedHold(granted) {
            @Override
            public boolean expireAfter(Duration remaining, long deadline) {
                return false;
            }
        };
        timed(() -> {
            LockClient client = open();
            CompletableFuture<Boolean> takenWhenTold = new CompletableFuture<>();
            assertThatThrownBy(() -> client.run(X, lease -> {
                        lease.onLost(loss -> takenWhenTold.complete(isTakenAfter(ms(20))));
                        join(startClosing(client));
                    }))
                    .isInstanceOf(LeaseLostException.class);
            assertThat(takenWhenTold).isCompletedWithValue(true);
            assertThat(other().tryAcquire(X)).isPresent();
        });
    }

    @Test
    void aSessionThatIsTooShortForTheMinimumHoldStillKeepsTheLockOfABody() throws Exception {
        provider.observed = new LockBackend.Observed(
                provider.declared().toBuilder().hold(HoldModel.SESSION).build(), List.of());
        provider.hold = granted -> new ScriptedProvider.ScriptedHold(granted) {
            @Override
            public boolean expireAfter(Duration remaining, long deadline) {
                return remaining.compareTo(s(30)) <= 0;
            }
        };
        timed(() -> {
            LockClient client = open();
            assertThatThrownBy(() -> client.run(X.holdAtLeast(s(600)), lease -> join(startClosing(client))))
                    .isInstanceOf(LeaseLostException.class);
            assertThat(other().tryAcquire(X)).isEmpty();
        });
    }

    private boolean isTakenAfter(Duration delay) {
        try {
            time.sleep(delay);
        } catch (InterruptedException e) {
            throw new AssertionError(e);
        }
        return server.isHeld("holdfast", "x");
    }

    @Test
    void theListenerOfAPlainLeaseCanStopItsWorkBeforeTheRelease() throws Exception {
        timed(() -> {
            LockClient client = open();
            Lease lease = client.acquire(X);
            CompletableFuture<Boolean> toldFirst = new CompletableFuture<>();
            lease.onLost(loss -> toldFirst.complete(!lease.isHeld() && isTakenAfter(s(2))));
            client.close();
            assertThat(toldFirst).isCompletedWithValue(true);
            assertThat(other().tryAcquire(X)).isPresent();
            assertThatThrownBy(lease::ensureHeld).hasMessageContaining("the client was closed");
            assertThat(warnings).singleElement().asString().contains("lock \"x\"");
        });
    }

    @Test
    void aListenerThatBlocksDoesNotKeepTheLock() throws Exception {
        timed(() -> {
            LockClient client = open();
            client.acquire(X).onLost(loss -> assertThat(isTakenAfter(s(60))).isFalse());
            client.close();
            assertThat(since(0)).isLessThan(s(5));
            assertThat(other().tryAcquire(X)).isPresent();
        });
    }

    @Test
    void aBodyThatClosesTheClientWaitsOnlyForOtherBodies() throws Exception {
        timed(() -> {
            LockClient client = open();
            CompletableFuture<Boolean> otherBody = start(() -> client.call(LockRequest.of("y"), lease -> {
                time.sleep(s(2));
                return lease.isHeld();
            }));
            time.sleep(s(1));
            CompletableFuture<LeaseLoss> loss = new CompletableFuture<>();
            client.run(X, lease -> {
                lease.onLost(loss::complete);
                client.close();
            });
            assertThat(since(0)).isBetween(s(2), ms(2100));
            assertThat(join(otherBody)).isTrue();
            assertThat(loss).isCompleted();
        });
    }

    @Test
    void aHolderIsToldBeforeItsMaximumHoldTimeFreesTheLock() throws Exception {
        timed(() -> {
            try (LockClient client = open()) {
                Lease lease = client.acquire(X.maxHold(s(1)));
                CompletableFuture<Boolean> takenWhenTold = new CompletableFuture<>();
                lease.onLost(loss -> takenWhenTold.complete(isTakenAfter(ms(20))));
                time.sleep(s(2));
                assertThat(takenWhenTold).isCompletedWithValue(true);
                assertThat(server.isHeld("holdfast", "x")).isFalse();
                assertThat(warnings).singleElement().asString().contains("\"x\"", "maximum hold time");
            }
        });
    }

    @Test
    void manyLossesAreSummarized() throws Exception {
        timed(() -> {
            try (LockClient client = open()) {
                List<Lease> leases = new ArrayList<>();
                for (int i = 0; i < 200; i++) {
                    leases.add(client.acquire(LockRequest.of("n" + i).fixedLease(s(1))));
                }
                time.sleep(s(5));
                assertThat(leases).noneMatch(Lease::isHeld);
                assertThat(warnings).hasSize(21).last().asString().startsWith("180 more messages");
            }
        });
    }

    @Test
    void closingRenewsAndWaitsForThePlainLeasesOfAnotherThread() throws Exception {
        timed(() -> {
            LockClient client = open();
            CompletableFuture<Boolean> closing;
            try (Lease lease = client.acquire(X.lease(s(1)));
                    Lease permit = client.acquire(LockRequest.of("p").permits(3));
                    LeaseGroup group =
                            client.acquireAll(List.of(LockRequest.of("a"), LockRequest.of("b"), LockRequest.of("c")))) {
                closing = startClosing(client);
                time.sleep(s(3));
                assertThat(warnings).isEmpty();
                time.sleep(s(1));
                assertThat(other().tryAcquire(X)).isEmpty();
                lease.ensureHeld();
                permit.ensureHeld();
                group.ensureHeld();
            }
            join(closing);
            assertThat(since(0)).isLessThan(ms(4100));
            assertThat(warnings).singleElement().asString().startsWith("Closing the client waits");
        });
    }

    @Test
    void aPlainLeaseIsLeftToExpireAtTheTimeoutAndTakesNoTimeFromListeners() throws Exception {
        timed(() -> {
            LockClient client = open();
            Lease plain = client.acquire(LockRequest.of("plain"));
            CompletableFuture<Boolean> takenWhileStopping = new CompletableFuture<>();
            Lease listening = client.acquire(X);
            listening.onLost(loss -> {
                takenWhileStopping.complete(isTakenAfter(s(2)));
                listening.close();
            });
            join(startClosing(client));
            assertThat(since(0)).isBetween(ms(4900), ms(5200));
            assertThat(takenWhileStopping).isCompletedWithValue(true);
            assertThat(plain.state()).isEqualTo(LeaseState.LOST);
            assertThat(server.isHeld("holdfast", "x")).isFalse();
            other().acquire(LockRequest.of("plain").waitUpTo(s(60))).close();
            assertThat(since(0)).isBetween(s(29), s(36));
        });
    }

    @Test
    void closingStopsWaitingForAPlainLeaseWhenItsThreadEnds() throws Exception {
        timed(() -> {
            LockClient client = open();
            List<Lease> kept = new CopyOnWriteArrayList<>();
            CompletableFuture<Thread> holder = start(() -> {
                kept.add(client.acquire(X));
                time.sleep(ms(2005));
                return Thread.currentThread();
            });
            time.sleep(s(1));
            CompletableFuture<Boolean> closing = startClosing(client);
            join(holder).join();
            assertThat(closing).isNotDone();
            join(closing);
            assertThat(since(0)).isLessThan(ms(2100));
            assertThat(kept).noneMatch(Lease::isHeld);
        });
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void workThatClosingWaitsForReentersItsLock(boolean shared) throws Exception {
        LockRequest own = (shared ? X.shared() : X).owner("job");
        timed(() -> {
            LockClient client = open();
            join(client.call(own, outer -> {
                CompletableFuture<Boolean> closing = startClosing(client);
                time.sleep(s(1));
                client.run(own, inner -> assertThat(inner.id()).isEqualTo(outer.id()));
                String id = join(client.callAsync(own, inner -> CompletableFuture.completedFuture(inner.id())));
                assertThat(id).isEqualTo(outer.id());
                client.acquireAll(List.of(own.awaitOnClose())).close();
                Lock view = client.asLock(own);
                view.lock();
                view.unlock();
                assertThatThrownBy(() -> client.acquire(own.owner("other"))).hasMessageContaining("closed");
                return closing;
            }));
            assertThatThrownBy(() -> client.acquire(own)).hasMessageContaining("closed");
            assertThat(server.size()).isZero();
            assertThat(warnings).isEmpty();
        });
    }

    @Test
    void aProviderThatBlocksWhileClosingDoesNotBlockTheClient() throws Exception {
        provider.onClose = () -> assertThat(isTakenAfter(s(60))).isFalse();
        timed(() -> {
            open().close();
            assertThat(since(0)).isLessThanOrEqualTo(ms(5500));
            assertThat(warnings).singleElement().asString().contains("has not disconnected");
        });
    }

    @Test
    void aNestedPlainLeaseDoesNotDelayTheListenerOfItsLock() throws Exception {
        timed(() -> {
            LockClient client = open();
            CompletableFuture<Boolean> takenWhileStopping = new CompletableFuture<>();
            client.acquire(X.reentrant()).onLost(loss -> takenWhileStopping.complete(isTakenAfter(s(2))));
            try (Lease nested = client.acquire(X.reentrant())) {
                join(startClosing(client));
                assertThat(nested.isHeld()).isFalse();
            }
            assertThat(takenWhileStopping).isCompletedWithValue(true);
        });
    }

    @Test
    void aLoopEndsInTimeBesideThousandsOfPlainLeases() throws Exception {
        timed(() -> {
            LockClient client = open("close-timeout", "5s");
            List<Lease> leases = new ArrayList<>();
            while (leases.size() < 3000) {
                leases.add(client.acquire(LockRequest.of("n" + leases.size())));
            }
            CompletableFuture<Boolean> closing = startClosing(client);
            while (leases.get(0).isHeld()) {
                time.sleep(ms(200));
            }
            assertThat(leases).allMatch(lease -> lease.release() == ReleaseOutcome.RELEASED);
            join(closing);
        });
    }

    @ParameterizedTest
    @CsvSource({"5s, 2500", "8s, 4000", "1m, 5000"})
    void aLoopOnAPlainLeaseEndsHalfwayAndKeepsItsLockUntilTheRelease(String timeout, int endMillis) throws Exception {
        timed(() -> {
            LockClient client = open("close-timeout", timeout);
            CompletableFuture<Boolean> closing;
            try (Lease lease = client.acquire(X.lease(s(1)));
                    Lease awaited = client.acquire(LockRequest.of("y").awaitOnClose())) {
                closing = startClosing(client);
                while (lease.isHeld()) {
                    time.sleep(ms(100));
                }
                assertThat(since(0)).isBetween(ms(endMillis), ms(endMillis + 100));
                assertThat(isTakenAfter(s(2))).isTrue();
                assertThat(awaited.isHeld()).isTrue();
                lease.checkpoint(ms(100));
                lease.onLost(loss -> {});
                assertThat(lease.isHeld()).as("stays false").isFalse();
            }
            join(closing);
            assertThat(since(0)).isLessThan(ms(endMillis + 2200));
            assertThat(server.size()).isZero();
        });
    }

    @Test
    void closingNamesTheHoldersAfterOneSecond() throws Exception {
        timed(() -> {
            LockClient client = open();
            join(client.call(X, lease -> {
                CompletableFuture<Boolean> closing = startClosing(client);
                time.sleep(ms(990));
                assertThat(warnings).isEmpty();
                time.sleep(s(3));
                return closing;
            }));
            assertThat(warnings)
                    .singleElement()
                    .asString()
                    .contains("\"x\"", '"' + Thread.currentThread().getName() + '"');
        });
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aStepThatBeganDuringClosingGetsTheWholeDefaultTimeout(boolean besideABody) throws Exception {
        timed(() -> {
            LockClient client = open();
            LockRequest y = LockRequest.of("y");
            Lease bystander = join(client.acquireAsync(besideABody ? y.awaitOnClose() : y));
            bystander.onLost(loss -> bystander.close());
            Lease outer = client.acquire(LockRequest.of("outer"));
            Lease lease = client.acquire(X.lease(s(1)));
            link.delay(ms(10));
            CompletableFuture<Boolean> closing = startClosing(client);
            time.sleep(ms(2400));
            assertThat(lease.isHeld()).isTrue();
            time.sleep(ms(2700));
            assertThat(bystander.state() == LeaseState.HELD).isEqualTo(besideABody);
            time.sleep(ms(2200));
            assertThat(outer.state()).isEqualTo(LeaseState.HELD);
            assertThat(lease.isHeld()).isFalse();
            assertThat(lease.release()).isEqualTo(ReleaseOutcome.RELEASED);
            join(closing);
            assertThat(since(0)).isLessThanOrEqualTo(ms(7700));
        });
    }

    @ParameterizedTest
    @CsvSource({
        "false, false, 1000, 6000",
        "false, false, 2490, 7490",
        "false, false, 2600, 5000",
        "true, false, 2000, 5000",
        "false, true, 2000, 5000"
    })
    void onlyTrueFromAPlainLeaseExtendsOnlyTheDefaultTimeout(
            boolean explicit, boolean awaited, int askMillis, int endMillis) throws Exception {
        timed(() -> {
            LockClient client = explicit ? open("close-timeout", "5s") : open();
            try (Lease lease = client.acquire(awaited ? X.awaitOnClose() : X)) {
                link.delay(ms(10));
                CompletableFuture<Boolean> closing = startClosing(client);
                time.sleep(ms(askMillis));
                assertThat(lease.isHeld()).isEqualTo(askMillis < 2500);
                join(closing);
                assertThat(since(0)).isBetween(ms(endMillis), ms(endMillis + 200));
                assertThat(server.isHeld("holdfast", "x")).isTrue();
            }
        });
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void anotherThreadKeepsItsLockWhileALastStepExtendsClosing(boolean awaited) throws Exception {
        timed(() -> {
            LockClient client = open();
            LockRequest y = LockRequest.of("y").lease(s(1));
            CompletableFuture<ReleaseOutcome> worker = start(() -> {
                Lease own = client.acquire(awaited ? y.awaitOnClose() : y);
                time.sleep(s(7));
                return own.release();
            });
            Lease loop = client.acquire(X);
            time.sleep(ms(100));
            link.delay(ms(10));
            CompletableFuture<Boolean> closing = startClosing(client);
            time.sleep(ms(2400));
            assertThat(loop.isHeld()).isTrue();
            time.sleep(ms(4400));
            assertThat(other().tryAcquire(y)).isEmpty();
            assertThat(join(worker)).isEqualTo(ReleaseOutcome.RELEASED);
            assertThat(loop.release()).isEqualTo(ReleaseOutcome.RELEASED);
            join(closing);
        });
    }
}
