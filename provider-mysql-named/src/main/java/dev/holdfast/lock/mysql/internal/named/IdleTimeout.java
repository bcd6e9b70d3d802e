package dev.holdfast.lock.mysql.internal.named;

import dev.holdfast.lock.mysql.internal.server.MySqlDialect;
import dev.holdfast.lock.mysql.internal.server.MySqlErrors;
import dev.holdfast.lock.spi.support.Deadlines;
import java.sql.SQLException;
import java.time.Duration;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Keeps a session's {@code wait_timeout} at the longest lease that the session holds. A lease counts from before a
 * request and the timeout from after its response, so the server frees a silent client's locks after their leases have
 * ended. A longer timeout would keep those locks from other clients for no reason.
 *
 * <p>Only the thread that uses the session may call these methods, except {@link #current}.
 */
final class IdleTimeout {
    private static final int MAX_SECONDS = 31_536_000;

    private final MySqlSession session;
    /** The number of holds, by the timeout in seconds that they need. */
    private final TreeMap<Integer, AtomicInteger> holds = new TreeMap<>();

    private volatile int seconds;

    IdleTimeout(MySqlSession session, int seconds) {
        this.session = session;
        this.seconds = seconds;
    }

    static int secondsFor(Duration lease) {
        return (int) Math.min(Deadlines.ceilSeconds(lease), MAX_SECONDS);
    }

    Duration current() {
        return Duration.ofSeconds(seconds);
    }

    /** Prepares for a lock request, which may be refused and so must not prolong the locks that the session has. */
    void beforeRequest(Duration lease) throws SQLException {
        if (session.holds() == 0) {
            set(secondsFor(lease));
        }
    }

    /** Raises the timeout to a lease whose lock the server has granted. Must precede the delivery of the grant. */
    void cover(Duration lease) throws SQLException {
        set(Math.max(seconds, secondsFor(lease)));
    }

    /** Counts a new hold, and returns a counter that any thread decrements when the hold ends. */
    AtomicInteger addHold(Duration lease) {
        holds.values().removeIf(count -> count.get() == 0);
        AtomicInteger count = holds.computeIfAbsent(secondsFor(lease), needed -> new AtomicInteger());
        count.incrementAndGet();
        return count;
    }

    /** Lowers the timeout after holds have ended. If the server rejects that, the next renewal tries again. */
    void followHolds() throws SQLException {
        holds.values().removeIf(count -> count.get() == 0);
        try {
            if (!holds.isEmpty()) {
                set(holds.lastKey());
            }
        } catch (SQLException e) {
            if (MySqlErrors.endsSession(e)) {
                throw e;
            }
        }
    }

    private void set(int wanted) throws SQLException {
        if (wanted != seconds) {
            session.statement().execute(MySqlDialect.setIdleTimeout(wanted));
            seconds = wanted;
        }
    }
}
