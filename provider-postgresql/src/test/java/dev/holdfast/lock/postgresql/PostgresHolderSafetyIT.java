package dev.holdfast.lock.postgresql;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.ReleaseSignals;
import dev.holdfast.lock.spi.RenewTogether;
import dev.holdfast.lock.tck.nodes.Link;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.FaultyTime;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import javax.sql.DataSource;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.jdbc.datasource.DelegatingDataSource;

/** Tests that suspended callers and errors in the client's process do not cost a holder its lock. */
class PostgresHolderSafetyIT extends SchemaPerTest {
    private static final Duration LEASE = Duration.ofMinutes(2);

    private final FaultyTime time = new FaultyTime();
    private final Link link = closeLater(Link.to(server.node()::address));

    /** Opens a backend with one connection for requests. */
    private LockBackend open(String operationTimeout) throws BackendException {
        LockOptions.Builder options = TestServer.options(link.address()).option("connections", "1");
        return track(new PostgresLockProvider()
                .open(options.option("operation-timeout", operationTimeout).build(), time));
    }

    private LockBackend track(LockBackend backend) {
        closeLater(backend::close);
        closeLater(time::recover);
        return backend;
    }

    private static Hold grant(LockBackend backend, String name) throws Exception {
        return ((AcquireResult.Granted) backend.acquire(TestAttempt.of(name, LEASE), soon())).hold();
    }

    /** Keeps the only connection busy until {@code link.deliver()}. */
    private void blockConnection(Hold hold) throws Exception {
        link.delayNextRequest();
        var unused = Background.start(() -> hold.check(Wait.in(LEASE)));
        Wait.until("the connection is busy", () -> link.delayedBytes() > 0 && time.waitingThreads() == 1);
    }

    /** A batch runs in the order of its names, so the renewal would come last in a common batch too. */
    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void renewalOvertakesTheAcquireOfASuspendedCaller(boolean together) throws Exception {
        time.dropTimers();
        LockBackend backend = open("60s");
        Hold kept = grant(backend, "z");
        blockConnection(kept);
        var acquire = Background.start(() -> {
            time.suspendInNextWait();
            return backend.acquire(TestAttempt.of("a", LEASE), Wait.in(LEASE));
        });
        Wait.until("the acquire is queued", () -> time.waitingThreads() == 2);
        var renewal = Background.start(() -> together
                ? ((RenewTogether) backend)
                        .renew(List.of(new RenewTogether.Renewal(kept, LEASE)), Wait.in(LEASE))
                        .get(0)
                : kept.renew(LEASE, Wait.in(LEASE)));
        Wait.until("the renewal is queued", () -> time.waitingThreads() == 3);
        link.deliver();

        assertThat(renewal.get(20, TimeUnit.SECONDS)).isInstanceOf(HoldState.Held.class);
        Wait.until("the acquire has run", () -> server.number("SELECT count(*) FROM holdfast_locks") == 2);
        assertThat(server.query("SELECT encode(name, 'escape') FROM holdfast_locks ORDER BY expires_at"))
                .containsExactly("z", "a");
        assertThat(kept.renew(LEASE, soon())).isInstanceOf(HoldState.Held.class);
        time.recover();
        assertThat(acquire.get(20, TimeUnit.SECONDS)).isInstanceOf(AcquireResult.Granted.class);
    }

    /** A request needs a worker and a timer, and a busy lock then starts the listener. */
    @ParameterizedTest
    @ValueSource(ints = {0, 1, 2, 3})
    void clientRecoversWhereverTasksAreRefused(int accepted) throws Exception {
        LockBackend backend = open("60s");
        Hold kept = grant(backend, "x");
        closeLater(((ReleaseSignals) backend).subscribe("x", () -> {}, soon())::close);
        time.refuseAfter(accepted);
        Wait.until("a task is refused", () -> {
            var unused = catchThrowable(() -> backend.acquire(TestAttempt.of("x"), soon()));
            return time.hasRefused();
        });
        time.recover();

        assertThat(kept.renew(LEASE, soon())).isInstanceOf(HoldState.Held.class);
        // Waiters poll less often while their client listens.
        Wait.until(
                "the client listens",
                () -> ((AcquireResult.Busy) backend.acquire(TestAttempt.of("x"), soon()))
                                .retryAfter()
                                .toMillis()
                        > 100);
    }

    @Test
    void workerThatDiesOfAnErrorIsReplaced() throws Exception {
        AtomicBoolean failNextClose = new AtomicBoolean();
        DataSource source = new DelegatingDataSource(server.dataSource()) {
            @Override
            public Connection getConnection() throws SQLException {
                Connection real = super.getConnection();
                Class<?>[] type = {Connection.class};
                return (Connection) Proxy.newProxyInstance(getClass().getClassLoader(), type, (p, method, args) -> {
                    Object result = method.invoke(real, args);
                    if (method.getName().equals("close") && failNextClose.getAndSet(false)) {
                        throw new InternalError("an error inside the pool");
                    }
                    return result;
                });
            }
        };
        LockOptions options =
                LockOptions.builder("postgresql").option("connections", "1").build();
        Hold kept = grant(track(PostgresLockProvider.on(source).open(options, time)), "x");
        failNextClose.set(true);
        Wait.until("the worker has died", () -> !renews(kept) && !failNextClose.get());
        Wait.until("a renewal succeeds", () -> renews(kept));
    }

    @Test
    void silentConnectionIsAbortedAlthoughItsTimerHasFailed() throws Exception {
        Hold kept = grant(open("1s"), "x");
        time.dropTimers();
        link.delayNextRequest();
        Wait.until("a request hangs", () -> !renews(kept) && link.delayedBytes() > 0);
        Wait.until("a renewal succeeds", () -> renews(kept));
    }

    private static boolean renews(Hold hold) throws InterruptedException {
        try {
            return hold.renew(LEASE, Wait.inMillis(300)) instanceof HoldState.Held;
        } catch (BackendException e) {
            return false;
        }
    }

    /** The engine leaves the lock of a running body to expire. */
    @Test
    void closingTheBackendFreesNoLock() throws Exception {
        LockBackend backend = open("60s");
        grant(backend, "x");
        backend.close();
        Wait.until(
                "the connections are closed",
                () -> server.number("SELECT count(*) FROM pg_stat_activity WHERE application_name = 'holdfast'") == 0);
        assertThat(backend().acquire(TestAttempt.of("x"), soon())).isInstanceOf(AcquireResult.Busy.class);
    }
}
