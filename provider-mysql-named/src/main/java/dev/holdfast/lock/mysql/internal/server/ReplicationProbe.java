package dev.holdfast.lock.mysql.internal.server;

import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * The evidence that a server replicates from a source or to replicas. A query that the user may not run yields
 * "unknown", never "none".
 *
 * @param upstream whether the server is a replica
 * @param replicas the number of connected replicas, or {@link #UNKNOWN}
 * @param wasReplica whether replication has been configured or stopped since the server started. A replica that has
 *     restarted needs no new configuration, but its promotion stops replication
 * @param hadReplica whether a replica is known to have connected since the server started
 * @param copied whether a backup tool has run since the server started, or another program reads the binary log
 * @param replicaRole whether MariaDB was started with {@code init-rpl-role=SLAVE}
 */
record ReplicationProbe(
        Upstream upstream, int replicas, boolean wasReplica, boolean hadReplica, boolean copied, boolean replicaRole) {
    static final int UNKNOWN = -1;

    /** SHOW RELAYLOG EVENTS needs a channel name, so the server has a named channel. */
    private static final int MULTIPLE_CHANNELS = 3079;

    /** The state of replication into the server. */
    enum Upstream {
        NONE,
        /** A source is configured. Replication is stopped, or the user may not see whether it runs. */
        CONFIGURED,
        RUNNING,
        UNKNOWN
    }

    static ReplicationProbe readMySql(SqlSession session, String version, String serverUuid, boolean binaryLog)
            throws SQLException {
        // MySQL 8.4 removed the old statement names, and early 8.0 releases lack the new ones.
        boolean oldNames = MySqlDialect.isBefore(version, 8, 4);
        int readers = binaryLog ? countLogReaders(session, serverUuid) : 0;
        int replicas = binaryLog ? countReplicas(session, serverUuid, oldNames, readers) : 0;
        boolean wasReplica = hasStatus(
                session, "'Com_change_master','Com_change_replication_source','Com_slave_stop','Com_replica_stop'");
        boolean hadReplica = binaryLog
                && replicas == 0
                && selectCount(
                                session,
                                serverUuid,
                                "COUNT(*) FROM performance_schema.events_statements_summary_global_by_event_name"
                                        + " WHERE EVENT_NAME LIKE 'statement/com/Register %' AND COUNT_STAR>0")
                        > 0;
        // The second counter exists in Percona Server.
        boolean copied = readers > Math.max(0, replicas)
                || hasStatus(session, "'Com_lock_instance','Com_lock_tables_for_backup'");
        return new ReplicationProbe(readUpstream(session, oldNames), replicas, wasReplica, hadReplica, copied, false);
    }

    /** MariaDB counts replicas in status variables, so only a stopped replication source needs a privilege. */
    static ReplicationProbe readMariaDb(SqlSession session) throws SQLException {
        Map<String, Long> status = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
        boolean replicaRole = false;
        try (ResultSet rows = session.statement()
                .executeQuery(
                        "SHOW GLOBAL STATUS WHERE Variable_name IN ('Rpl_status','Slaves_connected','Slave_connections',"
                                + "'Slaves_running','Com_change_master','Com_stop_slave','Com_stop_all_slaves','Com_backup')")) {
            while (rows.next()) {
                if (rows.getString(1).equalsIgnoreCase("Rpl_status")) {
                    // Replication moves the status among these three. Without the role, it stays AUTH_MASTER.
                    replicaRole = String.valueOf(rows.getString(2)).matches("IDLE_SLAVE|ACTIVE_SLAVE|LOST_SOLDIER");
                } else {
                    status.put(rows.getString(1), rows.getLong(2));
                }
            }
        }
        Upstream upstream = Upstream.RUNNING;
        if (status.getOrDefault("Slaves_running", 0L) == 0) {
            int sources = countRows(session, "SHOW ALL SLAVES STATUS");
            upstream = sources == UNKNOWN ? Upstream.UNKNOWN : sources > 0 ? Upstream.CONFIGURED : Upstream.NONE;
        }
        return new ReplicationProbe(
                upstream,
                status.getOrDefault("Slaves_connected", (long) UNKNOWN).intValue(),
                Stream.of("Com_change_master", "Com_stop_slave", "Com_stop_all_slaves")
                        .anyMatch(name -> status.getOrDefault(name, 0L) > 0),
                status.getOrDefault("Slave_connections", 0L) > 0,
                status.getOrDefault("Com_backup", 0L) > 0,
                replicaRole);
    }

    /**
     * Listing replicas needs REPLICATION SLAVE, which also lets a user read all data from the binary log. Without it,
     * this method counts the readers of the log that have announced a server UUID, which backup and change capture tools
     * do not do. If the user may not see that either, every reader counts.
     */
    private static int countReplicas(SqlSession session, String serverUuid, boolean oldNames, int readers)
            throws SQLException {
        int listed = countRows(session, oldNames ? "SHOW SLAVE HOSTS" : "SHOW REPLICAS");
        if (listed == 0 && readers != 0) {
            // The empty list may be a replica's. This query needs no privilege, and reveals a proxy that reads there.
            return selectCount(session, serverUuid, "0");
        }
        if (listed != UNKNOWN || readers <= 0) {
            return listed != UNKNOWN ? listed : readers;
        }
        int announced = selectCount(
                session,
                serverUuid,
                "COUNT(DISTINCT THREAD_ID) FROM performance_schema.user_variables_by_thread"
                        + " WHERE VARIABLE_NAME IN ('replica_uuid','slave_uuid')");
        return announced == UNKNOWN ? readers : announced;
    }

    private static int countLogReaders(SqlSession session, String serverUuid) throws SQLException {
        // The sum is NULL if performance_schema is disabled.
        int senders = selectCount(
                session, serverUuid, "SUM(PROCESSLIST_COMMAND LIKE 'Binlog Dump%') FROM performance_schema.threads");
        return senders == UNKNOWN || hasStatus(session, "'Performance_schema_thread_instances_lost'")
                ? UNKNOWN
                : senders;
    }

    /**
     * Selects a count of replicas or of their traces. If a proxy sends the query to another server, the result says
     * nothing about the probed one, and the other server counts as its replica.
     */
    private static int selectCount(SqlSession session, String serverUuid, String count) throws SQLException {
        try (ResultSet row = session.statement().executeQuery("SELECT @@server_uuid," + count)) {
            row.next();
            if (!serverUuid.equals(row.getString(1))) {
                return 1;
            }
            return row.getObject(2) == null ? UNKNOWN : row.getInt(2);
        } catch (SQLException e) {
            MySqlErrors.rethrowIfTemporary(e);
            return UNKNOWN;
        }
    }

    /** Returns whether any of these quoted status counters is above zero. Needs no privilege. */
    private static boolean hasStatus(SqlSession session, String names) throws SQLException {
        return countRows(session, "SHOW GLOBAL STATUS WHERE Value<>'0' AND Variable_name IN (" + names + ")") > 0;
    }

    private static int countRows(SqlSession session, String query) throws SQLException {
        try (ResultSet rows = session.statement().executeQuery(query)) {
            int count = 0;
            while (rows.next()) {
                count++;
            }
            return count;
        } catch (SQLException e) {
            MySqlErrors.rethrowIfTemporary(e);
            return UNKNOWN;
        }
    }

    /** Needs the privilege REPLICATION CLIENT, and falls back to the relay log without it. */
    private static Upstream readUpstream(SqlSession session, boolean oldNames) throws SQLException {
        String role = oldNames ? "Slave" : "Replica";
        try (ResultSet channels = session.statement().executeQuery("SHOW " + role + " STATUS")) {
            Upstream upstream = Upstream.NONE;
            while (channels.next()) {
                // Every member of a replication group has these channels, the primary included.
                if (String.valueOf(channels.getString("Channel_Name")).startsWith("group_replication_")) {
                    continue;
                }
                if ("Yes".equals(channels.getString(role + "_IO_Running"))) {
                    return Upstream.RUNNING;
                }
                upstream = Upstream.CONFIGURED;
            }
            return upstream;
        } catch (SQLException e) {
            MySqlErrors.rethrowIfTemporary(e);
            return readRelayLog(session);
        }
    }

    /** Needs the privilege REPLICATION SLAVE. Only a server with a configured source has a relay log. */
    private static Upstream readRelayLog(SqlSession session) throws SQLException {
        try (ResultSet events = session.statement().executeQuery("SHOW RELAYLOG EVENTS LIMIT 1")) {
            return events.next() ? Upstream.CONFIGURED : Upstream.NONE;
        } catch (SQLException e) {
            MySqlErrors.rethrowIfTemporary(e);
            return e.getErrorCode() == MULTIPLE_CHANNELS ? Upstream.CONFIGURED : Upstream.UNKNOWN;
        }
    }
}
