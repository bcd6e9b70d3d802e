package dev.holdfast.lock.mysql.internal.named;

import static dev.holdfast.lock.mysql.Clients.LEASE;
import static dev.holdfast.lock.mysql.Clients.failureOf;
import static dev.holdfast.lock.mysql.Clients.open;
import static dev.holdfast.lock.mysql.Clients.request;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRefusedException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.mysql.Clients;
import dev.holdfast.lock.mysql.MySqlLockProvider;
import dev.holdfast.lock.mysql.TestServer;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.tck.nodes.Link;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.sql.Connection;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests how waits at the server end, and that they leave nothing behind. */
class MySqlWaitsIT {
    private final TestServer server = TestServer.shared();

    /** A client waits for a lock in one session, however many of its threads want the lock. */
    @Test
    void oneSessionPerClientWaitsForALock() throws Exception {
        try (LockClient holder = open();
                LockClient a = open();
                LockClient b = open()) {
            Lease held = holder.acquire(request("crowd").lease(Duration.ofSeconds(30)));
            List<CompletableFuture<Throwable>> waiters = new ArrayList<>();
            List<Thread> threads = new CopyOnWriteArrayList<>();
            for (int i = 0; i < 16; i++) {
                LockClient client = i % 2 == 0 ? a : b;
                waiters.add(failureOf(() -> {
                    threads.add(Thread.currentThread());
                    client.acquire(request("crowd").waitUpTo(Duration.ofSeconds(20)))
                            .close();
                }));
            }
            Wait.until("both clients wait", () -> server.waiting() == 2);
            Wait.until(
                    "the other threads wait inside their clients",
                    () -> threads.stream()
                                    .filter(thread -> thread.getState() == Thread.State.TIMED_WAITING)
                                    .count()
                            == 14);
            assertThat(server.waiting()).isEqualTo(2);
            held.close();
            for (CompletableFuture<Throwable> waiter : waiters) {
                Wait.until("the waiter was granted the lock", waiter::isDone);
                assertThat(waiter.join()).hasMessage(Clients.SUCCEEDED);
            }
        }
    }

    @Test
    void interruptAndCloseEndTheWaitAtTheServer() throws Exception {
        try (LockClient holder = open()) {
            Lease held = holder.acquire(endless("ended"));
            LockClient a = open();
            CompletableFuture<Thread> thread = new CompletableFuture<>();
            CompletableFuture<Throwable> interrupted = failureOf(() -> {
                thread.complete(Thread.currentThread());
                a.acquire(endless("ended"));
            });
            Wait.until("the client waits at the server", () -> server.waiting() == 1);
            long from = Wait.TIME.nanoTime();
            thread.join().interrupt();
            Wait.until("the interrupt ends the call", interrupted::isDone);
            Wait.until("the server's wait is over", () -> server.waiting() == 0);
            assertThat(Wait.since(from)).isLessThan(Clients.limit(from, Duration.ofSeconds(1)));
            assertThat(interrupted.join()).isInstanceOf(InterruptedException.class);

            CompletableFuture<Throwable> closed = failureOf(() -> a.acquire(endless("ended")));
            Wait.until("the client waits at the server", () -> server.waiting() == 1);
            from = Wait.TIME.nanoTime();
            a.close();
            Wait.until("closing ends the call", closed::isDone);
            Wait.until("the server's wait is over", () -> server.waiting() == 0);
            assertThat(Wait.since(from)).isLessThan(Clients.limit(from, Duration.ofSeconds(1)));
            assertThat(closed.join()).isInstanceOf(IllegalStateException.class);
            assertThat(held.isHeld()).isTrue();
        }
    }

    /** The lock is granted and the waiter is interrupted again, while the first cancellation is under way. */
    @Test
    void secondInterruptDoesNotLeakAGrant() throws Exception {
        Link link = Link.to(server::address);
        LockBackend a =
                new MySqlLockProvider().open(TestServer.options(link.address()).build(), Wait.TIME);
        try (LockClient b = open()) {
            Lease held = b.acquire(request("twice"));
            AcquireResult.Place place = place(a, TestAttempt.of("twice"));
            CompletableFuture<Thread> waits = new CompletableFuture<>();
            CompletableFuture<Throwable> waiter = failureOf(() -> {
                waits.complete(Thread.currentThread());
                place.await(Wait.inMillis(30_000));
            });
            Thread thread = waits.join();
            Wait.until("the client waits at the server", () -> server.waiting() == 1);
            link.delayNextRequest();
            thread.interrupt();
            Wait.until("the cancellation is on its way", () -> link.delayedBytes() > 0);
            held.close();
            Wait.until("the waiter has consumed the interrupt", () -> !thread.isInterrupted());
            thread.interrupt();
            link.deliver();
            Wait.until("the call ends", waiter::isDone);
            assertThat(waiter.join()).isInstanceOf(InterruptedException.class);
            Wait.until("the lock is free", () -> server.isFree("twice"));
        } finally {
            a.close();
            link.close();
        }
    }

