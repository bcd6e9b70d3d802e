package dev.holdfast.lock.internal.engine;

import dev.holdfast.lock.internal.BoundedExecutor;
import dev.holdfast.lock.internal.Log;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Mutex;
import java.lang.System.Logger.Level;
import java.time.Duration;

/**
 * Logs on a thread of its own, so that a blocked log handler delays no renewal. When many locks end at once, it logs
 * the first records of each second and counts the rest. This class is thread-safe.
 */
final class BackgroundLog implements MaintenanceLoop.Job {
    private static final int MAX_PER_INTERVAL = 20;
    private static final long INTERVAL = Duration.ofSeconds(1).toNanos();

    private final TimeSource time;
    private final MaintenanceLoop loop;
    private final BoundedExecutor writer;
    private final Mutex mutex = new Mutex();
    private long intervalEnd;
    private int logged;
    private int omitted;
    private String lastOmitted = "";

    BackgroundLog(TimeSource time, MaintenanceLoop loop) {
        this.time = time;
        this.loop = loop;
        this.writer = new BoundedExecutor(time, 1);
        this.intervalEnd = time.nanoTime();
    }

    void log(Level level, String message) {
        mutex.run(() -> {
            long now = time.nanoTime();
            if (now - intervalEnd >= 0) {
                flush();
                intervalEnd = now + INTERVAL;
                logged = 0;
            }
            if (logged < MAX_PER_INTERVAL) {
                logged++;
                writer.execute(() -> Log.LOGGER.log(level, message));
            } else {
                omitted++;
                lastOmitted = message;
                loop.runBy(intervalEnd);
            }
        });
    }

    @Override
    public long run(long now) {
        return mutex.get(() -> {
            if (now - intervalEnd >= 0) {
                flush();
            }
            return omitted == 0 ? MaintenanceLoop.NEVER : intervalEnd - now;
        });
    }

    /** Logs the number of records that were omitted so far. */
    void flush() {
        mutex.run(() -> {
            if (omitted > 0) {
                String summary = omitted + " more messages about locks were omitted. The last one: " + lastOmitted;
                writer.execute(() -> Log.LOGGER.log(Level.WARNING, summary));
                omitted = 0;
            }
        });
    }
}
