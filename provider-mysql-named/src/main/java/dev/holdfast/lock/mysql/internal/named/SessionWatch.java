package dev.holdfast.lock.mysql.internal.named;

import dev.holdfast.lock.mysql.internal.server.MySqlDialect;
import dev.holdfast.lock.spi.BackendException;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;

/**
 * Sends a statement each second in every session that holds a lock. The server frees named locks as soon as their
 * session ends, but only a statement reveals that, and the next renewal can be a third of a lease away. This class is
 * thread-safe.
 */
final class SessionWatch {
    private static final long INTERVAL = Duration.ofSeconds(1).toNanos();

    private final MySqlContext context;
    private final SingleTimer timer;

    SessionWatch(MySqlContext context) {
        this.context = context;
        timer = new SingleTimer(context.time(), () -> context.time().execute(this::checkAll));
    }

    /** Watches until the client holds no lock. */
    void start() {
        timer.scheduleIn(INTERVAL);
    }

    private void checkAll() {
        List<MySqlSession> sessions = context.holds().snapshot().stream()
                .map(MySqlHold::session)
                .distinct()
                .toList();
        if (!sessions.isEmpty()) {
            start();
        }
        sessions.forEach(session -> context.time().execute(() -> check(session)));
    }

    private void check(MySqlSession session) {
        try {
            context.runner()
                    .runInSession(
                            session,
                            "a check of the session",
                            context.time().nanoTime() + INTERVAL,
                            SessionWatch::requireSameSession);
        } catch (BackendException e) {
            // If the session has failed, its holders have been told. A slow one is left to their renewals.
            context.pool().closeIfFailed(session);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** A driver that reconnects by itself, or a proxy, would let any other statement succeed in a new session. */
    private static boolean requireSameSession(MySqlSession session) throws SQLException {
        MySqlDialect.checkGuard(
                Objects.requireNonNull(session.queryLong(session.dialect().checkSession(session.key()))));
        return true;
    }
}