    /** If KILL QUERY cannot reach the server, the client closes the waiting session. */
    @Test
    void interruptEndsAWaitDuringAPartition() throws Exception {
        Link link = Link.to(server::address);
        try (LockClient holder = open();
                LockClient a = open(TestServer.options(link.address()).option("close-timeout", "100ms"))) {
            Lease held = holder.acquire(endless("silence"));
            CompletableFuture<Thread> thread = new CompletableFuture<>();
            CompletableFuture<Throwable> waiter = failureOf(() -> {
                thread.complete(Thread.currentThread());
                a.acquire(endless("silence"));
            });
            Wait.until("the client waits at the server", () -> server.waiting() == 1);
            link.hold();
            long from = Wait.TIME.nanoTime();
            thread.join().interrupt();
            Wait.until("the interrupt ends the call", waiter::isDone);
            assertThat(Wait.since(from)).isLessThan(Clients.limit(from, Duration.ofMillis(700)));
            assertThat(waiter.join()).isInstanceOf(InterruptedException.class);
            link.mend();
            Wait.until("the server's wait is over", () -> server.waiting() == 0);
            assertThat(held.release()).isEqualTo(ReleaseOutcome.RELEASED);
            Wait.until("the lock is free", () -> server.isFree("silence"));
        } finally {
            link.close();
        }
    }

    /** The server ignores a KILL QUERY that arrives before the statement. */
    @Test
    void interruptEndsAWaitThatItsCancellationOvertakes() throws Exception {
        Link link = Link.to(server::address);
        LockBackend a =
                new MySqlLockProvider().open(TestServer.options(link.address()).build(), Wait.TIME);
        try (LockClient b = open();
                Lease held = b.acquire(request("overtaken"))) {
            AcquireResult.Place place = place(a, TestAttempt.of(held.name(), Duration.ofMinutes(5)));
            link.delayNextRequest();
            CompletableFuture<Thread> thread = new CompletableFuture<>();
            CompletableFuture<Throwable> waiter = failureOf(() -> {
                thread.complete(Thread.currentThread());
                place.await(Wait.in(Duration.ofMinutes(5)));
            });
            Wait.until("the wait is on its way", () -> link.delayedBytes() > 0);
            thread.join().interrupt();
            assertThat(waiter.get(20, TimeUnit.SECONDS)).isInstanceOf(InterruptedException.class);
        } finally {
            a.close();
            link.close();
        }
    }

    /** */
    @Test
    void waitKilledByAnAdministratorIsAnError() throws Exception {
        try (LockClient holder = open();
                LockClient a = open()) {
            Lease held = holder.acquire(request("query"));
            CompletableFuture<Throwable> waiter =
                    failureOf(() -> a.acquire(request("query").waitUpTo(Duration.ofSeconds(20))));
            Wait.until("the client waits at the server", () -> server.waiting() == 1);
            server.run(
                    "KILL QUERY "
                            + server.queryOne(
                                    "SELECT PROCESSLIST_ID FROM performance_schema.threads JOIN performance_schema.metadata_locks"
                                            + " ON OWNER_THREAD_ID=THREAD_ID WHERE OBJECT_TYPE='USER LEVEL LOCK' AND LOCK_STATUS='PENDING'"));
            Wait.until("the call ends", waiter::isDone);
            assertThat(waiter.join()).isInstanceOf(LockRefusedException.class).hasMessageContaining("1317");
            assertThat(held.release()).isEqualTo(ReleaseOutcome.RELEASED);
            Wait.until("the lock is free", () -> server.isFree("query"));
        }
    }

