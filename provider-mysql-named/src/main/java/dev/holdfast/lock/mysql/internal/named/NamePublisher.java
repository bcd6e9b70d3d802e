package dev.holdfast.lock.mysql.internal.named;

import dev.holdfast.lock.mysql.internal.server.MySqlDialect;
import dev.holdfast.lock.mysql.internal.server.MySqlErrors;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import java.nio.charset.StandardCharsets;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.time.Duration;
import java.util.Base64;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Stores the names of a session's locks in a user variable, so that an operator can see what killing the session would
 * free. The server otherwise knows the locks only as hashes.
 *
 * <p>Names are written in the background, after a short delay, and only for sessions with several locks, so an acquire
 * never waits for them. The variable may list locks that have since been released; readers match it against the hashes.
 *
 * <p>Writing each name with its grant would need another round trip or deprecated syntax.
 */
final class NamePublisher {
    /** The time between a grant and the publication of its name. A session publishes at most once in this time. */
    static final long DELAY = Duration.ofMillis(100).toNanos();
    /** Bounds the size of the statement. Further locks of the session are visible only as hashes. */
    private static final int MAX_NAMES = 256;

    private static final System.Logger LOG = System.getLogger("dev.holdfast.lock.mysql");

    private final MySqlContext context;
    private final TimeSource time;
    private final Set<MySqlSession> scheduled = ConcurrentHashMap.newKeySet();

    NamePublisher(MySqlContext context) {
        this.context = context;
        this.time = context.time();
    }

    /** Schedules a publication if the session that was just granted a lock has other locks too. */
    void granted(MySqlSession session) {
        if (session.holds() > 1 && scheduled.add(session)) {
            try {
                time.schedule(() -> startPublishing(session), time.nanoTime() + DELAY);
            } catch (RuntimeException | Error noTimer) {
                // The names are not worth a failed grant, and the session's next grant publishes them.
                scheduled.remove(session);
            }
        }
    }

    private void startPublishing(MySqlSession session) {
        scheduled.remove(session);
        time.execute(() -> publish(session));
    }

    private void publish(MySqlSession session) {
        if (session.holds() < 2 || session.hasFailed()) {
            return;
        }
        long deadline = time.nanoTime() + context.settings().operationTimeout();
        try {
            context.runner().runInSession(session, "publishing lock names", deadline, same -> {
                String encoded = context.holds()
                        .namesIn(same)
                        .limit(MAX_NAMES)
                        .map(name -> Base64.getEncoder().encodeToString(name.getBytes(StandardCharsets.UTF_8)))
                        .collect(Collectors.joining(","));
                return same.statement().execute(MySqlDialect.setLockNames(encoded));
            });
        } catch (BackendException e) {
            LOG.log(System.Logger.Level.DEBUG, "Publishing lock names failed; operators will see only hashes", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Returns the names that a connection has published; empty if there are none or the user may not read them. */
    static List<String> read(MySqlSession session, long connectionId) throws SQLException {
        try (ResultSet row = session.statement().executeQuery(MySqlDialect.selectLockNames(connectionId))) {
            byte[] encoded = row.next() ? row.getBytes(1) : null;
            if (encoded == null) {
                return List.of();
            }
            return Stream.of(new String(encoded, StandardCharsets.US_ASCII).split(",", -1))
                    .map(name -> new String(Base64.getDecoder().decode(name), StandardCharsets.UTF_8))
                    .toList();
        } catch (SQLException e) {
            MySqlErrors.rethrowIfTemporary(e);
            return List.of();
        }
    }
}
