package dev.holdfast.shedlock;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockException;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.Property;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * Limits how long the start of one task is retried during an outage, and keeps the delayed instances from repeating the
 * task. The limit follows {@code lockAtMostFor}, which is the only duration that every task has.
 */
final class StartRetries {
    private static final Duration LONGEST = Duration.ofSeconds(15);
    private static final Duration LONGEST_NORMAL_START = Duration.ofSeconds(1);
    /** Covers another instance's request that times out after the default 2 s, and the pause before its retry. */
    private static final Duration LONGEST_HOLD = Duration.ofSeconds(3);

    private static final long PAUSE_NANOS = Duration.ofMillis(200).toNanos();

    /**
     * The backends that store locks on disk. Their effective guarantees can omit a restart although it loses at most
     * the latest commits, as on Galera, or before a lazy client has connected.
     */
    private static final Set<String> ON_DISK = Set.of("mysql", "postgresql", "mongodb", "etcd", "zookeeper");

    /** The prefix of the Redis provider's observation that only I/O threads keep the server from being durable. */
    private static final String SYNCED_REDIS = "the AOF is synced";

    /** A request that changes nothing. */
    interface Query {
        boolean send() throws InterruptedException;
    }

    private final LockClient client;
    private final long startedAt = System.nanoTime();
    /** Zero if the backend gets no retries. */
    private final Duration limit;

    StartRetries(LockClient client, Duration lockAtMostFor) {
        this.client = client;
        // After a restart that erases the locks, a retry could repeat a task that has just run.
        boolean onDisk = ON_DISK.contains(client.scheme())
                || client.observations().stream().anyMatch(text -> text.startsWith(SYNCED_REDIS));
        LockGuarantees guarantees = onDisk ? client.declared() : client.guarantees();
        this.limit = guarantees.survives(Property.EXCLUSION, Fault.SERVER_RESTART)
                ? Collections.min(List.of(lockAtMostFor.dividedBy(2), LONGEST))
                : Duration.ZERO;
    }

    Duration remaining() {
        return Duration.ofNanos(Math.max(0, limit.minus(elapsed()).toNanos()));
    }

    /**
     * Marks a delayed start on the server, and returns whether another instance has just done so. An outage delays all
     * instances, and they reach the server at different times after it, so each could find a short task's lock free again.
     * The mark is a lock of its own, because a hold on the task's lock would also block the next, punctual tick.
     */
    boolean repeatsDelayedStart(String task, Duration lockAtLeastFor) throws InterruptedException {
        Duration delay = elapsed();
        Duration hold = Collections.min(List.of(delay, LONGEST_HOLD, limit));
        if (delay.compareTo(LONGEST_NORMAL_START) <= 0 || hold.compareTo(lockAtLeastFor) <= 0) {
            return false;
        }
        try {
            return !client.tryRun(
                    LockRequest.of(task + ":delayed").holdAtLeast(hold).ignoreTransactions(), lease -> {});
        } catch (LockException | IllegalArgumentException unavailableOrNameTooLong) {
            // The caller has the task's lock, so a failure here must not cost the tick.
            return false;
        }
    }

    private Duration elapsed() {
        return Duration.ofNanos(System.nanoTime() - startedAt);
    }

    /** Returns the query's first result, or throws its failure if that is permanent or the time is over. */
    boolean repeat(Query query) throws InterruptedException {
        while (true) {
            try {
                return query.send();
            } catch (LockUnavailableException failure) {
                if (remaining().isZero()) {
                    throw failure;
                }
                TimeUnit.NANOSECONDS.sleep(Math.min(PAUSE_NANOS, remaining().toNanos()));
            }
        }
    }
}