    /** */
    @Test
    void waitsAreNotWholeSeconds() throws Exception {
        try (LockClient b = open();
                LockClient a = open()) {
            Lease held = b.acquire(request("fraction"));
            long from = Wait.TIME.nanoTime();
            assertThat(a.tryAcquire(request("fraction").waitUpTo(Duration.ofMillis(1400))))
                    .isEmpty();
            assertThat(Wait.since(from))
                    .isBetween(Duration.ofMillis(1400), Clients.limit(from, Duration.ofMillis(1650)));
            assertThat(held.isHeld()).isTrue();
        }
    }

    @Test
    @Tag("full")
    void waitOfLessThanASecondIsGranted() throws Exception {
        try (LockClient b = open();
                LockClient a = open()) {
            Lease held = b.acquire(request("fraction"));
            CompletableFuture<Throwable> waiter =
                    failureOf(() -> a.acquire(request("fraction").waitUpTo(Duration.ofMillis(900)))
                            .close());
            Wait.until("the client waits at the server", () -> server.waiting() == 1);
            held.close();
            Wait.until("the waiter was granted the lock", waiter::isDone);
            assertThat(waiter.join()).hasMessage(Clients.SUCCEEDED);
        }
    }

    /** On a slow network the last response of a wait arrives shortly after its deadline. */
    @Test
    @Tag("full")
    void timedOutWaitsDoNotLeakSessions() throws Exception {
        Link link = Link.to(server::address);
        try (LockClient holder = open();
                LockClient a = open(TestServer.options(link.address()))) {
            Lease held = holder.acquire(request("vain"));
            link.delay(Duration.ofMillis(30));
            for (int i = 0; i < 4; i++) {
                assertThat(a.tryAcquire(LockRequest.of("vain").waitUpTo(Duration.ofMillis(1200))))
                        .isEmpty();
            }
            assertThat(link.connections()).isLessThan(5);
            assertThat(held.isHeld()).isTrue();
        } finally {
            link.close();
        }
    }

    /** The session's idle timeout must be raised first, and that statement takes most of the wait. */
    @Test
    @Tag("full")
    void setupStatementCountsAgainstTheWait() throws Exception {
        Link link = Link.to(server::address);
        LockBackend a =
                new MySqlLockProvider().open(TestServer.options(link.address()).build(), Wait.TIME);
        try (LockClient b = open()) {
            Lease held = b.acquire(request("slow"));
            // Leaves a dedicated session whose idle timeout fits a short lease.
            place(a, TestAttempt.of("slow", LEASE)).leave(Wait.in(LEASE));
            AcquireResult.Place place = place(a, TestAttempt.of("slow", LEASE.multipliedBy(3)));
            link.delayNextRequest();
            CompletableFuture<AcquireResult> end = Background.start(() -> place.await(Wait.in(Duration.ofSeconds(1))));
            Wait.pass(Duration.ofMillis(900));
            link.deliver();
            Wait.pass(Duration.ofMillis(600));
            held.release();
            assertThat(end.get(5, TimeUnit.SECONDS)).isInstanceOf(AcquireResult.Queued.class);
        } finally {
            a.close();
            link.close();
        }
    }

    /** The lock becomes free late in the wait, but another transaction has locked the counter. */
    @Test
    @Tag("full")
    void gettingTheTokenCountsAgainstTheWait() throws Exception {
        Duration limit = Duration.ofSeconds(1);
        try (LockClient a = open();
                LockClient b = open();
                Connection other = server.admin();
                Statement statement = other.createStatement()) {
            Lease held = b.acquire(request("tokenless"));
            other.setAutoCommit(false);
            statement.execute("SELECT * FROM " + MySqlCounter.TABLE + " FOR UPDATE");
            Wait.TIME.schedule(() -> Wait.TIME.execute(held::close), Wait.in(limit.dividedBy(2)));
            long from = Wait.TIME.nanoTime();
            assertThat(a.tryAcquire(request("tokenless").waitUpTo(limit))).isEmpty();
            assertThat(Wait.since(from)).isBetween(limit, Clients.limit(from, limit.plusMillis(250)));
            other.rollback();
        }
    }

    /** A statement waits for one lease, so this request's wait ends within a test only if the client cancels it. */
    private static LockRequest endless(String name) {
        return LockRequest.of(name).lease(Duration.ofMinutes(5)).waitForever();
    }

    private static AcquireResult.Place place(LockBackend backend, TestAttempt attempt) throws Exception {
        return ((AcquireResult.Queued) backend.acquire(attempt, Wait.in(LEASE))).place();
    }
}
