package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.internal.memory.MemoryLockProvider;
import dev.holdfast.lock.internal.memory.MemoryServer;
import java.lang.ref.WeakReference;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests the memory backend under injected faults. */
@Timeout(120)
class MemoryServerTest extends VirtualTimeTestBase {
    @Test
    void raisingTheTokenCounterAffectsOnlyLaterGrantsInTheNamespace() throws Exception {
        timed(() -> {
            try (LockClient client = plain(link);
                    LockClient elsewhere = plain(server.link(), "namespace", "elsewhere")) {
                Lease held = client.acquire(X);
                client.raiseTokensAbove(1000);
                client.raiseTokensAbove(5);
                assertThat(client.inspect("x")
                                .orElseThrow()
                                .holder()
                                .orElseThrow()
                                .token())
                        .hasValue(1);
                held.close();
                assertThat(client.call(X, Lease::token)).isEqualTo(1001L);
                assertThat(elsewhere.call(X, Lease::token)).isEqualTo(1L);
                assertThatThrownBy(() -> client.raiseTokensAbove(Long.MAX_VALUE))
                        .isInstanceOf(IllegalArgumentException.class)
                        .hasMessageContaining("limit of " + Long.MAX_VALUE / 2);
                link.cut();
                assertThatThrownBy(() -> client.raiseTokensAbove(2000)).isInstanceOf(LockUnavailableException.class);
            }
        });
    }

    @Test
    void requestInFlightDoesNotReachAKilledServer() throws Exception {
        timed(() -> {
            MemoryServer nonDurable = MemoryServer.create(time);
            MemoryServer.Link connection = nonDurable.link();
            try (LockClient client = plain(connection)) {
                connection.delay(ms(10));
                CompletableFuture<Object> call = start(() -> client.tryAcquire(X.lease(s(1))));
                time.sleep(ms(5));
                nonDurable.kill();
                assertThatThrownBy(() -> join(call)).hasCauseInstanceOf(LockUnavailableException.class);
                assertThat(nonDurable.size()).isZero();
                nonDurable.start();
                connection.mend();
                // Wait for the cleanup of the first attempt, which would otherwise be the delayed request.
                time.sleep(s(2));
                connection.delayNextRequest();
                assertThatThrownBy(() -> client.tryAcquire(X.lease(s(1)))).isInstanceOf(LockUnavailableException.class);
                nonDurable.kill();
                connection.deliver();
                assertThat(nonDurable.size()).isZero();
                nonDurable.start();
            }
        });
    }

    /** A lock that is left to expire on the server, as with holdAtLeast, references its client. */
    @Test
    void expiredLocksDoNotRetainAClosedClient() throws Exception {
        List<WeakReference<LockClient>> closed = new ArrayList<>();
        timed(() -> {
            LockClient client = other();
            closed.add(new WeakReference<>(client));
            client.acquire(X.holdAtLeast(s(60))).close();
            client.close();
            client = null;
            time.sleep(s(61));
            other().close();
        });
        for (int i = 0; i < 50 && closed.get(0).get() != null; i++) {
            System.gc();
        }
        assertThat(closed.get(0).get()).isNull();
    }

    /** Leases can be long and handoffs frequent, so uncancelled timers would accumulate. */
    @Test
    void noTimerOutlivesItsHold() throws Exception {
        RecordedTimers recorded = new RecordedTimers(time);
        MemoryServer counted = MemoryServer.create(recorded);
        timed(() -> {
            try (LockClient one = plain(counted.link());
                    LockClient two = plain(counted.link());
                    LockClient three = plain(counted.link())) {
                for (int i = 0; i < 10; i++) {
                    Lease held = one.acquire(X);
                    CompletableFuture<Lease> next = start(() -> two.acquire(X));
                    time.sleep(ms(1));
                    CompletableFuture<Lease> last = start(() -> three.acquire(X));
                    time.sleep(ms(1));
                    held.close();
                    join(next).close();
                    join(last).close();
                }
                assertThat(recorded.pending).isEmpty();
            }
        });
    }

    /** The subscribe request arrives after its caller has given up. */
    @Test
    void lateSubscriptionIsRemoved() throws Exception {
        timed(() -> {
            try (LockClient client = plain(link, "fair", "false");
                    LockClient other = other()) {
                Lease held = other.acquire(X);
                server.setHook((step, operation, name) -> {
                    if (operation.equals("acquire") && step == MemoryServer.Step.AFTER) {
                        link.delayNextRequest();
                    }
                });
                assertThat(client.tryAcquire(X.waitUpTo(ms(1)))).isEmpty();
                server.setHook(MemoryServer.Hook.NONE);
                link.mend();
                held.close();
                assertThat(server.size()).isZero();
            }
        });
    }

