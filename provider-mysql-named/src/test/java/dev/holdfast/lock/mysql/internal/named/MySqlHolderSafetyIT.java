package dev.holdfast.lock.mysql.internal.named;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.mysql.Clients;
import dev.holdfast.lock.mysql.MySqlLockProvider;
import dev.holdfast.lock.mysql.TestServer;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.Inspection;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.tck.nodes.Link;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.FaultyTime;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import javax.sql.DataSource;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests that suspended callers and errors in the client's process do not cost a holder its lock unnoticed. */
class MySqlHolderSafetyIT {
    private static final Duration LEASE = Duration.ofMinutes(2);

    /** An attempt that runs an action when its lock is lost. */
    private record Watched(String name, Callable<?> onLost) implements AcquireAttempt {
        @Override
        public String id() {
            return name;
        }

        @Override
        public Duration lease() {
            return LEASE;
        }

        @Override
        public boolean mayQueue() {
            return true;
        }

        @Override
        public void onCancel(Runnable action) {}

        @Override
        public void lost(LeaseLoss.Cause cause, String detail) {
            try {
                onLost.call();
            } catch (Exception e) {
                throw new AssertionError(e);
            }
        }
    }

    private final TestServer server = TestServer.shared();
    private final Link link = Link.to(server::address);
    private final FaultyTime time = new FaultyTime();
    private final AtomicBoolean failNextQuery = new AtomicBoolean();
    private final List<LockBackend> backends = new ArrayList<>();

    @AfterEach
    void close() throws Exception {
        time.recover();
        backends.forEach(LockBackend::close);
        link.close();
        Wait.until("no lock is left", () -> server.locks() == 0);
    }

    private LockBackend open() throws BackendException {
        LockOptions options = Clients.namedLocks()
                .option("sessions", "1")
                .option("waiting-sessions", "1")
                .option("operation-timeout", "60s")
                .build();
        DataSource source = failing(DataSource.class, TestServer.dataSource(link.address(), ""));
        LockBackend backend = MySqlLockProvider.on(source).open(options, time);
        backends.add(backend);
        return backend;
    }

    /** Wraps a JDBC object, so that its statements obey {@code failNextQuery}. */
    private <T> T failing(Class<T> type, Object target) {
        return type.cast(Proxy.newProxyInstance(
                getClass().getClassLoader(), new Class<?>[] {type}, (p, method, args) -> {
                    if (method.getName().equals("executeQuery") && failNextQuery.getAndSet(false)) {
                        throw new InternalError("an error inside the driver");
                    }
                    if (method.getName().equals("unwrap")) {
                        return p;
                    }
                    try {
                        Object result = method.invoke(target, args);
                        Class<?> returned = method.getReturnType();
                        return returned == Connection.class || returned == Statement.class
                                ? failing(returned, result)
                                : result;
                    } catch (InvocationTargetException e) {
                        throw e.getCause();
                    }
                }));
    }

    private static long soon() {
        return Wait.in(Duration.ofSeconds(10));
    }

    private static Hold grant(LockBackend backend, AcquireAttempt attempt) throws Exception {
        return ((AcquireResult.Granted) backend.acquire(attempt, soon())).hold();
    }

    private static Hold grant(LockBackend backend, String name) throws Exception {
        return grant(backend, TestAttempt.of(name, LEASE));
    }

    /** Keeps the hold's session busy until {@code link.deliver()}. */
    private CompletableFuture<HoldState> blockSession(Hold hold) throws Exception {
        link.delayNextRequest();
        CompletableFuture<HoldState> check = Background.start(() -> hold.check(Wait.in(LEASE)));
        Wait.until("the session is busy", () -> link.delayedBytes() > 0);
        return check;
    }

    @ParameterizedTest
    @CsvSource({
        "acquire, true", "release, true", "check, true", "inspect, true",
        "acquire, false", "release, false", "check, false", "inspect, false"
    })
    void renewalDoesNotWaitForASuspendedCaller(String call, boolean sessionIsBusy) throws Exception {
        time.dropTimers();
        LockBackend backend = open();
        Hold kept = grant(backend, "kept");
        Hold other = grant(backend, "other");
        if (sessionIsBusy) {
            var unused = blockSession(kept);
        } else {
            link.delayNextRequest();
        }
        CompletableFuture<Object> caller = Background.start(() -> {
            time.suspendInNextWait();
            return switch (call) {
                case "acquire" -> backend.acquire(TestAttempt.of("new", LEASE), Wait.in(LEASE));
                case "release" -> other.release(Wait.in(LEASE));
                case "check" -> other.check(Wait.in(LEASE));
                default -> ((Inspection) backend).inspect("other", Wait.in(LEASE));
            };
        });
        // A caller that read from the socket itself would never get here.
        Wait.until("the caller is suspended", () -> time.suspendedThreads() == 1);
        Wait.until("a request is in flight", () -> link.delayedBytes() > 0);
        link.deliver();

        // The first renewal may overtake the caller.
        assertThat(kept.renew(LEASE, soon())).isInstanceOf(HoldState.Held.class);
        assertThat(kept.renew(LEASE, soon())).isInstanceOf(HoldState.Held.class);
        time.recover();
        assertThat(caller).succeedsWithin(20, TimeUnit.SECONDS);
    }

