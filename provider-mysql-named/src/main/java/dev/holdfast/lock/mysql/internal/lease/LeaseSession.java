package dev.holdfast.lock.mysql.internal.lease;

import dev.holdfast.lock.Credentials;
import dev.holdfast.lock.mysql.internal.server.DriverObjects;
import dev.holdfast.lock.mysql.internal.server.JdbcSettings;
import dev.holdfast.lock.mysql.internal.server.MySqlDialect;
import dev.holdfast.lock.mysql.internal.server.MySqlErrors;
import dev.holdfast.lock.mysql.internal.server.MySqlProbe;
import dev.holdfast.lock.mysql.internal.server.SessionSchema;
import dev.holdfast.lock.mysql.internal.server.SessionVariables;
import dev.holdfast.lock.mysql.internal.server.SqlSession;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** A connection that is set up for the lease table. It holds no lock, and one thread at a time uses it. */
final class LeaseSession implements SqlSession {
    /** Unlike a SELECT, this statement omits the variables that a server does not have. */
    private static final String SHOW_VARIABLES = "SHOW SESSION VARIABLES WHERE Variable_name IN ("
            + "'version','server_uuid','server_id','hostname','port','datadir','log_bin','binlog_format',"
            + "'wsrep_on','wsrep_provider','wsrep_sync_wait','autocommit','transaction_isolation','tx_isolation',"
            + "'wsrep_dirty_reads','lock_wait_timeout','innodb_lock_wait_timeout','sql_safe_updates')";

    private final Connection connection;
    private final boolean borrowed;
    private final Credentials login;
    private final JdbcSettings earlier;
    private final Statement pooled;
    private final Statement statement;
    private final MySqlDialect dialect;
    private final String schema;
    private final boolean logsStatements;
    private final boolean galera;
    private final String server;
    private final String setVariables;
    private final String restoreVariables;

    // Guarded by the pool's mutex.
    long retireAt;
    boolean retired;

    /** Reads the session's settings. The caller aborts the connection if this constructor fails. */
    LeaseSession(Connection connection, boolean borrowed, Credentials login, long operationTimeout, long timeoutNanos)
            throws SQLException {
        this.connection = connection;
        this.borrowed = borrowed;
        this.login = login;
        earlier = JdbcSettings.replace(connection, JdbcSettings.millis(timeoutNanos));
        pooled = connection.createStatement();
        statement = DriverObjects.unwrap(pooled, Statement.class);
        try (ResultSet row = statement.executeQuery("SELECT " + SessionSchema.COLUMNS)) {
            row.next();
            schema = SessionSchema.read(row, 1);
        }
        Map<String, String> variables = MySqlProbe.readVariables(statement, SHOW_VARIABLES);
        String version = variables.getOrDefault("version", "");
        dialect = MySqlDialect.of(version);
        logsStatements = "ON".equals(variables.get("log_bin")) && "STATEMENT".equals(variables.get("binlog_format"));
        galera = MySqlProbe.isGalera(variables);
        server = galera ? "Galera" : MySqlProbe.serverUuid(variables);

        // The server must give up on a locked table before the client does, or abandoned sessions pile up there.
        String wait = Long.toString(SessionVariables.lockWaitSeconds(JdbcSettings.millis(operationTimeout)));
        Map<String, String> changes = new TreeMap<>();
        changes.put("lock_wait_timeout", wait);
        changes.put("innodb_lock_wait_timeout", wait);
        changes.put("autocommit", "ON");
        // That mode rejects an update that reads the result of a subquery, as a batch does.
        changes.put("sql_safe_updates", "OFF");
        // Only this level also locks the place of a floor row that does not exist yet.
        changes.put(dialect.isolationVariable(version), "REPEATABLE-READ");
        if (galera) {
            // A node must apply earlier commits first, or a release could miss a grant that another node made.
            changes.put("wsrep_sync_wait", "7");
            // With dirty reads, a node outside the majority would skip that wait, and confirm a revoked lease.
            changes.put("wsrep_dirty_reads", "OFF");
        }
        setVariables = setStatement(changes);
        variables.keySet().retainAll(changes.keySet());
        restoreVariables = setStatement(variables);
    }

    /** Sets the session's variables. From then on, a Galera node that is behind delays every query. */
    void configure() throws SQLException {
        statement.execute(setVariables);
    }

    /** The statements fail on a read-only server, so a replica must receive their rows instead of their text. */
    void requireRowLog() throws SQLException {
        if (logsStatements) {
            throw MySqlErrors.unusable(
                    "binlog_format is STATEMENT, which cannot replicate the lease table; set it to ROW or MIXED");
        }
    }

    private static String setStatement(Map<String, String> variables) {
        return variables.entrySet().stream()
                .map(each -> each.getKey() + "="
                        + (each.getValue().matches("\\w+") ? each.getValue() : "'" + each.getValue() + "'"))
                .collect(Collectors.joining(",", "SET SESSION ", ""));
    }

    /** Limits the wait for each response. */
    void setTimeout(long nanos) throws SQLException {
        connection.setNetworkTimeout(Runnable::run, JdbcSettings.millis(nanos));
    }

    /** Returns whether the error may come from a Galera node outside the majority, which reports a lock wait timeout. */
    boolean mayLackQuorum(SQLException e) {
        return galera && e.getErrorCode() == MySqlErrors.LOCK_WAIT_TIMEOUT;
    }

    /** Identifies the server. The nodes of a Galera cluster count as one server, because they share their leases. */
    String server() {
        return server;
    }

    /** Returns the client's credentials from just before the session connected. */
    Credentials login() {
        return login;
    }

    @Override
    public Statement statement() {
        return statement;
    }

    @Override
    public MySqlDialect dialect() {
        return dialect;
    }

    @Override
    public String schema() {
        return schema;
    }

    @Override
    public String url() throws SQLException {
        return String.valueOf(connection.getMetaData().getURL());
    }

    @Override
    public void close(long timeoutNanos) {
        try {
            setTimeout(timeoutNanos);
            if (borrowed) {
                statement.execute(restoreVariables);
                pooled.close();
                earlier.restore(connection);
            }
            connection.close();
        } catch (SQLException | RuntimeException | Error e) {
            abort();
        }
    }

    @Override
    public void abort() {
        SqlSession.abort(connection);
    }
}
