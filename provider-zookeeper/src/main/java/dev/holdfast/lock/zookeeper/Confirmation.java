package dev.holdfast.lock.zookeeper;

import dev.holdfast.lock.spi.support.Deadlines;
import java.time.Duration;

/**
 * What a committed write proves about its session.
 *
 * @param sentAt an instant before the write was sent, at which the session was alive
 * @param leaderContact an instant at or after which the leader restarted the session timeout; see {@link LeaderContact}
 */
record Confirmation(long sentAt, long leaderContact) {
    /**
     * Returns the instant from which a lease may be counted. That is {@link #sentAt}, unless the lease would then last
     * beyond the earliest time at which the leader can expire the session, as it would after a pause of this process.
     */
    long leaseStart(Duration validity, Duration sessionTimeout) {
        return Deadlines.earlier(sentAt, leaderContact + sessionTimeout.toNanos() - validity.toNanos());
    }
}
