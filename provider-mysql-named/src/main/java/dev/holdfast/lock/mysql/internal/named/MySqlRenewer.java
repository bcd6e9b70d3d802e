package dev.holdfast.lock.mysql.internal.named;

import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.mysql.internal.server.MySqlErrors;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;

/**
 * Renews leases by checking that their sessions still hold the named locks. Each check also resets the server's idle
 * timeout for the session.
 */
final class MySqlRenewer {
    private static final String OPERATION = "an ownership check";
    /** After the first session responds, the others get that response time again, plus this. */
    private static final long STRAGGLER_GRACE = Duration.ofMillis(100).toNanos();

    private final MySqlContext context;
    private final TimeSource time;

    MySqlRenewer(MySqlContext context) {
        this.context = context;
        this.time = context.time();
    }

    /** Checks the holds with one statement per session, in parallel, and returns their states in the same order. */
    List<HoldState> renew(List<MySqlHold> holds, long deadline) throws InterruptedException {
        Map<MySqlHold, HoldState> states = new ConcurrentHashMap<>();
        CompletableFuture<?>[] checks =
                holds.stream().collect(Collectors.groupingBy(MySqlHold::session)).values().stream()
                        .map(group ->
                                CompletableFuture.runAsync(() -> checkInto(states, group, deadline), time::execute))
                        .toArray(CompletableFuture<?>[]::new);
        // A session that hangs must not delay the renewals of the others.
        long startedAt = time.nanoTime();
        if (time.awaitAny(deadline, checks)) {
            long now = time.nanoTime();
            time.await(
                    CompletableFuture.allOf(checks),
                    Deadlines.earlier(deadline, now + (now - startedAt) + STRAGGLER_GRACE));
        }
        HoldState unknown = new HoldState.Unknown(MySqlErrors.noResponse(context.server(), OPERATION));
        return holds.stream().map(hold -> states.getOrDefault(hold, unknown)).toList();
    }

    private void checkInto(Map<MySqlHold, HoldState> states, List<MySqlHold> holds, long deadline) {
        try {
            List<HoldState> checked = check(holds.get(0).session(), holds, deadline);
            for (int i = 0; i < holds.size(); i++) {
                states.put(holds.get(i), checked.get(i));
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Checks holds of one session, and returns their states in the same order. */
    List<HoldState> check(MySqlSession session, List<MySqlHold> holds, long deadline) throws InterruptedException {
        BackendException failure = session.failure();
        if (failure == null) {
            try {
                return context.runner().runInSession(session, OPERATION, deadline, same -> queryStates(same, holds));
            } catch (BackendException e) {
                failure = e;
            }
        }
        BackendException sessionFailure = session.failure();
        context.pool().closeIfFailed(session);
        HoldState state = sessionFailure == null
                ? new HoldState.Unknown(failure)
                : new HoldState.Lost(LeaseLoss.Cause.SESSION_ENDED, String.valueOf(sessionFailure.getMessage()));
        return Collections.nCopies(holds.size(), state);
    }

    private List<HoldState> queryStates(MySqlSession session, List<MySqlHold> holds) throws SQLException {
        context.monitor().requireUsable(session);
        session.idleTimeout().followHolds();
        long sentAt = time.nanoTime();
        List<Boolean> owned = session.locks()
                .checkOwnership(holds.stream().map(MySqlHold::namedLock).toList());
        List<HoldState> states = new ArrayList<>(holds.size());
        for (int i = 0; i < holds.size(); i++) {
            // A session that lost a hold may have been granted the same named lock for a later acquisition.
            if (owned.get(i) && context.holds().contains(holds.get(i))) {
                states.add(new HoldState.Held(sentAt));
            } else {
                context.holds().remove(holds.get(i));
                states.add(new HoldState.Lost(LeaseLoss.Cause.REVOKED, "the session no longer holds the lock"));
            }
        }
        return states;
    }
}
