package dev.holdfast.lock.mysql.internal.named;

import dev.holdfast.lock.mysql.internal.server.MySqlErrors;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Turns named locks into holds: takes the locks, then commits their tokens. After a failure none of the locks is held.
 *
 * <p>Free locks are taken in batches in shared sessions, and a contended lock in a dedicated session. An empty result
 * means that the lock is busy.
 */
final class MySqlGranter implements SessionBatcher.Operation<MySqlGranter.Claim, Optional<MySqlHold>> {
    /** An attempt and the named lock that it asks for. */
    record Claim(AcquireAttempt attempt, String namedLock) {
        int slot() {
            return MySqlNames.slot(attempt.name());
        }
    }

    private static final Comparator<Claim> BY_LEASE =
            Comparator.comparing(claim -> claim.attempt().lease());

    private final MySqlContext context;
    private final TimeSource time;
    private final @Nullable MySqlCounter counter;
    private final MySqlRenewer renewer;
    private final SessionWatch watch;
    private final MySqlReleaser releaser;
    private final NamePublisher namePublisher;

    MySqlGranter(MySqlContext context, @Nullable MySqlCounter counter, MySqlRenewer renewer) {
        this.context = context;
        this.time = context.time();
        this.counter = counter;
        this.renewer = renewer;
        this.watch = new SessionWatch(context);
        this.releaser = new MySqlReleaser(context);
        this.namePublisher = new NamePublisher(context);
    }

    @Override
    public @Nullable MySqlSession tryCheckOut(Claim claim) {
        return context.pool().tryCheckOutEmpty();
    }

    @Override
    public MySqlSession checkOut(List<Claim> claims, long deadline) throws BackendException, InterruptedException {
        // The locks of a batch share a session anyway.
        return context.pool().checkOutShared(shortestLease(claims), claims.size() == 1, deadline);
    }

    @Override
    public BackendException noSession() {
        return context.pool().noSharedSession();
    }

    @Override
    public boolean hasOtherHolders(MySqlSession session, List<Claim> claims) {
        return session.holds() > 0;
    }

    /** Takes those locks that are free, with one statement for the locks and one for their tokens. */
    @Override
    public List<Optional<MySqlHold>> run(MySqlSession session, List<Claim> claims) throws SQLException {
        // GET_LOCK is reentrant, so the server must never see a lock that this session may already hold.
        Set<String> seen = new HashSet<>();
        List<Claim> candidates = new ArrayList<>(claims.size());
        for (Claim claim : claims) {
            if (seen.add(claim.namedLock()) && context.holds().find(claim.namedLock()) == null) {
                candidates.add(claim);
            }
        }
        Map<String, MySqlHold> holds = new HashMap<>();
        if (!candidates.isEmpty()) {
            prepare(session, shortestLease(candidates));
            rollBackOnFailure(session, candidates, same -> lockAll(same, candidates))
                    .forEach(hold -> holds.put(hold.namedLock(), hold));
        }
        // Of several claims for one lock, the first gets the hold.
        List<Optional<MySqlHold>> results = new ArrayList<>(claims.size());
        claims.forEach(claim -> results.add(Optional.ofNullable(holds.remove(claim.namedLock()))));
        return results;
    }

    private List<MySqlHold> lockAll(MySqlSession session, List<Claim> claims) throws SQLException {
        long sentAt = time.nanoTime();
        List<Boolean> locked = session.locks().lockAll(namedLocks(claims));
        List<Claim> granted = new ArrayList<>(claims.size());
        for (int i = 0; i < claims.size(); i++) {
            if (locked.get(i)) {
                granted.add(claims.get(i));
            }
        }
        return granted.isEmpty() ? List.of() : complete(session, granted, sentAt);
    }

    /** Releases grants whose callers have left. The current thread must have checked out their session. */
    @Override
    public void undo(MySqlSession session, List<Optional<MySqlHold>> results) {
        releaser.releaseUnwanted(
                session, results.stream().flatMap(Optional::stream).toList());
    }

    /** Takes one lock in a dedicated session. The server waits for another holder until the given time. */
    Optional<MySqlHold> await(MySqlSession session, Claim claim, long waitUntil) throws SQLException {
        prepare(session, claim.attempt().lease());
        return rollBackOnFailure(session, List.of(claim), same -> lockWaiting(same, claim, waitUntil));
    }

