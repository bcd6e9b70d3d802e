package dev.holdfast.lock.mysql.internal.named;

import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.mysql.internal.named.SessionBatcher.Ticket;
import dev.holdfast.lock.mysql.internal.server.MySqlErrors;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.support.Deadlines;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Releases locks; concurrent releases in one session share a statement. If the session of a lock has failed, makes sure
 * instead that the server has closed that session.
 *
 * <p>A release in a session that has ended reports {@code NOT_HELD}, because the lock may have been free before the
 * release.
 */
final class MySqlReleaser implements SessionBatcher.Operation<MySqlHold, ReleaseOutcome> {
    private static final String OPERATION = "a release";

    private final MySqlContext context;
    private final HoldRegistry holds;
    private final Map<MySqlSession, SessionBatcher<MySqlHold, ReleaseOutcome>> batchers = new ConcurrentHashMap<>();

    MySqlReleaser(MySqlContext context) {
        this.context = context;
        this.holds = context.holds();
    }

    ReleaseOutcome release(MySqlHold hold, long deadline) throws BackendException, InterruptedException {
        MySqlSession session = hold.session();
        if (session.hasFailed()) {
            context.terminator().terminate(session, deadline);
            return ReleaseOutcome.NOT_HELD;
        }
        if (!holds.contains(hold)) {
            return ReleaseOutcome.NOT_HELD;
        }
        Ticket<MySqlHold> ticket = new Ticket<>(hold);
        try {
            return batcherOf(session).call(ticket, deadline);
        } catch (BackendException e) {
            if (ticket.session() == null) {
                return releaseStuck(hold);
            }
            if (!session.hasFailed() || Deadlines.hasPassed(context.time(), deadline)) {
                throw e;
            }
            // Whether the session ended before or after the release, the lock is free once the session is gone.
            context.terminator().terminateOrRethrow(session, e, deadline);
            return ReleaseOutcome.NOT_HELD;
        }
    }

    private SessionBatcher<MySqlHold, ReleaseOutcome> batcherOf(MySqlSession session) {
        SessionBatcher<MySqlHold, ReleaseOutcome> batcher = batchers.get(session);
        if (batcher == null) {
            batcher = batchers.computeIfAbsent(session, same -> new SessionBatcher<>(context, OPERATION, 1, this));
            session.whenClosed(() -> batchers.remove(session));
        }
        return batcher;
    }

    /** Handles a session that stayed busy until the deadline: closes it if no other holder depends on it. */
    private ReleaseOutcome releaseStuck(MySqlHold hold) throws BackendException {
        if (!holds.contains(hold)) {
            // The server has freed the lock meanwhile and granted it to the next caller.
            return ReleaseOutcome.NOT_HELD;
        }
        hold.markReleaseStuck();
        BackendException noResponse = noSession();
        if (hold.session().hasOnlyStuckReleases()) {
            context.pool().fail(hold.session(), noResponse);
        }
        throw noResponse;
    }

    /** Releases grants whose callers have left. The current thread must have checked out their session. */
    void releaseUnwanted(MySqlSession session, List<MySqlHold> unwanted) {
        if (unwanted.isEmpty()) {
            return;
        }
        long timeout = hasOtherHolders(session, unwanted)
                ? session.longestResponseTime()
                : context.settings().operationTimeout();
        try {
            context.runner().run(session, OPERATION, timeout, same -> run(same, unwanted));
        } catch (BackendException e) {
            context.pool().fail(session, e);
        }
    }

    @Override
    public @Nullable MySqlSession tryCheckOut(MySqlHold hold) {
        return context.pool().tryCheckOutAlone(hold, holds) ? hold.session() : null;
    }

    @Override
    public MySqlSession checkOut(List<MySqlHold> batch, long deadline) throws BackendException, InterruptedException {
        MySqlSession session = batch.get(0).session();
        if (!context.pool().checkOut(session, deadline)) {
            throw noSession();
        }
        return session;
    }

    @Override
    public BackendException noSession() {
        return MySqlErrors.noResponse(context.server(), "an earlier request");
    }

    @Override
    public boolean hasOtherHolders(MySqlSession session, List<MySqlHold> batch) {
        return session.holds() > current(batch).size();
    }

    @Override
    public List<ReleaseOutcome> run(MySqlSession session, List<MySqlHold> batch) throws SQLException {
        List<MySqlHold> current = current(batch);
        List<String> namedLocks = new ArrayList<>(current.size());
        current.forEach(hold -> namedLocks.add(hold.namedLock()));
        List<Boolean> unlocked = session.locks().unlockAll(namedLocks);
        Set<MySqlHold> released = new HashSet<>();
        for (int i = 0; i < current.size(); i++) {
            holds.remove(current.get(i));
            if (unlocked.get(i)) {
                released.add(current.get(i));
            }
        }
        session.idleTimeout().followHolds();
        List<ReleaseOutcome> outcomes = new ArrayList<>(batch.size());
        batch.forEach(hold -> outcomes.add(released.remove(hold) ? ReleaseOutcome.RELEASED : ReleaseOutcome.NOT_HELD));
        return outcomes;
    }

    /** Omits repeats and ended holds, whose named locks the session may hold again for other acquisitions. */
    private List<MySqlHold> current(List<MySqlHold> batch) {
        List<MySqlHold> current = new ArrayList<>(batch.size());
        for (MySqlHold hold : batch) {
            if (holds.contains(hold) && !current.contains(hold)) {
                current.add(hold);
            }
        }
        return current;
    }
}
