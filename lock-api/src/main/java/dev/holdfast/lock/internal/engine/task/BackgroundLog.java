package dev.holdfast.lock.internal.engine.task;

import dev.holdfast.lock.internal.BoundedExecutor;
import dev.holdfast.lock.internal.Log;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Mutex;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Logs on a thread of its own, so that a blocked log handler delays no renewal. When many locks end at once, it logs
 * the first records of each second and counts the rest. This class is thread-safe.
 */
public final class BackgroundLog implements MaintenanceLoop.Job {
    private static final int MAX_PER_INTERVAL = 20;
    private static final long INTERVAL = Duration.ofSeconds(1).toNanos();

    private final TimeSource time;
    private final MaintenanceLoop loop;
    private final BoundedExecutor writer;
    private final Mutex mutex = new Mutex();
    private volatile long intervalEnd;
    private int logged;
    private final AtomicInteger omitted = new AtomicInteger();
    private String lastOmitted = "";

    public BackgroundLog(TimeSource time, MaintenanceLoop loop) {
        this.time = time;
        this.loop = loop;
        this.writer = new BoundedExecutor(time, 1);
        this.intervalEnd = time.nanoTime();
    }

    public void log(Level level, String message) {
        long now = time.nanoTime();
        boolean omit = mutex.get(() -> {
            if (now - intervalEnd >= 0 && omitted.get() == 0) {
                intervalEnd = now + INTERVAL;
                logged = 0;
            }
            if (logged < MAX_PER_INTERVAL) {
                logged++;
                return false;
            }
            omitted.incrementAndGet();
            lastOmitted = message;
            return true;
        });
        if (omit) {
            loop.runBy(intervalEnd);
        } else {
            writer.execute(() -> Log.LOGGER.log(level, message));
        }
    }

    @Override
    public long run(long now) {
        if (now - intervalEnd >= 0) {
            logOmitted();
        }
        return omitted.get() == 0 ? MaintenanceLoop.NEVER : intervalEnd - now;
    }

    private void logOmitted() {
        if (omitted.get() == 0) {
            return;
        }
        String summary = mutex.get(() -> {
            String text = omitted.get() + " more messages about locks were omitted. The last one: " + lastOmitted;
            omitted.set(0);
            return text;
        });
        writer.execute(() -> Log.LOGGER.log(Level.WARNING, summary));
    }

    /** Returns a future that completes when all records so far have been written or summarized. */
    public CompletableFuture<Void> flush() {
        CompletableFuture<Void> written = new CompletableFuture<>();
        if (mutex.get(() -> logged == 0)) {
            written.complete(null);
        } else {
            logOmitted();
            writer.execute(() -> written.complete(null));
        }
        return written;
    }
}