    private Optional<MySqlHold> lockWaiting(MySqlSession session, Claim claim, long waitUntil) throws SQLException {
        long sentAt = time.nanoTime();
        long waitMillis = Math.max(0, Deadlines.ceilMillis(Duration.ofNanos(waitUntil - sentAt)));
        List<Claim> claims = List.of(claim);
        if (counter == null || !session.allowsMultipleStatements()) {
            return session.locks().lock(claim.namedLock(), waitMillis)
                    ? Optional.of(complete(session, claims, sentAt).get(0))
                    : Optional.empty();
        }
        OptionalLong token = counter.lockAndGetToken(session, claim.slot(), claim.namedLock(), waitMillis);
        if (token.isEmpty()) {
            return Optional.empty();
        }
        // A probe during the wait may have found the server unusable.
        context.monitor().requireUsable(session);
        return Optional.of(register(session, claim, token, confirm(session, claims, sentAt)));
    }

    private void prepare(MySqlSession session, Duration lease) throws SQLException {
        context.monitor().requireUsable(session);
        session.idleTimeout().beforeRequest(lease);
        session.locks().prepareIfBusy();
    }

    /** Creates the holds for named locks that the session has just taken. */
    private List<MySqlHold> complete(MySqlSession session, List<Claim> claims, long lockSentAt) throws SQLException {
        // A probe since the request was sent may have found the server unusable.
        context.monitor().requireUsable(session);
        long confirmedAt = counter == null ? confirm(session, claims, lockSentAt) : time.nanoTime();
        int[] slots = new int[claims.size()];
        Arrays.setAll(slots, i -> claims.get(i).slot());
        long[] tokens = counter == null
                ? null
                : counter.nextTokens(session, slots, claims.get(0).namedLock());
        session.idleTimeout().cover(Collections.max(claims, BY_LEASE).attempt().lease());
        List<MySqlHold> holds = new ArrayList<>(claims.size());
        for (int i = 0; i < claims.size(); i++) {
            OptionalLong token = tokens == null ? OptionalLong.empty() : OptionalLong.of(tokens[i]);
            holds.add(register(session, claims.get(i), token, confirmedAt));
        }
        return holds;
    }

    /**
     * Returns the time from which the leases count. That is before the confirming request was sent, so a request that
     * took a noticeable part of a lease needs a fresh confirmation.
     */
    private long confirm(MySqlSession session, List<Claim> claims, long lockSentAt) throws SQLException {
        long now = time.nanoTime();
        if (claims.stream()
                .allMatch(claim -> now - lockSentAt <= claim.attempt().lease().toNanos() / 20)) {
            return lockSentAt;
        }
        if (session.locks().checkOwnership(namedLocks(claims)).contains(false)) {
            throw MySqlErrors.wrongSession();
        }
        return now;
    }

    private MySqlHold register(MySqlSession session, Claim claim, OptionalLong token, long confirmedAt)
            throws SQLException {
        MySqlHold hold =
                new MySqlHold(renewer, releaser, claim.attempt(), session, claim.namedLock(), token, confirmedAt);
        context.holds().add(hold);
        watch.start();
        namePublisher.granted(session);
        return hold;
    }

    /** Does not roll back after an {@link Error}, because the runner then closes the session. */
    private static <T> T rollBackOnFailure(MySqlSession session, List<Claim> claims, MySqlSession.Request<T> request)
            throws SQLException {
        try {
            return request.run(session);
        } catch (SQLException e) {
            if (!MySqlErrors.endsSession(e)) {
                rollBack(session, namedLocks(claims));
            }
            throw e;
        } catch (RuntimeException e) {
            rollBack(session, namedLocks(claims));
            throw e;
        }
    }

    /**
     * Releases locks that the session may hold. If the server rejects that, the error ends the session: no hold refers
     * to these locks, so nothing else would release them.
     */
    private static void rollBack(MySqlSession session, List<String> namedLocks) throws SQLException {
        try {
            unlockDespiteKill(session, namedLocks);
        } catch (SQLException e) {
            throw MySqlErrors.endsSession(e) ? e : MySqlErrors.rollBackRejected(e);
        }
    }

    /** A {@code KILL QUERY} meant for a wait may hit the first try. */
    private static void unlockDespiteKill(MySqlSession session, List<String> namedLocks) throws SQLException {
        try {
            session.locks().unlockAll(namedLocks);
        } catch (SQLException e) {
            if (e.getErrorCode() != MySqlErrors.QUERY_KILLED) {
                throw e;
            }
            session.locks().unlockAll(namedLocks);
        }
    }

    private static List<String> namedLocks(List<Claim> claims) {
        List<String> namedLocks = new ArrayList<>(claims.size());
        claims.forEach(claim -> namedLocks.add(claim.namedLock()));
        return namedLocks;
    }

    private static Duration shortestLease(List<Claim> claims) {
        return Collections.min(claims, BY_LEASE).attempt().lease();
    }
}
