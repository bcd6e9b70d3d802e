package dev.holdfast.lock.mysql.internal.named;

import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.mysql.internal.named.MySqlSession.Request;
import dev.holdfast.lock.mysql.internal.server.MySqlDialect;
import dev.holdfast.lock.mysql.internal.server.MySqlErrors;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.Inspection;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Reports who holds or waits for a lock, and revokes locks.
 *
 * <p>The server knows a holder only as a connection, and one connection takes the same lock many times. An owner ID
 * therefore adds a value that changes with each acquisition: {@code connection 12, event 345} from {@code
 * performance_schema}, or else {@code connection 12, counter 1003} from the lock's token counter.
 *
 * <p>Both values cost the holder nothing. A second named lock per hold would slow every acquire, and
 * could not be listed without privileges either.
 *
 * <p>In place of a label, the ID ends with the client's address, as in {@code connection 12 from 192.0.2.1:4711}. The
 * server shows some users no port or no address, so IDs are compared only in the parts that both have.
 */
final class MySqlInspector implements Inspection {
    private static final String CONNECTION = "connection ";
    private static final String FROM = " from ";

    /**
     * The queries for a connection's address. The first two include the port, and show other users' connections only
     * with PROCESS. The first needs MySQL 8.0.22, and avoids the server-wide mutex of the second.
     */
    private static final List<String> SELECT_ADDRESS = List.of(
            "SELECT HOST FROM performance_schema.processlist WHERE ID=",
            "SELECT HOST FROM information_schema.PROCESSLIST WHERE ID=",
            "SELECT PROCESSLIST_HOST FROM performance_schema.threads WHERE PROCESSLIST_ID=");

    /** One row of {@code performance_schema.metadata_locks}. */
    private record LockRow(String namedLock, long connectionId, boolean granted, long eventId) {}

    /**
     * The holder of a named lock.
     *
     * @param ids the IDs that refer to it, from the most to the least specific
     */
    private record Owner(long connectionId, List<String> ids) {}

    /**
     * The other locks of a holder's connection.
     *
     * @param lines one line per lock, or a warning that they cannot be listed
     * @param namesMissing whether any lock is known only by its hash
     */
    private record OtherLocks(List<String> lines, boolean namesMissing) {}

    private final MySqlContext context;
    private final MySqlNames names;

    MySqlInspector(MySqlContext context, MySqlNames names) {
        this.context = context;
        this.names = names;
    }

    @Override
    public LockStatus inspect(String name, long deadline) throws BackendException, InterruptedException {
        return inAnySession("an inspection", deadline, session -> {
            Optional<List<LockRow>> rows = rowsOf(session, name);
            Optional<Owner> owner = owner(session, name, rows);
            return new LockStatus(
                    name,
                    owner.isPresent() ? Optional.of(describe(session, owner.get())) : Optional.empty(),
                    rows.map(found -> found.stream()
                            .filter(row -> !row.granted())
                            .map(row -> CONNECTION + row.connectionId())
                            .toList()));
        });
    }

    private static LockStatus.Holder describe(MySqlSession session, Owner owner) throws SQLException {
        String address = address(session, owner.connectionId());
        String id = owner.ids().get(0) + (address.isEmpty() ? "" : FROM + address);
        return new LockStatus.Holder(id, OptionalLong.empty(), Optional.empty());
    }

    /** Returns the client address of a connection, or an empty string if the server does not show it to this user. */
    private static String address(MySqlSession session, long connectionId) throws SQLException {
        for (String query : SELECT_ADDRESS) {
            try (ResultSet row = session.statement().executeQuery(query + connectionId)) {
                String address = row.next() ? row.getString(1) : null;
                if (address != null && !address.isEmpty()) {
                    return address;
                }
            } catch (SQLException e) {
                MySqlErrors.rethrowIfTemporary(e);
            }
        }
        return "";
    }

    private static String withoutAddress(String holder) {
        int end = holder.indexOf(FROM);
        return end < 0 ? holder : holder.substring(0, end);
    }

