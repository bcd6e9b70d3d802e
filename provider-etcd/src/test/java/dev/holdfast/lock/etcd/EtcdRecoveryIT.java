package dev.holdfast.lock.etcd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.tck.nodes.LinkRoute;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.FaultyTime;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import io.grpc.Status;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Checks that a client works again after errors in its background tasks, and renews while its I/O thread is stuck. */
class EtcdRecoveryIT extends SingleMemberFixture {
    private static final String WATCHERS = "etcd_debugging_mvcc_watcher_total";

    private final FaultyTime time = new FaultyTime();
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
            stopIoThread(members, testEnded);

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
    void renewalsDoNotShareACrowdedConnection() throws Exception {
        // No call times out during this test, so the stuck connection is not replaced.
        EtcdSettings patient = EtcdSettings.read(Clients.options(route, "operation-timeout=1m"));
        FailoverSelector members = new FailoverSelector(patient, time);
        LockBackend backend = EtcdBackend.open(members, patient, time);
        CompletableFuture<Void> renewed = new CompletableFuture<>();
        try {
            TestAttempt attempt = TestAttempt.of("recovery-crowd");
            Hold hold = Clients.granted(backend, attempt);
            stopIoThread(members, renewed);
            List<CompletableFuture<HoldState>> crowd = IntStream.range(0, RequestRunner.CROWD)
                    .mapToObj(i -> Background.start(() -> hold.check(Wait.inMillis(60_000))))
                    .toList();

            Wait.until(
                    "a renewal is confirmed",
                    () -> hold.renew(attempt.lease(), Wait.inMillis(1000)) instanceof HoldState.Held);

            assertThat(crowd).noneMatch(CompletableFuture::isDone);
            renewed.complete(null);
            hold.release(Wait.inMillis(20_000));
        } finally {
            renewed.complete(null);
            backend.close();
        }
    }

    @Test
    void timeoutBreaksOnlyAConnectionWithoutOtherResponses() throws Exception {
        EtcdErrors.Failure timeout = EtcdErrors.classify(Status.DEADLINE_EXCEEDED.asException());
        try (FailoverSelector members =
                new FailoverSelector(EtcdSettings.read(server.options("?operation-timeout=1m")), time)) {
            MemberConnection connection = members.current();
            assertThat(connection.isBrokenBy(timeout)).isTrue();

            connection
                    .client()
                    .jetcd()
                    .getKVClient()
                    .get(TestCluster.bytes("x"))
                    .get(20, TimeUnit.SECONDS);

            Wait.until("the response is recorded", () -> !connection.isBrokenBy(timeout));
            assertThat(connection.isBrokenBy(EtcdErrors.classify(Status.UNAVAILABLE.asException())))
                    .isTrue();
        }
    }

    private void stopIoThread(MemberSelector members, CompletableFuture<Void> until) throws Exception {
        CompletableFuture<Void> stopped = new CompletableFuture<>();
        // The response is held back until the callback is in place, so the callback runs on the I/O thread.
        route.hold();
        var unused = members.current()
                .client()
                .jetcd()
                .getKVClient()
                .get(TestCluster.bytes("x"))
                .whenComplete((response, failure) -> {
                    stopped.complete(null);
                    until.join();
                });
        route.mend();
        stopped.get(20, TimeUnit.SECONDS);
    }

    @Test
    void brokenConnectionIsClosedAlthoughATaskWasRefused() throws Exception {
        try (FailoverSelector members = new FailoverSelector(settings, time)) {
            MemberConnection broken = members.current();
            broken.client().jetcd().getKVClient().get(TestCluster.bytes("x")).get(20, TimeUnit.SECONDS);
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
            Predecessors waiter = new Predecessors(lock.queueKey("id", LockMode.EXCLUSIVE));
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
