package dev.holdfast.lock.mysql.internal.lease;

import static dev.holdfast.lock.mysql.internal.lease.LeaseTable.ABOVE_FLOOR;
import static dev.holdfast.lock.mysql.internal.lease.LeaseTable.HELD;
import static dev.holdfast.lock.mysql.internal.lease.LeaseTable.NOW;
import static dev.holdfast.lock.mysql.internal.lease.LeaseTable.WRITABLE;
import static java.util.stream.Collectors.joining;

import dev.holdfast.lock.spi.support.PollingBackend.Grant;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.BitSet;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.StringJoiner;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.stream.IntStream;

/**
 * The statements that change several leases in one commit. They keep the rules of {@link LeaseTable}. None reports a busy
 * or lost lock: a request that a batch leaves out is sent alone.
 *
 * <p><b>Acquires.</b> A query proposes a token for each name whose row is free and not locked. The query may be stale,
 * because the insert tests the floor and every row again under their locks, and fails as a whole unless it can take all
 * names. The insert locks the floor first and then the rows in key order, so two batches cannot wait for each other. It
 * fails at the first held row, so it keeps no lease's row locked while it waits.
 *
 * <p><b>Releases and renewals</b> skip the rows that other transactions have locked. They never wait for a row, so they
 * cause no deadlock. The generated key has a bit for each row that the statement has changed.
 */
final class BatchStatements {
    /** The number of bits that a positive generated key can report, with room for drivers that count on from it. */
    static final int MAX_SIZE = 60;

    /** Tests the row {@code seen} without waiting. A missing row is not tested, so its gap is not locked. */
    private static final String LOCKED =
            "(SELECT 1 FROM holdfast_lease WHERE id = seen.id FOR UPDATE SKIP LOCKED) IS NULL";

    /** A lock that was held just now may have waiters, and a grant to one of them would fail the insert for all names. */
    private static final String IN_USE = "expires_at > " + NOW + " - INTERVAL 20000 MICROSECOND";

    record Take(String name, String owner, Duration lease) {}

    record Free(String name, String owner) {}

    record Extension(Grant grant, Duration lease) {}

    private final LeaseTable table;
    private final String clock;

    BatchStatements(LeaseTable table, boolean clockTokens) {
        this.table = table;
        this.clock = clockTokens ? LeaseTable.CLOCK_TOKEN : "1";
    }

    /** Returns the lowest possible token of each acquire whose row is neither in use nor locked. */
    Map<Take, Long> proposeTokens(Statement statement, List<Take> takes) throws SQLException {
        Map<String, Long> tokens = query(
                statement,
                "SELECT id, IF(" + IN_USE + " OR " + LOCKED + ", -1, token) FROM holdfast_lease seen WHERE "
                        + idIn(takes, Take::name) + " UNION ALL SELECT 'floor', token FROM holdfast_lease_floor");
        long floor = tokens.getOrDefault("'floor'", 0L);
        Map<Take, Long> proposals = new HashMap<>();
        for (Take take : takes) {
            long token = tokens.getOrDefault(table.id(take.name()), floor);
            if (token >= 0) {
                proposals.put(take, Math.max(token, floor) + 1);
            }
        }
        return proposals;
    }

    /** Takes all locks and returns their tokens, or fails and takes none. */
    Map<Take, OptionalLong> takeAll(Statement statement, Map<Take, Long> proposals) throws SQLException {
        List<Map.Entry<String, Take>> rows = proposals.keySet().stream()
                .map(take -> Map.entry(table.id(take.name()), take))
                .sorted(Map.Entry.comparingByKey())
                .toList();
        String lowest = "GREATEST(" + clock + ", " + Collections.min(proposals.values()) + ")";
        String mayStart = WRITABLE + " AND " + require(ABOVE_FLOOR + " <= " + lowest);
        StringJoiner values = new StringJoiner(",");
        for (Map.Entry<String, Take> row : rows) {
            Take take = row.getValue();
            String id = values.length() == 0 ? "IF(" + mayStart + ", " + row.getKey() + ", NULL)" : row.getKey();
            String token = "GREATEST(LAST_INSERT_ID(" + clock + "), " + proposals.get(take) + ")";
            values.add(table.row(id, take.name(), take.owner(), token, take.lease()));
        }
        statement.executeUpdate(
                LeaseTable.INSERT + values + " ON DUPLICATE KEY UPDATE token = IF("
                        + require("NOT " + HELD + " AND token < VALUES(token)") + ", VALUES(token), token),"
                        + " owner = VALUES(owner), expires_at = VALUES(expires_at)",
                Statement.RETURN_GENERATED_KEYS);
        long clockToken = LeaseTable.generatedKey(statement);
        Map<Take, OptionalLong> tokens = new HashMap<>();
        proposals.forEach((take, token) -> tokens.put(take, OptionalLong.of(Math.max(clockToken, token))));
        return tokens;
    }