    /**
     * Releases a lock of this client in the session that holds it. MySQL cannot take a lock from any other session, so
     * otherwise this method kills the holder's connection, which frees all of that connection's locks.
     */
    @Override
    public boolean revoke(String name, String holder, long deadline) throws BackendException, InterruptedException {
        requireConnectionId(holder);
        String namedLock = names.namedLock(name);
        Request<Boolean> revocation = session -> {
            Optional<Owner> owner = ownerIfMatches(session, name, holder);
            if (owner.isEmpty()) {
                return false;
            }
            long connectionId = owner.get().connectionId();
            return connectionId == session.connectionId()
                    ? releaseOwn(session, namedLock)
                    : SessionTerminator.kill(session, MySqlDialect.killConnection(connectionId));
        };
        MySqlSession own = ownSession(namedLock, holder);
        return own != null
                ? context.runner().runInSession(own, "a revocation", deadline, revocation)
                : inAnySession("a revocation", deadline, revocation);
    }

    /** The server never sees a lease's ID, so the result "not held" could be wrong for one. */
    private static void requireConnectionId(String holder) throws BackendException {
        if (!holder.startsWith(CONNECTION)) {
            throw new BackendException(
                    BackendException.Kind.REFUSED,
                    "MySQL's named locks identify a holder only by its connection; to revoke by Lease.id(), move to"
                            + " the lease table, as docs/migration.md describes",
                    null);
        }
    }

    /** Returns the session of this client that holds the named lock, if the owner ID names its connection. */
    private @Nullable MySqlSession ownSession(String namedLock, String holder) {
        MySqlHold hold = context.holds().find(namedLock);
        if (hold == null) {
            return null;
        }
        String connection = CONNECTION + hold.session().connectionId();
        return (withoutAddress(holder) + ",").startsWith(connection + ",") ? hold.session() : null;
    }

    private boolean releaseOwn(MySqlSession session, String namedLock) throws SQLException {
        MySqlHold hold = context.holds().find(namedLock);
        if (hold == null || hold.session() != session) {
            return session.locks().unlock(namedLock);
        }
        // The holder is told before another client can get the lock.
        hold.reportLost(LeaseLoss.Cause.REVOKED, "the lock was revoked through this client");
        boolean released = session.locks().unlock(namedLock);
        context.holds().remove(hold);
        session.idleTimeout().followHolds();
        return released;
    }

    @Override
    public List<String> locksRevokedWith(String name, String holder, long deadline)
            throws BackendException, InterruptedException {
        TimeSource time = context.time();
        long now = time.nanoTime();
        long waitUntil = now + Math.min(3 * NamePublisher.DELAY, (deadline - now) / 2);
        while (true) {
            OtherLocks others = inAnySession("an inspection", deadline, session -> otherLocks(session, name, holder));
            if (!others.namesMissing() || Deadlines.hasPassed(time, waitUntil)) {
                return others.lines();
            }
            // The holder publishes the name of a new lock after a short delay.
            time.await(
                    new CompletableFuture<>(), Deadlines.earlier(waitUntil, time.nanoTime() + NamePublisher.DELAY / 2));
        }
    }

    private OtherLocks otherLocks(MySqlSession session, String name, String holder) throws SQLException {
        String target = names.namedLock(name);
        Optional<Owner> owner = ownerIfMatches(session, name, holder);
        if (owner.isEmpty() || ownSession(target, holder) != null) {
            return new OtherLocks(List.of(), false);
        }
        long connectionId = owner.get().connectionId();
        Optional<List<LockRow>> rows = readRows(session, "t.PROCESSLIST_ID=" + connectionId);
        if (rows.isEmpty()) {
            String warning = "any other lock of " + CONNECTION + connectionId + "; these cannot be listed without"
                    + " SELECT on an enabled performance_schema";
            return new OtherLocks(List.of(warning), false);
        }
        List<String> namedLocks = rows.get().stream()
                .filter(LockRow::granted)
                .map(LockRow::namedLock)
                .filter(other -> !other.equals(target) && !other.startsWith(MySqlNames.MARKER_PREFIX))
                .toList();
        Map<String, String> published = new HashMap<>();
        NamePublisher.read(session, connectionId).forEach(other -> published.put(names.namedLock(other), other));
        return new OtherLocks(
                namedLocks.stream()
                        .map(other -> published.getOrDefault(other, other + " (a hash; the name is not visible)"))
                        .sorted()
                        .toList(),
                !published.keySet().containsAll(namedLocks));
    }

