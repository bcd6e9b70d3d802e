package dev.holdfast.lock.mysql.internal.named;

import dev.holdfast.lock.spi.TimeSource;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** Detects interrupts of threads that are blocked in {@code GET_LOCK}. Polls only while such threads exist. */
final class InterruptPoller {
    private static final long INTERVAL = Duration.ofMillis(40).toNanos();

    private final Set<MySqlQueueEntry> entries = ConcurrentHashMap.newKeySet();
    private final SingleTimer timer;

    InterruptPoller(TimeSource time) {
        this.timer = new SingleTimer(time, this::poll);
    }

    void add(MySqlQueueEntry entry) {
        entries.add(entry);
        timer.scheduleIn(INTERVAL);
    }

    void remove(MySqlQueueEntry entry) {
        entries.remove(entry);
    }

    private void poll() {
        if (!entries.isEmpty()) {
            timer.scheduleIn(INTERVAL);
            entries.forEach(MySqlQueueEntry::cancelIfInterrupted);
        }
    }
}