    /** Is true if the condition is, and otherwise fails the statement with an overflow. */
    private static String require(String condition) {
        return "~0 + (NOT (" + condition + ")) > 0";
    }

    /** Returns the locks that the statement has freed. */
    List<Free> free(Statement statement, List<Free> locks) throws SQLException {
        String request = cases(
                locks.size(),
                i -> table.heldBy(locks.get(i).name(), locks.get(i).owner()) + " THEN " + i);
        return updateUnlocked(statement, locks, idIn(locks, Free::name), request, LeaseTable.FREE);
    }

    /** Returns the leases that the statement has extended. */
    List<Extension> extend(Statement statement, List<Extension> leases) throws SQLException {
        String request = cases(leases.size(), i -> table.heldBy(leases.get(i).grant()) + " THEN " + i);
        String expiry = cases(
                leases.size(),
                i -> "request = " + i + " THEN "
                        + LeaseTable.extended(leases.get(i).lease()));
        return updateUnlocked(
                statement, leases, idIn(leases, each -> each.grant().name()), request, "expires_at = " + expiry);
    }

    /** Updates the unlocked rows for which {@code index} selects a request, and returns those requests. */
    private static <Q> List<Q> updateUnlocked(
            Statement statement, List<Q> requests, String rows, String index, String assignments) throws SQLException {
        // The limit and the window make the server finish these queries first, so it updates only rows that it has
        // locked.
        String locked = "SELECT id, " + index + " AS request FROM holdfast_lease FORCE INDEX (PRIMARY) WHERE "
                + WRITABLE + " AND " + rows + " LIMIT " + MAX_SIZE + " FOR UPDATE SKIP LOCKED";
        String held = "SELECT id, request, BIT_OR(1 << request) OVER () AS bits FROM (" + locked
                + ") locked WHERE request IS NOT NULL";
        String sql = "UPDATE (" + held + ") held STRAIGHT_JOIN holdfast_lease FORCE INDEX (PRIMARY)"
                + " ON holdfast_lease.id = held.id SET token = token + 0 * LAST_INSERT_ID(bits), " + assignments;
        long bits = LeaseTable.writeWithKey(statement, sql) == 0 ? 0 : LeaseTable.generatedKey(statement);
        return BitSet.valueOf(new long[] {bits}).stream()
                .mapToObj(requests::get)
                .toList();
    }

    /**
     * Returns the leases that a request of their own can decide without a long wait. That includes a revoked lease whose
     * row the next holder has locked, because a caller that is about to commit must learn of the loss.
     */
    List<Extension> findUnblocked(Statement statement, List<Extension> leases) throws SQLException {
        Map<String, Long> blocked = query(
                statement,
                "SELECT id, token FROM holdfast_lease seen WHERE "
                        + idIn(leases, each -> each.grant().name()) + " AND " + HELD + " AND " + LOCKED);
        return leases.stream()
                .filter(each -> !Objects.equals(
                        blocked.get(table.id(each.grant().name())), each.grant().token()))
                .toList();
    }

    /** Returns the second column of each row by the literal of its first. */
    private static Map<String, Long> query(Statement statement, String sql) throws SQLException {
        Map<String, Long> values = new HashMap<>();
        try (ResultSet rows = statement.executeQuery(sql)) {
            while (rows.next()) {
                values.put("'" + rows.getString(1) + "'", rows.getLong(2));
            }
        }
        return values;
    }

    private <Q> String idIn(List<Q> requests, Function<Q, String> name) {
        return requests.stream().map(name).map(table::id).collect(joining(",", "id IN (", ")"));
    }

    private static String cases(int count, IntFunction<String> branch) {
        return IntStream.range(0, count).mapToObj(branch).collect(joining(" WHEN ", "CASE WHEN ", " END"));
    }
}