    private <T> T inAnySession(String operation, long deadline, Request<T> request)
            throws BackendException, InterruptedException {
        return context.runner().runInAnySession(operation, StatementRunner.DEFAULT_LEASE, deadline, request);
    }

    private Optional<Owner> ownerIfMatches(MySqlSession session, String name, String holder) throws SQLException {
        String id = withoutAddress(holder);
        Optional<Owner> owner = owner(session, name, rowsOf(session, name))
                .filter(found -> found.ids().contains(id));
        if (owner.isEmpty() || id.equals(holder)) {
            return owner;
        }
        // Connection IDs start again after a restart, so another address means another holder.
        String given = holder.substring(id.length() + FROM.length());
        String actual = address(session, owner.get().connectionId());
        boolean same = actual.isEmpty() || (given + ":").startsWith(actual + ":") || actual.startsWith(given + ":");
        return same ? owner : Optional.empty();
    }

    private Optional<Owner> owner(MySqlSession session, String name, Optional<List<LockRow>> rows) throws SQLException {
        boolean fencing = context.settings().fencing();
        Long counter = fencing ? MySqlCounter.currentValue(session, MySqlNames.slot(name)) : null;
        Long connectionId = session.queryLong(MySqlDialect.selectOwner(names.namedLock(name)));
        if (connectionId == null) {
            return Optional.empty();
        }
        String connection = CONNECTION + connectionId;
        List<String> ids = new ArrayList<>();
        // Event IDs stay at 1 if performance_schema does not record statements.
        rows.orElse(List.of()).stream()
                .filter(row -> row.granted() && row.connectionId() == connectionId && row.eventId() > 1)
                .forEach(row -> ids.add(connection + ", event " + row.eventId()));
        if (counter != null) {
            ids.add(connection + ", counter " + counter);
        }
        ids.add(connection);
        return Optional.of(new Owner(connectionId, ids));
    }

    private Optional<List<LockRow>> rowsOf(MySqlSession session, String name) throws SQLException {
        return readRows(session, "m.OBJECT_NAME='" + names.namedLock(name) + "'");
    }

    /**
     * Returns the named locks that match a condition, or empty if they are not visible. The query also selects the
     * session's own marker: if that row is missing, {@code performance_schema} is not recording locks.
     */
    private static Optional<List<LockRow>> readRows(MySqlSession session, String condition) throws SQLException {
        String marker = session.marker();
        String query = "SELECT m.OBJECT_NAME, t.PROCESSLIST_ID, m.LOCK_STATUS, m.OWNER_EVENT_ID"
                + " FROM performance_schema.metadata_locks m"
                + " JOIN performance_schema.threads t ON t.THREAD_ID=m.OWNER_THREAD_ID"
                + " WHERE m.OBJECT_TYPE='USER LEVEL LOCK' AND m.LOCK_STATUS IN ('GRANTED','PENDING')"
                + " AND (" + condition + " OR m.OBJECT_NAME='" + marker + "') ORDER BY 2, 1";
        try (ResultSet result = session.statement().executeQuery(query)) {
            List<LockRow> rows = new ArrayList<>();
            while (result.next()) {
                rows.add(new LockRow(
                        result.getString(1),
                        result.getLong(2),
                        "GRANTED".equals(result.getString(3)),
                        result.getLong(4)));
            }
            return rows.removeIf(row -> row.namedLock().equals(marker)) ? Optional.of(rows) : Optional.empty();
        } catch (SQLException e) {
            MySqlErrors.rethrowIfTemporary(e);
            return Optional.empty();
        }
    }
}
