package dev.holdfast.shedlock;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockException;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.spi.BackendException;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * Limits how long the start of one task is retried during an outage. Retries make an instance late, so they use only half
 * of {@code lockAtLeastFor}, and leave the other half for the difference between the clocks.
 */
final class StartRetries {
    private static final Duration LONGEST = Duration.ofSeconds(15);
    private static final long PAUSE_NANOS = Duration.ofMillis(200).toNanos();

    /**
     * The backends that store locks on disk. Their effective guarantees can omit a restart although it loses at most
     * the latest commits, as on Galera, or before a lazy client has connected.
     */
    private static final Set<String> ON_DISK = Set.of("mysql", "postgresql", "mongodb", "etcd", "zookeeper");

    /** A request that changes nothing. */
    interface Query {
        boolean send() throws InterruptedException;
    }

    private final long deadline;

    StartRetries(LockClient client, Duration lockAtLeastFor) {
        // After a restart that erases the locks, a retry could repeat a task that has just run.
        LockGuarantees guarantees = ON_DISK.contains(client.scheme()) ? client.declared() : client.guarantees();
        Duration limit = guarantees.survives(Property.EXCLUSION, Fault.SERVER_RESTART)
                ? Collections.min(List.of(lockAtLeastFor.dividedBy(2), LONGEST))
                : Duration.ZERO;
        this.deadline = System.nanoTime() + limit.toNanos();
    }

    Duration remaining() {
        return Duration.ofNanos(Math.max(0, deadline - System.nanoTime()));
    }

    /** Returns the query's first result, or throws its failure if that is permanent or the time is over. */
    boolean repeat(Query query) throws InterruptedException {
        while (true) {
            try {
                return query.send();
            } catch (LockException failure) {
                if (remaining().isZero() || !isTransient(failure)) {
                    throw failure;
                }
                TimeUnit.NANOSECONDS.sleep(Math.min(PAUSE_NANOS, remaining().toNanos()));
            }
        }
    }

    private static boolean isTransient(LockException failure) {
        return failure instanceof LockUnavailableException
                || (failure.getCause() instanceof BackendException cause && cause.isTransient());
    }
}
