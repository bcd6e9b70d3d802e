package dev.holdfast.lock.mysql.internal.named;

import dev.holdfast.lock.mysql.internal.named.MySqlGranter.Claim;
import dev.holdfast.lock.mysql.internal.named.SessionBatcher.Ticket;
import dev.holdfast.lock.mysql.internal.server.MySqlErrors;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import java.time.Duration;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Acquires locks, and cleans up after attempts whose outcome is unknown.
 *
 * <p>An attempt first tries the lock in a shared session, together with concurrent attempts if all such sessions are
 * in use. If the lock is busy and the caller is willing to wait, the attempt continues as a {@link MySqlQueueEntry} in a
 * dedicated session. If none is available, the caller polls.
 *
 * <p>A caller does not queue for a dedicated session, because it would sleep while its lock is free.
 */
final class MySqlAcquirer {
    private static final Duration POLL_INTERVAL = Duration.ofMillis(100);

    private final MySqlContext context;
    private final TimeSource time;
    private final SessionPool pool;
    private final MySqlNames names;
    private final MySqlGranter granter;
    private final SessionBatcher<Claim, Optional<MySqlHold>> batcher;
    private final InterruptPoller interrupts;
    private final UnresolvedRequests unresolved;

    MySqlAcquirer(MySqlContext context, MySqlNames names, @Nullable MySqlCounter counter, MySqlRenewer renewer) {
        this.context = context;
        this.time = context.time();
        this.pool = context.pool();
        this.names = names;
        this.granter = new MySqlGranter(context, counter, renewer);
        this.batcher =
                new SessionBatcher<>(context, "an acquire", context.settings().sessions(), granter);
        this.interrupts = new InterruptPoller(time);
        this.unresolved = new UnresolvedRequests(context);
    }

    AcquireResult acquire(AcquireAttempt attempt, long deadline) throws BackendException, InterruptedException {
        int earlier = unresolved.count(attempt);
        int overdue = unresolved.resolve(attempt, deadline);
        if (overdue < earlier && attempt.mayQueue()) {
            // Resolving takes as long as acquiring. A request in the remaining time would likely time out as well.
            throw MySqlErrors.unavailable(context.server(), "an earlier request got no response in time", null);
        }
        String namedLock = names.namedLock(attempt.name());
        Claim claim = new Claim(attempt, namedLock);
        // Under contention, skip the first try: a wait also succeeds at once if the lock is free.
        MySqlSession dedicated = attempt.mayQueue() && overdue == 0 ? pool.checkOutIfContended(namedLock) : null;
        if (dedicated == null) {
            Optional<MySqlHold> hold = tryInSharedSession(claim, deadline);
            if (hold.isPresent()) {
                unresolved.forget(attempt);
                return hold.get().deliver();
            }
            if (overdue > 0) {
                // The holder may be this attempt's own earlier request.
                throw unresolved.noResponseYet();
            }
            if (!attempt.mayQueue()) {
                return new AcquireResult.Busy(POLL_INTERVAL);
            }
            dedicated = pool.checkOutDedicated(attempt.lease(), deadline);
            if (dedicated == null) {
                return new AcquireResult.Busy(POLL_INTERVAL);
            }
        }
        dedicated.setAwaitedLock(namedLock);
        try {
            return new AcquireResult.Queued(
                    new MySqlQueueEntry(context, unresolved, granter, interrupts, claim, dedicated));
        } catch (RuntimeException | Error e) {
            pool.checkIn(dedicated);
            throw e;
        }
    }

    private Optional<MySqlHold> tryInSharedSession(Claim claim, long deadline)
            throws BackendException, InterruptedException {
        AcquireAttempt attempt = claim.attempt();
        while (context.holds().find(claim.namedLock()) == null) {
            Ticket<Claim> ticket = new Ticket<>(claim);
            try {
                return batcher.call(ticket, deadline);
            } catch (BackendException e) {
                MySqlSession session = ticket.session();
                if (session == null) {
                    throw e;
                }
                if (e.kind() == BackendException.Kind.UNCLEAR) {
                    unresolved.add(attempt, session, ticket.ended());
                }
                if (!ticket.sessionMayBeStale()
                        || !StatementRunner.wasDisconnected(session, e)
                        || Deadlines.hasPassed(time, deadline)) {
                    throw e;
                }
                context.terminator().terminateOrRethrow(session, e, deadline);
                unresolved.resolve(attempt, deadline);
            } catch (InterruptedException e) {
                MySqlSession session = ticket.session();
                if (session != null) {
                    unresolved.add(attempt, session, ticket.ended());
                }
                throw e;
            }
        }
        return Optional.empty();
    }

    /**
     * Makes sure that an attempt holds no lock, also if an error kept its grant from reaching the engine.
     *
     * @return false if a request in an overdue session may still be granted
     */
    boolean abandon(AcquireAttempt attempt, long deadline) throws BackendException, InterruptedException {
        int overdue = unresolved.resolve(attempt, deadline);
        MySqlHold hold = context.holds().find(names.namedLock(attempt.name()));
        if (hold != null && hold.belongsTo(attempt)) {
            var unused = hold.release(deadline);
        }
        return overdue == 0;
    }
}
