package dev.holdfast.lock.mysql.internal.server;

import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.mysql.internal.server.MySqlSettings.Assumption;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A snapshot of a server's configuration and of its part in replication.
 *
 * @param variables the relevant global variables, by lower-case name
 * @param schema the session's schema, or an empty string
 * @param replication what the user may see of replication
 * @param semiSync the state of semisynchronous replication, which is read only for {@code assume=lossless-failover}
 * @param routing how the JDBC URL chooses a server
 */
public record MySqlProbe(
        Map<String, String> variables,
        String schema,
        ReplicationProbe replication,
        SemiSync semiSync,
        JdbcRouting routing) {
    private static final String SHOW_VARIABLES = "SHOW GLOBAL VARIABLES WHERE Variable_name IN ("
            + "'version','server_uuid','aurora_version','read_only','super_read_only','innodb_read_only',"
            + "'innodb_flush_log_at_trx_commit','sync_binlog','log_bin','binlog_format',"
            + "'rpl_semi_sync_source_timeout','rpl_semi_sync_source_wait_no_replica','rpl_semi_sync_source_wait_point',"
            + "'rpl_semi_sync_master_enabled','rpl_semi_sync_source_enabled','group_replication_group_name',"
            + "'group_replication_single_primary_mode','wsrep_on','wsrep_provider','ndb_connectstring',"
            + "'rpl_semi_sync_slave_enabled','server_id','hostname','port','datadir')";

    /** The supported versions of MariaDB that may lack the fix for MDEV-33465. */
    private static final String BEFORE_ROLE_OPTION =
            "(10\\.11\\.[0-8]|11\\.[0-3]\\.\\d+|11\\.4\\.[0-2]|11\\.5\\.[01])-.*";

    /** Probes the session's server. Only the replication state needs privileges. */
    public static MySqlProbe read(SqlSession session, MySqlSettings settings) throws SQLException {
        Map<String, String> variables = readVariables(session.statement(), SHOW_VARIABLES);
        String version = variables.getOrDefault("version", "");
        if (MySqlDialect.of(version) != session.dialect()) {
            throw new LockConfigurationException(
                    "The server is not supported",
                    List.of("the handshake announced " + session.dialect().product() + ", but the server's version is "
                            + version + "; connect without a proxy that changes the version"));
        }
        ReplicationProbe replication = session.dialect() == MySqlDialect.MARIADB
                ? ReplicationProbe.readMariaDb(session)
                : ReplicationProbe.readMySql(session, version, serverUuid(variables), isTrue(variables.get("log_bin")));
        SemiSync semiSync = settings.assumes(Assumption.LOSSLESS_FAILOVER) && session.dialect() == MySqlDialect.MYSQL
                ? SemiSync.probe(session, version, serverUuid(variables))
                : SemiSync.UNKNOWN;
        MySqlProbe probe =
                new MySqlProbe(variables, session.schema(), replication, semiSync, JdbcRouting.of(session.url()));
        // A read-only server is refused anyway. Any Galera node may answer, and one that is behind delays a SELECT.
        if (!probe.isReadOnly() && !isGalera(variables)) {
            probe.requirePrimary(session);
        }
        return probe;
    }

    /**
     * Throws unless the variables are those of the server to which a proxy sends locking reads, and so the writes.
     *
     * <p>A transaction would keep the whole probe on that server. However, a server that kills idle transactions would
     * then free the named locks of a client that pauses during a probe.
     */
    private void requirePrimary(SqlSession session) throws SQLException {
        Long primary = SqlSession.firstLong(session.statement().executeQuery("SELECT @@global.server_id FOR UPDATE"));
        if (!variable("server_id").equals(String.valueOf(primary))) {
            throw MySqlErrors.notPrimary("one connection reached the servers with server_id " + variable("server_id")
                    + " and " + primary + "; a proxy must send every statement to the primary");
        }
    }

    /** Runs a {@code SHOW VARIABLES}, and returns a modifiable map with lower-case names. */
    public static Map<String, String> readVariables(Statement statement, String query) throws SQLException {
        Map<String, String> variables = new TreeMap<>();
        try (ResultSet rows = statement.executeQuery(query)) {
            while (rows.next()) {
                variables.put(rows.getString(1).toLowerCase(Locale.ROOT), String.valueOf(rows.getString(2)));
            }
        }
        return variables;
    }

    private static boolean isTrue(@Nullable String value) {
        return "ON".equalsIgnoreCase(value) || "1".equals(value);
    }

    /** Returns a variable's value, or an empty string if the server does not have it. */
    String variable(String name) {
        return variables.getOrDefault(name, "");
    }

    boolean isOn(String name) {
        return isTrue(variables.get(name));
    }

    MySqlDialect dialect() {
        return MySqlDialect.of(variable("version"));
    }

    public String serverUuid() {
        return serverUuid(variables);
    }

    /** Returns a value that differs between servers and survives a restart. MariaDB has no {@code server_uuid}. */
    public static String serverUuid(Map<String, String> variables) {
        return MySqlDialect.of(variables.getOrDefault("version", "")) == MySqlDialect.MARIADB
                ? Stream.of("server_id", "hostname", "port", "datadir")
                        .map(name -> variables.getOrDefault(name, ""))
                        .collect(Collectors.joining("/"))
                : variables.getOrDefault("server_uuid", "");
    }

    /** Returns whether Galera certifies and replicates the server's commits. */
    public static boolean isGalera(Map<String, String> variables) {
        return !Set.of("", "none").contains(variables.getOrDefault("wsrep_provider", ""))
                && isTrue(variables.getOrDefault("wsrep_on", "ON"));
    }

    public boolean isReadOnly() {
        // MariaDB 12 has further read-only modes besides ON.
        return !Set.of("", "OFF", "0").contains(variable("read_only"))
                || isOn("super_read_only")
                || isOn("innodb_read_only");
    }

    /**
     * Returns the setting with which MariaDB recovers from a crash as a replica, if any. Such a recovery rolls back the
     * commits that only the binary log has recorded, because it expects to receive them again from a source.
     */
    Optional<String> replicaRecovery() {
        if (replication.replicaRole()) {
            return Optional.of("init-rpl-role is SLAVE");
        }
        return isOn("rpl_semi_sync_slave_enabled") && variable("version").matches(BEFORE_ROLE_OPTION)
                ? Optional.of("rpl_semi_sync_slave_enabled is ON in a version with MDEV-33465")
                : Optional.empty();
    }

    boolean isAurora() {
        return !variable("aurora_version").isEmpty();
    }

    boolean isClusterMember() {
        return isGroupMember() || multiWriterCluster().isPresent();
    }

    private boolean isGroupMember() {
        return !variable("group_replication_group_name").isEmpty();
    }

    /** Returns the kind of multi-writer cluster that the server belongs to, if any. */
    Optional<String> multiWriterCluster() {
        if (isGroupMember() && !isTrue(variables.getOrDefault("group_replication_single_primary_mode", "ON"))) {
            return Optional.of("a multi-primary replication group");
        }
        // Some Galera builds have wsrep_on only as a session variable.
        if (isOn("wsrep_on") || !Set.of("", "none").contains(variable("wsrep_provider"))) {
            return Optional.of("a Galera cluster");
        }
        return variable("ndb_connectstring").isEmpty() ? Optional.empty() : Optional.of("an NDB cluster");
    }
}
