package dev.holdfast.spring.internal.tick;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.spring.internal.method.LockedMethod;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * Retries the marks of one application's ticks in an outage. A retry occupies the scheduler's thread, so once one has
 * failed, the other ticks make a single attempt until the servers respond. Thread-safe.
 */
public final class DefaultRetry {
    private static final Duration RETRY = Duration.ofSeconds(10);

    /** Redis grants nothing for 30 s after an eviction. With the first retry, this outlasts that pause. */
    private static final Duration FURTHER_RETRY = Duration.ofSeconds(25);

    private static final Pattern EVICTION_PAUSE = Pattern.compile("grants are paused, because .*evict");

    /** How long a failure counts as the same outage. */
    private static final Duration MEMORY = Duration.ofMinutes(2);

    record Grant(Lease lease, Duration retryLeft) {}

    private volatile Instant failedAt = Instant.MIN;

    /** Returns empty if the mark is busy. */
    Optional<Grant> tryAcquire(LockedMethod job, LockRequest mark, InstantSource clock) throws InterruptedException {
        boolean sameOutage = !clock.instant().isAfter(failedAt.plus(MEMORY));
        try {
            return sameOutage ? tryFor(job.retryTime(), job, mark) : tryThroughPause(job, mark);
        } catch (LockException e) {
            failedAt = clock.instant();
            throw e;
        }
    }

    private Optional<Grant> tryThroughPause(LockedMethod job, LockRequest mark) throws InterruptedException {
        try {
            return tryFor(Collections.max(List.of(job.retryTime(), RETRY)), job, mark);
        } catch (LockUnavailableException e) {
            if (!EVICTION_PAUSE.matcher(String.valueOf(e.getMessage())).find()) {
                throw e;
            }
            return tryFor(FURTHER_RETRY, job, mark);
        }
    }

    private Optional<Grant> tryFor(Duration retry, LockedMethod job, LockRequest mark) throws InterruptedException {
        long startedAtNanos = System.nanoTime();
        Optional<Lease> lease = job.client().tryAcquire(mark.retryFor(retry));
        failedAt = Instant.MIN;
        Duration left = retry.minusNanos(System.nanoTime() - startedAtNanos);
        return lease.map(granted -> new Grant(granted, left.isNegative() ? Duration.ZERO : left));
    }
}
