package dev.holdfast.lock.mysql.internal.server;

import java.sql.ResultSet;
import java.sql.SQLException;
import java.time.Duration;
import java.util.Locale;
import java.util.Optional;

/**
 * The state of semisynchronous replication on a MySQL source, as one session sees it.
 *
 * <p>A commit returns when a replica has acknowledged it, or when the source falls back to asynchronous replication.
 * Only the counter {@code Rpl_semi_sync_source_no_tx} tells the two apart, because the status turns on again before the
 * replica has acknowledged the backlog. A token is therefore on a replica if this state was lossless before its commit
 * and is unchanged after it. The exception is a commit while the plugin is disabled, which nothing counts, if the
 * plugin is enabled again before the second reading.
 *
 * @param rowLogged whether the session writes rows to the binary log; replaying the text of an increment changes
 *     nothing, because it requires the named lock
 * @param active whether commits wait for a replica
 * @param unacknowledged the number of commits that no replica acknowledged
 */
public record SemiSync(boolean rowLogged, boolean active, long unacknowledged) {
    static final SemiSync UNKNOWN = new SemiSync(false, false, 0);

    /** A source with a shorter timeout is expected to fall back whenever its replica restarts. */
    private static final long MIN_TIMEOUT_MILLIS = Duration.ofHours(1).toMillis();

    /** Every user may read this table, also with {@code performance_schema} disabled. */
    private static final String QUERY = "SELECT @@session.sql_log_bin AND @@session.binlog_format='ROW',"
            + "MAX(VARIABLE_NAME LIKE '%status' AND VARIABLE_VALUE='ON'),"
            + "MAX(IF(VARIABLE_NAME LIKE '%no_tx',VARIABLE_VALUE,NULL)),@@server_uuid"
            + " FROM performance_schema.global_status"
            + " WHERE VARIABLE_NAME IN ('Rpl_semi_sync_source_status','Rpl_semi_sync_source_no_tx')";

    /** Reads the state for a probe, which also checks the filters of the binary log. They change only at a restart. */
    static SemiSync probe(SqlSession session, String version, String serverUuid) throws SQLException {
        return logsSchema(session, version) ? read(session, serverUuid) : UNKNOWN;
    }

    /** A commit that a filter keeps out of the log waits for no replica, and no counter reveals that. */
    private static boolean logsSchema(SqlSession session, String version) throws SQLException {
        String query = MySqlDialect.isBefore(version, 8, 4) ? "SHOW MASTER STATUS" : "SHOW BINARY LOG STATUS";
        try (ResultSet row = session.statement().executeQuery(query)) {
            if (!row.next()) {
                return false;
            }
            // The filter "a,b" matches neither schema, but is shown like the two filters "a" and "b".
            String only = row.getString("Binlog_Do_DB");
            String ignored = "," + row.getString("Binlog_Ignore_DB") + ",";
            return (only.isEmpty() || only.equals(session.schema()))
                    && !ignored.toLowerCase(Locale.ROOT)
                            .contains("," + session.schema().toLowerCase(Locale.ROOT) + ",");
        } catch (SQLException e) {
            MySqlErrors.rethrowIfTemporary(e);
            return false;
        }
    }

    /** Returns the state of the given server, or {@link #UNKNOWN} if a proxy sent the query to another one. */
    public static SemiSync read(SqlSession session, String serverUuid) throws SQLException {
        try (ResultSet row = session.statement().executeQuery(QUERY)) {
            row.next();
            return serverUuid.equals(row.getString(4))
                    ? new SemiSync(row.getBoolean(1), row.getBoolean(2), row.getLong(3))
                    : UNKNOWN;
        } catch (SQLException e) {
            MySqlErrors.rethrowIfTemporary(e);
            return UNKNOWN;
        }
    }

    /** Returns why a replica may lack committed tokens, with the remedy; empty if replication is lossless. */
    static Optional<String> obstacle(MySqlProbe probe) {
        if (probe.dialect() != MySqlDialect.MYSQL || probe.isAurora() || probe.isClusterMember()) {
            return Optional.of("the client can verify only MySQL's semisynchronous replication");
        }
        if (!probe.isOn("log_bin") || !probe.semiSync().rowLogged()) {
            return Optional.of("tokens may not be written to the binary log as rows; set log_bin and binlog_format ROW,"
                    + " remove binlog-do-db and binlog-ignore-db, and grant REPLICATION CLIENT, which shows these filters;"
                    + " a proxy must send every statement to the primary");
        }
        if (!probe.isOn("rpl_semi_sync_source_enabled") || !probe.semiSync().active()) {
            return Optional.of("commits do not wait for a replica; set rpl_semi_sync_source_enabled ON, and connect a"
                    + " semisynchronous replica");
        }
        String timeout = probe.variable("rpl_semi_sync_source_timeout");
        boolean patient = timeout.matches("\\d{1,18}") && Long.parseLong(timeout) >= MIN_TIMEOUT_MILLIS;
        if (!patient || !probe.isOn("rpl_semi_sync_source_wait_no_replica")) {
            return Optional.of(
                    "the source soon stops waiting for an absent replica; set rpl_semi_sync_source_timeout to "
                            + MIN_TIMEOUT_MILLIS + " or more, and rpl_semi_sync_source_wait_no_replica ON");
        }
        return probe.variable("rpl_semi_sync_source_wait_point").equals("AFTER_SYNC")
                ? Optional.empty()
                : Optional.of("commits are visible before a replica has them; set rpl_semi_sync_source_wait_point"
                        + " AFTER_SYNC");
    }
}
