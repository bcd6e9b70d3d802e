package dev.holdfast.lock.internal.engine.request;

import dev.holdfast.lock.internal.Durations;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Backoff;
import dev.holdfast.lock.spi.support.Deadlines;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Times the requests and pauses of one acquire call, and remembers the failure to report if its wait ends without a
 * lock. All times are nanoseconds of the time source. This class is not thread-safe.
 */
public final class RetryPolicy {
    /**
     * How long a request may run past the end of the wait. Without it, a very short wait would turn every response into
     * an unknown outcome.
     */
    public static final long GRACE = Duration.ofMillis(40).toNanos();

    /** How often a contender retries while it cannot subscribe to release signals. */
    public static final long POLL_INTERVAL = Duration.ofMillis(100).toNanos();

    /** The longest that a contender relies on a release signal, which may have been lost. */
    public static final long MAX_SIGNAL_WAIT = Duration.ofSeconds(5).toNanos();

    /** A shorter wait may not cover one request, so its first request gets as much time as with no wait (rule W1). */
    private static final long SHORT_WAIT = Duration.ofMillis(200).toNanos();

    private static final int FAILURES_BEFORE_WARNING = 10;

    private static final Backoff BACKOFF = new Backoff(Duration.ofMillis(25), Duration.ofMillis(400));

    private final TimeSource time;
    private final long operationTimeout;
    private final long waitDeadline;
    private final long firstResponseDeadline;
    private final long waitNanos;
    private final long limitNanos;

    private boolean requested;
    private boolean responded;
    private long lastResponseAt;
    private int consecutiveFailures;
    private @Nullable BackendException failure;

    public RetryPolicy(TimeSource time, long operationTimeout, long startedAt, long waitNanos) {
        this(time, operationTimeout, startedAt, waitNanos, 0);
    }

    /** Creates a policy in which the retry time takes the place of a zero wait, but only for failures (rule X2). */
    public RetryPolicy(TimeSource time, long operationTimeout, long startedAt, long waitNanos, long retryNanos) {
        this.time = time;
        this.operationTimeout = operationTimeout;
        this.limitNanos = waitNanos > 0 ? waitNanos : retryNanos;
        this.waitDeadline = startedAt + limitNanos;
        this.waitNanos = waitNanos;
        this.firstResponseDeadline =
                isShortWait() ? Deadlines.later(graceDeadline(), startedAt + operationTimeout) : graceDeadline();
    }

    public boolean mayWait() {
        return waitNanos > 0;
    }

    public boolean isShortWait() {
        return waitNanos < SHORT_WAIT;
    }

    /** Returns whether there was a response within the operation timeout, and no failure since. */
    public boolean hasRecentResponse() {
        return responded && failure == null && time.nanoTime() - lastResponseAt < operationTimeout;
    }

    /** Returns whether the latest failure shows an outage that a call without a limit would never report. */
    public boolean isUnreportedOutage() {
        return limitNanos == RequestSpec.UNLIMITED && consecutiveFailures == FAILURES_BEFORE_WARNING;
    }

    public long waitDeadline() {
        return waitDeadline;
    }

    /** Returns until when the call waits for a first sign of life from the servers. */
    public long firstResponseDeadline() {
        return firstResponseDeadline;
    }

    /** Counts the response to a caller that was ahead in the local queue, because a late turn leaves no time for one. */
    public void inheritResponse(long at) {
        responded = true;
        lastResponseAt = at;
    }

    public void recordResponse() {
        requested = true;
        responded = true;
        lastResponseAt = time.nanoTime();
        consecutiveFailures = 0;
        failure = null;
    }

    /**
     * Records a failed request. A request that the end of the wait cut short says little about the servers, so it
     * replaces neither an earlier failure nor a recent response.
     */
    public void recordFailure(BackendException latest) {
        boolean keepEarlierOutcome = failure != null
                ? Deadlines.hasPassed(time, waitDeadline)
                : responded && Deadlines.waitEndsAsBusy(time, latest, waitDeadline, lastResponseAt, operationTimeout);
        if (!keepEarlierOutcome) {
            failure = latest;
        }
        requested = true;
        consecutiveFailures++;
    }

    /** Records a grant that arrived too late to be used. */
    public void recordExpiredGrant(Duration lease) {
        consecutiveFailures++;
        failure = new BackendException(
                BackendException.Kind.UNAVAILABLE,
                "the lease of " + Durations.show(lease) + " had expired when the grant arrived; use a longer lease",
                null);
    }

    /** Returns the failure to report if the wait ends now, or null if the lock counts as busy. */
    public @Nullable BackendException failure() {
        return failure;
    }

    /** Returns whether it is too late for another request. The first request is always sent. */
    public boolean isExhausted() {
        return requested && Deadlines.hasPassed(time, graceDeadline());
    }

    private long graceDeadline() {
        return waitDeadline + GRACE;
    }

    /** Returns the deadline for an acquire request. Without a wait, the first gets the whole operation timeout. */
    public long requestDeadline(boolean waiting, long now) {
        if (!waiting && !requested) {
            return now + operationTimeout;
        }
        // A late first request gets the whole grace period; a late retry gets only what is left of it.
        long limit = requested ? graceDeadline() : Deadlines.later(firstResponseDeadline, now + GRACE);
        return now + Math.min(operationTimeout, limit - now);
    }

    /** Returns until when the next request may wait to be sent. */
    public long sendDeadline() {
        return requested ? graceDeadline() : firstResponseDeadline;
    }

    public long subscribeDeadline(long now) {
        return now + Math.min(operationTimeout, waitDeadline - now);
    }

    /** Returns the delay after a failed request. */
    public long backoff() {
        return BACKOFF.jitteredNanos(consecutiveFailures);
    }

    /** Returns when a pause of at most {@code delay} ends. */
    public long pauseDeadline(long delay, long now) {
        long left = waitDeadline - now;
        long pause = Math.min(delay, left);
        long untilLastFullRequest = left - operationTimeout / 2;
        if (untilLastFullRequest > 0 && left + 2 * GRACE >= operationTimeout) {
            // The final request has only the grace period. An earlier one with more time distinguishes a network that
            // is slower than that from servers that are down.
            pause = Math.min(pause, untilLastFullRequest);
        }
        return now + pause;
    }
}
