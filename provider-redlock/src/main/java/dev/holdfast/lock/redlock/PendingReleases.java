package dev.holdfast.lock.redlock;

import dev.holdfast.lock.redis.client.Alarm;
import dev.holdfast.lock.redis.client.jedis.PipelinedConnection;
import dev.holdfast.lock.redis.client.jedis.PipelinedRequest;
import dev.holdfast.lock.redis.client.jedis.PipelinedRequest.ResponseHandler;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Releases votes on one node, and retries until the node confirms or the vote has expired. If the vote request may
 * still arrive late, retries continue for the whole lease even after a confirmation. A late arrival grows ever less
 * likely, so those delays grow with the age and the number of the releases, and keep no node overloaded (rule X9).
 *
 * <p>A retry starts only when the previous try has ended. One that overtook the first try would make that report the
 * vote as missing, and so the lease as lost. This class is thread-safe.
 */
final class PendingReleases {
    private static final long RETRY_INTERVAL = Duration.ofMillis(500).toNanos();

    private final int node;
    private final PipelinedConnection connection;
    private final TimeSource time;
    private final Map<QuorumAttempt, Unreleased> pending = new ConcurrentHashMap<>();
    private final Alarm retryAlarm;

    /** A vote that the node may still have. */
    private static final class Unreleased {
        final long startedAt;
        /** When the vote has expired by itself. */
        final long expiresAt;
        /** Whether the latest try has ended. */
        final AtomicBoolean needsRetry = new AtomicBoolean();

        volatile long retryAt;

        Unreleased(long now, Duration lease) {
            this.startedAt = now;
            this.expiresAt = now + lease.toNanos();
        }
    }

    PendingReleases(int node, PipelinedConnection connection, TimeSource time) {
        this.node = node;
        this.connection = connection;
        this.time = time;
        retryAlarm = new Alarm(time, this::retry);
    }

    /**
     * Starts releasing a vote.
     *
     * @param arguments the arguments of the first try; retries always notify the waiters
     * @param callback receives the result of the first try
     */
    void release(QuorumAttempt attempt, byte[][] arguments, ResponseHandler callback) {
        PipelinedRequest vote = attempt.voteRequest(node);
        if (vote != null) {
            // A vote request that is sent or resent from now on would arrive after the release.
            connection.cancel(vote);
        }
        Unreleased unreleased = new Unreleased(time.nanoTime(), attempt.lease());
        PipelinedRequest request = request(attempt, unreleased, arguments, callback);
        if (attempt.mayHaveVote(node)) {
            pending.put(attempt, unreleased);
        }
        connection.send(request);
    }

    /** Sends the releases that are due ahead of queued requests, which may be for the same locks. */
    void resend() {
        dropExpired();
        List<PipelinedRequest> requests = new ArrayList<>();
        pending.forEach((attempt, unreleased) -> {
            if (!unreleased.needsRetry.get()) {
                return;
            }
            if (!Deadlines.hasPassed(time, unreleased.retryAt)) {
                retryAlarm.setIn(RETRY_INTERVAL);
            } else if (unreleased.needsRetry.getAndSet(false)) {
                requests.add(request(attempt, unreleased, attempt.releaseArguments(true), ResponseHandler.NONE));
            }
        });
        connection.sendFirst(requests);
    }

    void close() {
        retryAlarm.close();
        pending.clear();
    }

    private PipelinedRequest request(
            QuorumAttempt attempt, Unreleased unreleased, byte[][] arguments, ResponseHandler callback) {
        return PipelinedRequest.script(RedlockScripts.RELEASE, () -> arguments, (response, failure) -> {
            if (response != null && !attempt.mayVoteLate(node)) {
                pending.remove(attempt);
            } else {
                unreleased.retryAt = response == null ? time.nanoTime() : backedOff(unreleased);
                unreleased.needsRetry.set(true);
                retryAlarm.setIn(RETRY_INTERVAL);
            }
            callback.completed(response, failure);
        });
    }

    /** The alarm adds up to one interval to the result. */
    private long backedOff(Unreleased unreleased) {
        long now = time.nanoTime();
        long delay = Math.min(now - unreleased.startedAt, (2L * pending.size() - 1) * RETRY_INTERVAL);
        return Deadlines.earlier(now + delay, unreleased.expiresAt - 2 * RETRY_INTERVAL);
    }

    private void retry() {
        if (connection.isConnected()) {
            resend();
            return;
        }
        // The next connection resends the remaining releases.
        dropExpired();
        if (!pending.isEmpty()) {
            retryAlarm.setIn(RETRY_INTERVAL);
        }
    }

    private void dropExpired() {
        pending.values().removeIf(unreleased -> Deadlines.hasPassed(time, unreleased.expiresAt));
    }
}
