package dev.holdfast.lock.zookeeper;

import dev.holdfast.lock.spi.support.Deadlines;
import dev.holdfast.lock.spi.support.Mutex;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;

/**
 * Tracks a lower bound for the instant at which the leader last restarted this client's session timeout.
 *
 * <p>A write that a follower forwards does not restart the timeout. Followers report their active sessions only in
 * response to the leader's pings, every half tick. A committed write therefore proves only that the leader knows of
 * earlier activity:
 *
 * <ul>
 *   <li>a request that completed at least a quarter of the session timeout before the write was sent, because a timeout
 *       is at least two ticks;
 *   <li>a connect or reconnect before the write, which the leader handles itself.
 * </ul>
 *
 * <p>The bound stays valid when a session is replaced, because the new session starts later. All instants are values of
 * the time source. This class is thread-safe.
 *
 * <p>Leases are capped by this bound. Delaying every grant after a pause instead would make the client unavailable for
 * a quarter of the timeout.
 */
final class LeaderContact {
    /** Limits the number of requests that are remembered per session timeout. */
    private static final int SAMPLES_PER_TIMEOUT = 32;

    private record Sample(long sentAt, long completedAt) {}

    private final long openedAt;
    private final Mutex mutex = new Mutex();
    private final Deque<Sample> unreported = new ArrayDeque<>();
    private long lastSampleSentAt;
    private boolean hasEvidence;
    private long contact;

    /** Creates a tracker for a backend that is about to send its first request. */
    LeaderContact(long now) {
        openedAt = now;
        lastSampleSentAt = now - Duration.ofDays(1).toNanos();
    }

    /** Records that every write sent from now on uses a connection that is established after the instant. */
    void connectsAfter(long instant) {
        mutex.run(() -> advanceTo(instant));
    }

    /** Records a successful request that went through the leader: a write or a sync. */
    void requestCompleted(long sentAt, long now, Duration sessionTimeout) {
        mutex.run(() -> {
            if (sentAt - lastSampleSentAt >= sessionTimeout.toNanos() / SAMPLES_PER_TIMEOUT) {
                lastSampleSentAt = sentAt;
                unreported.add(new Sample(sentAt, now));
            }
            applyReported(now, sessionTimeout);
        });
    }

    /** Returns when the most recently recorded request was sent. */
    long lastSampleSentAt() {
        return mutex.get(() -> lastSampleSentAt);
    }

    /** Returns what a write that is sent after this call proves if it succeeds. */
    Confirmation beforeWrite(long now, Duration sessionTimeout) {
        return mutex.get(() -> {
            if (hasEvidence(now, sessionTimeout)) {
                return new Confirmation(now, contact);
            }
            // Only the session of a shared Curator client predates the backend, and its past cannot be observed.
            // Estimate a ping every third of the timeout, reported within another twelfth. No guarantee rests on this
            // estimate: see SessionActivityCheck, which relies on the bound never being later than the opening.
            return new Confirmation(now, Deadlines.earlier(openedAt, now - sessionTimeout.toNanos() * 5 / 12));
        });
    }

    /** Returns whether the success of a request sent after this call proves contact since the backend opened. */
    boolean hasEvidence(long now, Duration sessionTimeout) {
        return mutex.get(() -> {
            applyReported(now, sessionTimeout);
            return hasEvidence;
        });
    }

    /** Returns when {@link #hasEvidence} becomes true, provided that a request has completed. */
    long evidenceDueAt(long now, Duration sessionTimeout) {
        return mutex.get(() -> hasEvidence || unreported.isEmpty()
                ? now
                : unreported.element().completedAt() + reportingDelay(sessionTimeout));
    }

    /** Returns how long a follower may take to report a request to the leader, in nanoseconds. */
    static long reportingDelay(Duration sessionTimeout) {
        return sessionTimeout.toNanos() / 4;
    }

    private void applyReported(long now, Duration sessionTimeout) {
        long reportingDelay = reportingDelay(sessionTimeout);
        while (!unreported.isEmpty() && now - unreported.element().completedAt() >= reportingDelay) {
            advanceTo(unreported.remove().sentAt());
        }
    }

    private void advanceTo(long instant) {
        contact = hasEvidence ? Deadlines.later(contact, instant) : instant;
        hasEvidence = true;
    }
}