    /** Short-lived clients must leave nothing on the servers that the process shares. */
    @Test
    void closedClientsUseNoMemory() {
        // Otherwise each client starts a thread to disconnect.
        RecordedTimers inline = new RecordedTimers(time) {
            @Override
            public void execute(Runnable task) {
                task.run();
            }
        };
        long before = 0;
        for (int i = 0; i < 60_000; i++) {
            LockClient.open(new MemoryLockProvider(), LockOptions.parse("memory://come-and-go"), inline)
                    .close();
            if (i == 20_000) {
                before = RealTimeIT.liveHeap();
            }
        }
        assertThat(RealTimeIT.liveHeap() - before).isLessThan(2_000_000);
    }

    /** The operation timeout limits a queued waiter's request even if the wait is unlimited. */
    @Test
    void lostResponseDelaysAQueuedWaiterByOneOperationTimeout() throws Exception {
        timed(() -> {
            try (LockClient client = plain(link);
                    LockClient other = other()) {
                Lease held = other.acquire(X);
                CompletableFuture<Lease> waiter = start(() -> client.acquire(X.waitForever()));
                time.sleep(s(1));
                link.dropNextReply();
                held.close();
                time.sleep(s(3));
                assertThat(waiter).isCompleted();
                assertThat(join(waiter).isHeld()).isTrue();
            }
        });
    }

    /** Repairing a link compensates for the notifications that it dropped. */
    @Test
    void releaseDuringAnOutageIsNotMissed() throws Exception {
        timed(() -> {
            try (LockClient client = plain(link, "fair", "false");
                    LockClient other = other()) {
                for (int round = 0; round < 2; round++) {
                    Lease held = other.acquire(X.lease(Duration.ofHours(1)));
                    CompletableFuture<Lease> waiter = start(() -> client.acquire(X.waitForever()));
                    time.sleep(s(1));
                    if (round == 0) {
                        link.cut();
                    } else {
                        server.pause();
                    }
                    CompletableFuture<ReleaseOutcome> release = start(held::release);
                    time.sleep(s(1));
                    link.mend();
                    server.resume();
                    time.sleep(s(1));
                    assertThat(waiter).as("round %d", round).isCompleted();
                    join(waiter).close();
                    join(release);
                }
            }
        });
    }

    /** A waiter outside the queue retries at the instant when a lease with a queue expires. */
    @Test
    void fairAndUnfairWaitersAreBothServed() throws Exception {
        timed(() -> {
            MemoryServer.Link dead = server.link();
            Lease unused = plain(dead).acquire(X.fixedLease(s(5)));
            dead.cut();
            try (LockClient unfair = plain(link, "fair", "false");
                    LockClient fair = other()) {
                CompletableFuture<Lease> first = start(() -> unfair.acquire(X.waitForever()));
                time.sleep(ms(1));
                CompletableFuture<Lease> second = start(() -> fair.acquire(X.waitForever()));
                join(second).close();
                join(first).close();
            }
        });
    }

    @Test
    void waitersThatGaveUpDuringAnOutageDoNotDelayTheLockAfterIt() throws Exception {
        timed(() -> {
            Lease held = plain(server.link(), "fair", "true").acquire(X);
            for (int i = 0; i < 10; i++) {
                LockClient client = plain(link, "fair", "true");
                var unused = start(() -> client.tryAcquire(X.lease(s(2)).waitUpTo(s(1))));
            }
            time.sleep(ms(100));
            LockClient patient = plain(server.link(), "fair", "true");
            CompletableFuture<Lease> behind =
                    start(() -> patient.acquire(X.lease(s(2)).waitForever()));
            link.cut();
            time.sleep(s(13));
            link.mend();
            time.sleep(s(1));

            long freedAt = time.nanoTime();
            held.close();
            assertThat(join(behind).token()).isEqualTo(2);
            assertThat(since(freedAt)).isZero();
        });
    }

    /** The first entry gets the lock when the reader expires. The others expire during that lease (rule W13). */
    @Test
    void waitersThatClosedDuringAnOutageAddOneLeaseToADeadHolders() throws Exception {
        timed(() -> {
            List<LockClient> clients = List.of(plain(link), plain(link), plain(link));
            long grantedAt = time.nanoTime();
            clients.get(0).acquire(X.shared().fixedLease(s(5)));
            for (LockClient client : clients) {
                var unused = start(() -> client.acquire(X.lease(s(6)).waitForever()));
            }
            time.sleep(ms(100));
            link.cut();
            clients.forEach(LockClient::close);
            link.mend();

            try (LockClient survivor = other()) {
                assertThat(survivor.call(X.waitForever(), Lease::token)).isEqualTo(3L);
            }
            assertThat(since(grantedAt)).isEqualTo(s(5 + 6));
            assertThat(server.size()).isZero();
        });
    }
}