    /** The acquire comes first, and would keep the session while it waits for its counter. */
    @Test
    void renewalOvertakesAnAcquire() throws Exception {
        time.dropTimers();
        LockBackend backend = open();
        Hold kept = grant(backend, "kept");
        try (Connection admin = server.admin();
                Statement statement = admin.createStatement()) {
            admin.setAutoCommit(false);
            statement.execute("SELECT * FROM " + MySqlCounter.TABLE + " FOR UPDATE");
            var unused = blockSession(kept);
            // Each call waits for its response, and its background thread waits for the session.
            var acquire = Background.start(() -> backend.acquire(TestAttempt.of("new", LEASE), Wait.in(LEASE)));
            Wait.until("the acquire is queued", () -> time.waitingThreads() == 3);
            var renewal = Background.start(() -> kept.renew(LEASE, Wait.in(LEASE)));
            Wait.until("the renewal is queued", () -> time.waitingThreads() == 5);
            link.deliver();

            assertThat(renewal.get(20, TimeUnit.SECONDS)).isInstanceOf(HoldState.Held.class);
            admin.rollback();
            assertThat(acquire.get(20, TimeUnit.SECONDS)).isInstanceOf(AcquireResult.Granted.class);
        }
    }

    @Test
    void sessionIsClosedAfterAnErrorButOnlyOnceItsHolderIsTold() throws Exception {
        time.dropTimers();
        LockBackend backend = open();
        AtomicBoolean heapIsFull = new AtomicBoolean(true);
        List<Boolean> freeWhenTold = new CopyOnWriteArrayList<>();
        Hold kept = grant(backend, new Watched("kept", () -> {
            if (heapIsFull.get()) {
                throw new InternalError("no memory to report the loss");
            }
            return freeWhenTold.add(server.isFree("kept"));
        }));
        failNextQuery.set(true);
        assertThat(catchThrowable(() -> grant(backend, "other"))).isNotNull();
        assertThat(server.isFree("kept")).isFalse();

        heapIsFull.set(false);
        assertThat(kept.renew(LEASE, soon())).isInstanceOf(HoldState.Lost.class);
        assertThat(freeWhenTold).containsOnly(false);
        Wait.until("the session has ended", () -> server.isFree("kept"));
        assertThat(grant(backend, "kept").release(soon())).isEqualTo(ReleaseOutcome.RELEASED);
    }

    @Test
    void holderIsToldBeforeItsOwnClientRevokesItsLock() throws Exception {
        LockBackend backend = open();
        List<Boolean> freeWhenTold = new CopyOnWriteArrayList<>();
        grant(backend, new Watched("own", () -> freeWhenTold.add(server.isFree("own"))));
        assertThat(((Inspection) backend).revoke("own", "connection " + server.holder("own"), soon()))
                .isTrue();
        assertThat(freeWhenTold).containsExactly(false);
    }

    @Test
    void abandonReleasesAGrantThatNeverReachedTheEngine() throws Exception {
        LockBackend backend = open();
        TestAttempt attempt = TestAttempt.of("dropped", LEASE);
        grant(backend, attempt);
        backend.abandon(TestAttempt.of("dropped", LEASE), soon());
        assertThat(server.isFree("dropped")).isFalse();
        backend.abandon(attempt, soon());
        assertThat(server.isFree("dropped")).isTrue();
    }

    /** Each round refuses all tasks and timers from a later one on, until a round gets through without a refusal. */
    @Test
    void clientRecoversWhereverTasksAreRefused() throws Exception {
        try (Connection rival = server.admin();
                Statement statement = rival.createStatement()) {
            statement.execute("DO GET_LOCK('" + TestServer.lock("taken") + "',0)");
            boolean refused = true;
            for (int accepted = 0; refused; accepted++) {
                LockBackend backend = open();
                // The first acquire must replace a broken session.
                link.cut();
                link.mend();
                time.refuseAfter(accepted);
                var unused = catchThrowable(() -> useBothKindsOfSession(backend, "before"));
                refused = time.recover() > 0;

                for (String name : List.of("before-1", "before-2", "taken")) {
                    backend.abandon(new Watched(name, () -> true), soon());
                }
                useBothKindsOfSession(backend, "after");
                backends.remove(backend);
                backend.close();
                Wait.until("only the rival's lock is left", () -> server.locks() == 1);
            }
        }
    }

    private static void useBothKindsOfSession(LockBackend backend, String prefix) throws Exception {
        Hold first = grant(backend, new Watched(prefix + "-1", () -> true));
        Hold second = grant(backend, new Watched(prefix + "-2", () -> true));
        assertThat(first.renew(LEASE, soon())).isInstanceOf(HoldState.Held.class);
        List<AcquireResult.Place> places = new ArrayList<>();
        // The permit of a session that has just failed returns in the background.
        Wait.until(
                "a dedicated session is available",
                () -> backend.acquire(new Watched("taken", () -> true), soon()) instanceof AcquireResult.Queued queued
                        && places.add(queued.place()));
        places.get(0).leave(soon());
        assertThat(first.release(soon())).isEqualTo(ReleaseOutcome.RELEASED);
        assertThat(second.release(soon())).isEqualTo(ReleaseOutcome.RELEASED);
    }

    @Test
    void interruptEndsAWaitAfterItsCancellationWasRefused() throws Exception {
        LockBackend holder = open();
        grant(holder, "taken");
        AcquireResult.Place place =
                ((AcquireResult.Queued) open().acquire(TestAttempt.of("taken", LEASE), soon())).place();
        CompletableFuture<Thread> thread = new CompletableFuture<>();
        CompletableFuture<Throwable> waiter = Clients.failureOf(() -> {
            thread.complete(Thread.currentThread());
            place.await(Wait.in(LEASE));
        });
        Wait.until("the client waits at the server", () -> server.waiting() == 1);
        time.refuseTasks();
        thread.join().interrupt();
        time.recoverAfterARefusal();
        assertThat(waiter.get(20, TimeUnit.SECONDS)).isInstanceOf(InterruptedException.class);
    }
}
