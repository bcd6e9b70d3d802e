package dev.holdfast.lock.testing.redis;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.ReleaseSignals;
import dev.holdfast.lock.spi.RenewTogether;
import dev.holdfast.lock.tck.nodes.Link;
import dev.holdfast.lock.testing.FaultyTime;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicInteger;

/** One run of a {@link TransportScenario}, with a backend that holds a lock and connects through proxies. */
final class TransportRun implements AutoCloseable {
    private static final Duration LEASE = Duration.ofSeconds(90);
    private static final Duration POLL_INTERVAL = Duration.ofMillis(100);
    private static final int QUEUED = 600;

    private final List<InetSocketAddress> servers;
    private final List<Link> links;
    private final FaultyTime time = new FaultyTime();
    private final LockBackend backend;
    private final Hold held;
    private final AtomicInteger names = new AtomicInteger();
    private volatile boolean ended;

    TransportRun(List<InetSocketAddress> servers, TransportScenario.Opener opener, Duration timeout) throws Exception {
        this.servers = servers;
        links = servers.stream().map(server -> Link.to(() -> server)).toList();
        backend = opener.open(links.stream().map(Link::address).toList(), timeout, time);
        held = acquire("held", 20_000);
    }

    void failingTasks() throws Exception {
        AtomicInteger signals = new AtomicInteger();
        // The first connection of a process loads the library's classes, which may outlast the timeout.
        Wait.until(
                "the waiter has subscribed",
                () -> succeeds(() -> {
                    ((ReleaseSignals) backend).subscribe("held", signals::incrementAndGet, Wait.inMillis(20_000));
                    return true;
                }));
        for (int interval : List.of(0, 1, 3, 7, 19)) {
            if (interval == 0) {
                time.refuseAfter(0);
            } else {
                time.failEveryClockRead(interval);
            }
            // More rounds than an application's pool has connections.
            for (int round = 0; round < 10; round++) {
                succeeds(() -> lockAndRelease(20));
                succeeds(() -> isRenewed(20));
                succeeds(() -> subscribeAndClose(20));
                resetConnections();
            }
            assertThat(time.recover()).as("injected errors").isPositive();
            awaitRenewal();
            Wait.until("a lock is granted", () -> succeeds(() -> lockAndRelease(2000)));
            Wait.until("the waiter has stopped polling", () -> succeeds(this::isNotified));
        }

        Wait.until("the waiter is queued", () -> succeeds(this::isNotified));
        int before = signals.get();
        assertThat(held.release(Wait.inMillis(20_000))).isEqualTo(ReleaseOutcome.RELEASED);
        Wait.until("the waiter is notified", () -> signals.get() > before);
        links.forEach(Link::dropConnections);
        Wait.until("the silent connections are replaced", () -> succeeds(() -> lockAndRelease(1000)));
    }

    void suspendedCallers() throws Exception {
        for (int caller = 0; caller < 20; caller++) {
            int call = 1 + caller % 5;
            int expected = caller + 1;
            if (caller < 10) {
                // This caller is the one that opens a connection.
                resetConnections();
            }
            startCaller(caller % 2 == 1, () -> {
                time.suspendAtCall(call);
                while (!ended) {
                    succeeds(() -> lockAndRelease(2000));
                    succeeds(() -> subscribeAndClose(2000));
                }
            });
            Wait.until("the caller is suspended", () -> time.suspendedThreads() == expected);
            awaitRenewal();
        }
    }

    /** Starts a virtual thread if one is preferred and the JDK has them, and otherwise a platform thread. */
    private static void startCaller(boolean preferVirtual, Runnable task) throws ReflectiveOperationException {
        if (preferVirtual && Runtime.version().feature() >= 21) {
            Thread.class.getMethod("startVirtualThread", Runnable.class).invoke(null, task);
        } else {
            start(task);
        }
    }

    private static Thread start(Runnable task) {
        Thread thread = new Thread(task);
        thread.setDaemon(true);
        thread.start();
        return thread;
    }

    void queuedAcquires() throws Exception {
        awaitRenewal();
        try (Socket monitor =
                new Socket(servers.get(0).getHostString(), servers.get(0).getPort())) {
            monitor.setSoTimeout(20_000);
            monitor.getOutputStream().write("MONITOR\r\n".getBytes(StandardCharsets.US_ASCII));
            BufferedReader commands =
                    new BufferedReader(new InputStreamReader(monitor.getInputStream(), StandardCharsets.UTF_8));
            assertThat(commands.readLine()).isEqualTo("+OK");
            // Gives a pool the connection that the requests will share.
            lockAndRelease(20_000);
            links.forEach(Link::hold);
            List<Thread> callers = new ArrayList<>();
            for (int i = 0; i < QUEUED; i++) {
                String name = "queued-" + i + "-".repeat(180);
                callers.add(
                        start(() -> succeeds(() -> acquire(name, 60_000).token().isPresent())));
            }
            // A shared Jedis client gives one caller a connection of its own, on which it blocks without the clock.
            Wait.until(
                    "the acquires wait",
                    () -> callers.stream().filter(time::isWaiting).count() >= QUEUED - 1);
            Thread renewer = start(() -> succeeds(() -> isRenewed(60_000)));
            Wait.until("the renewal waits", () -> time.isWaiting(renewer));
            links.forEach(Link::mend);

            int ahead = 0;
            for (String line = ""; !line.contains("\"holdfast:lock:held\""); line = commands.readLine()) {
                ahead += line.contains("\"EVAL") && line.contains(":lock:queued-") ? 1 : 0;
            }
            assertThat(ahead).as("acquires that ran before the renewal").isLessThan(QUEUED / 2);
        }
    }

    private void resetConnections() {
        links.forEach(Link::cut);
        links.forEach(Link::mend);
    }

    private void awaitRenewal() throws Exception {
        Wait.until("the lock is renewed", () -> isRenewed(1000));
    }

    private boolean isRenewed(long timeoutMillis) throws Exception {
        List<RenewTogether.Renewal> renewal = List.of(new RenewTogether.Renewal(held, LEASE));
        return ((RenewTogether) backend)
                        .renew(renewal, Wait.inMillis(timeoutMillis))
                        .get(0)
                instanceof HoldState.Held;
    }

    private Hold acquire(String name, long timeoutMillis) throws Exception {
        return ((AcquireResult.Granted) backend.acquire(TestAttempt.of(name, LEASE), Wait.inMillis(timeoutMillis)))
                .hold();
    }

    private boolean lockAndRelease(long timeoutMillis) throws Exception {
        Hold hold = acquire("lock-" + names.incrementAndGet(), timeoutMillis);
        return hold.release(Wait.inMillis(timeoutMillis)) == ReleaseOutcome.RELEASED;
    }

    private boolean subscribeAndClose(long timeoutMillis) throws Exception {
        ((ReleaseSignals) backend)
                .subscribe("lock-" + names.incrementAndGet(), () -> {}, Wait.inMillis(timeoutMillis))
                .close();
        return true;
    }

    /** Queues for the held lock, and returns whether the backend relies on a notification. */
    private boolean isNotified() throws Exception {
        return backend.acquire(TestAttempt.of("held"), Wait.inMillis(2000)) instanceof AcquireResult.Busy busy
                && busy.retryAfter().compareTo(POLL_INTERVAL) > 0;
    }

    private static boolean succeeds(Callable<Boolean> operation) {
        try {
            return operation.call();
        } catch (Exception | InternalError e) {
            return false;
        }
    }

    @Override
    public void close() {
        ended = true;
        time.recover();
        backend.close();
        links.forEach(Link::close);
    }
}
