package dev.holdfast.lock.etcd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.tck.nodes.LinkRoute;
import dev.holdfast.lock.testing.RefusingTime;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** Checks that a client works again after errors in its background tasks and on its I/O thread. */
class EtcdRecoveryIT extends SingleMemberFixture {
    private static final String WATCHERS = "etcd_debugging_mvcc_watcher_total";

    private final RefusingTime time = new RefusingTime();
    private final LinkRoute route = clients.route(server.nodes());
    private final EtcdSettings settings = EtcdSettings.read(Clients.options(route, "operation-timeout=1s"));

    @Test
    void renewalsResumeAfterTheIoThreadHasStopped() throws Exception {
        FailoverSelector members = new FailoverSelector(settings, time);
        LockBackend backend = EtcdBackend.open(members, settings, time);
        CompletableFuture<Void> testEnded = new CompletableFuture<>();
        try {
            TestAttempt attempt = TestAttempt.of("recovery-thread");
            Hold hold = Clients.granted(backend, attempt);
            CompletableFuture<Void> stopped = new CompletableFuture<>();
            // The response is held back until the callback is in place, so the callback runs on the I/O thread.
            route.hold();
            var unused = members.current()
                    .client()
                    .getKVClient()
                    .get(TestCluster.bytes("x"))
                    .whenComplete((response, failure) -> {
                        stopped.complete(null);
                        testEnded.join();
                    });
            route.mend();
            stopped.get(20, TimeUnit.SECONDS);

            Wait.until(
                    "a renewal is confirmed",
                    () -> hold.renew(attempt.lease(), Wait.inMillis(1000)) instanceof HoldState.Held);
            hold.release(Wait.inMillis(5000));
        } finally {
            testEnded.complete(null);
            backend.close();
        }
    }

    @Test
    void brokenConnectionIsClosedAlthoughATaskWasRefused() throws Exception {
        try (FailoverSelector members = new FailoverSelector(settings, time)) {
            MemberConnection broken = members.current();
            broken.client().getKVClient().get(TestCluster.bytes("x")).get(20, TimeUnit.SECONDS);
            time.refuseTasks();
            assertThatThrownBy(() -> members.discard(broken)).isInstanceOf(InternalError.class);
            time.recoverAfterARefusal();

            assertThat(members.current()).isNotSameAs(broken);

            Wait.until("the broken connection is closed", () -> route.connections() == 0);
        }
    }

    @Test
    void idleWatchIsClosedAlthoughATimerWasRefused() throws Exception {
        try (FailoverSelector members = new FailoverSelector(settings, time)) {
            Wait.until("no other test has a watch", () -> server.metric(WATCHERS) == 0);
            DeleteWatcher watcher = new DeleteWatcher(time);
            LockKeys lock = new EtcdNames("", "holdfast").keys("recovery-watch");
            Predecessors waiter = new Predecessors(lock.queueKey("id"));
            watcher.subscribe(lock, members.current(), waiter);
            Wait.until("the watch has started", () -> server.metric(WATCHERS) == 1);
            time.refuseTimers();
            assertThatThrownBy(() -> watcher.unsubscribe(lock, waiter)).isInstanceOf(InternalError.class);
            time.recoverAfterARefusal();

            watcher.subscribe(lock, members.current(), waiter);
            watcher.unsubscribe(lock, waiter);

            Wait.until("the watch is closed", () -> server.metric(WATCHERS) == 0);
        }
    }
}
