package dev.holdfast.lock.zookeeper;

import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import dev.holdfast.lock.spi.support.Mutex;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.ZooKeeper;
import org.jspecify.annotations.Nullable;

/**
 * Sends a sync request whenever the client has been idle for an eighth of the session timeout. ZooKeeper's own pings
 * keep the session alive, but they are invisible to {@link LeaderContact}, which needs a recent request to allow a
 * lease its full validity, and to the {@link ConnectionWatchdog}.
 *
 * <p>The heartbeat also detects that an error has ended one of the two threads of ZooKeeper's client, which nothing
 * restarts. A working client completes every request within the session timeout, if only with a connection loss. This
 * class is thread-safe.
 */
final class SessionHeartbeat {
    /** An eighth, plus the quarter that followers have to report it, is less than the 5/12 that leases leave unused. */
    private static final int BEATS_PER_TIMEOUT = 8;

    /** Counts heartbeats instead of time, so that a pause of the process is not mistaken for a dead client. */
    private static final int MAX_UNANSWERED = BEATS_PER_TIMEOUT * 3 / 2;

    private final SessionManager sessions;
    private final ConnectionWatchdog watchdog;
    private final LeaderContact contact;
    private final TimeSource time;
    private final Supplier<Duration> sessionTimeout;
    private final Mutex lock = new Mutex();
    private TimeSource.@Nullable Timer timer;
    private boolean closed;
    private final AtomicInteger unanswered = new AtomicInteger();
    /** The instant after which the timer counts as lost. */
    private volatile long overdueAt;

    SessionHeartbeat(
            SessionManager sessions,
            ConnectionWatchdog watchdog,
            LeaderContact contact,
            TimeSource time,
            Supplier<Duration> sessionTimeout) {
        this.sessions = sessions;
        this.watchdog = watchdog;
        this.contact = contact;
        this.time = time;
        this.sessionTimeout = sessionTimeout;
        this.overdueAt = time.nanoTime();
    }

    /** Starts the heartbeats, or restarts them if an error has kept their timer from being set. */
    void ensureRunning() {
        if (Deadlines.hasPassed(time, overdueAt)) {
            lock.run(() -> {
                if (Deadlines.hasPassed(time, overdueAt)) {
                    run();
                }
            });
        }
    }

    private void run() {
        lock.lock();
        try {
            if (closed) {
                return;
            }
            long period = sessionTimeout.get().toNanos() / BEATS_PER_TIMEOUT;
            long dueAt = contact.lastSampleSentAt() + period;
            boolean due = Deadlines.hasPassed(time, dueAt);
            long nextAt = due ? time.nanoTime() + period : dueAt;
            if (timer != null) {
                timer.cancel();
            }
            timer = time.schedule(this::run, nextAt);
            overdueAt = nextAt + period / 4;
            if (due) {
                // Curator may block while it replaces a session, and timer tasks must not.
                time.execute(this::beat);
            } else {
                unanswered.set(0);
            }
        } finally {
            lock.unlock();
        }
    }

    private void beat() {
        if (unanswered.incrementAndGet() > MAX_UNANSWERED) {
            unanswered.set(0);
            sessions.replaceDeadSession();
        }
        long sentAt = time.nanoTime();
        ZooKeeper handle = sessions.liveHandle();
        if (handle != null) {
            CompletableFuture<Code> response = new CompletableFuture<>();
            handle.sync("/", (rc, path, context) -> response.complete(Code.get(rc)), null);
            watchdog.watch(response.thenAccept(code -> completed(sentAt, code)), sentAt);
        }
    }

    private void completed(long sentAt, Code code) {
        unanswered.set(0);
        if (code == Code.OK) {
            contact.requestCompleted(sentAt, time.nanoTime(), sessionTimeout.get());
        } else if (code == Code.CONNECTIONLOSS || code == Code.SESSIONEXPIRED) {
            // The handle was alive at sentAt and has no connection now, so the next connection starts later.
            contact.connectsAfter(sentAt);
        }
    }

    void close() {
        lock.run(() -> {
            closed = true;
            if (timer != null) {
                timer.cancel();
            }
        });
    }
}
