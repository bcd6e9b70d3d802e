package dev.holdfast.lock.mysql.internal.named;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The sessions that each wait for, and then hold, one contended lock. This class is part of a {@link SessionPool},
 * whose mutex callers must hold.
 */
final class DedicatedSessions {
    private final int maxIdle;
    /** Sessions that are checked out or hold a lock. */
    private final List<MySqlSession> active = new ArrayList<>();

    private final List<MySqlSession> idle;

    DedicatedSessions(int maxIdle) {
        this.maxIdle = maxIdle;
        // The list never grows, so a check-in allocates nothing.
        this.idle = new ArrayList<>(maxIdle);
    }

    /** Adds a session that has just opened and is checked out. */
    void add(MySqlSession session) {
        active.add(session);
    }

    /** Checks out the first idle session that matches, if there is one. */
    @Nullable
    MySqlSession checkOutIdle(Predicate<MySqlSession> suitable) {
        for (MySqlSession session : idle) {
            if (!session.hasFailed() && suitable.test(session)) {
                markActive(session);
                session.checkedOut = true;
                return session;
            }
        }
        return null;
    }

    void markActive(MySqlSession session) {
        if (idle.contains(session)) {
            active.add(session);
            idle.remove(session);
        }
    }

    /** Keeps a session without a lock for reuse, and returns true; or forgets it if enough sessions are idle. */
    boolean keepIdle(MySqlSession session) {
        active.remove(session);
        return idle.size() < maxIdle && idle.add(session);
    }

    void remove(MySqlSession session) {
        idle.remove(session);
        active.remove(session);
    }

    Stream<MySqlSession> all() {
        return Stream.concat(idle.stream(), active.stream());
    }

    void clear() {
        idle.clear();
        active.clear();
    }
}
