package dev.holdfast.lock.mysql.internal.server;

import dev.holdfast.lock.LockConfigurationException;
import java.math.BigDecimal;
import java.sql.SQLException;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * The SQL for sessions and named locks, including timeouts and cancellation, on MySQL and on MariaDB.
 *
 * <p>Named locks are hashes or UUIDs that this package generates, so they are safe to embed as literals. A
 * <em>guarded</em> statement acts only in the expected session and on a writable server; {@link #checkGuard} interprets
 * its result.
 */
public enum MySqlDialect {
    /** Aurora readers set only innodb_read_only. Setting super_read_only also sets read_only. */
    MYSQL("MySQL", 8, 0, "(@@global.read_only OR @@global.innodb_read_only)"),
    /** The variable read_only is compared as text, because it is an enumeration from MariaDB 12 on. */
    MARIADB("MariaDB", 10, 11, "(CAST(@@global.read_only AS CHAR) NOT IN ('0','OFF') OR @@global.innodb_read_only)");

    public static final String RELEASE_ALL = "DO RELEASE_ALL_LOCKS()";
    /** Stands for NULL in the results of {@link #getLocks} and {@link #releaseLocks}. */
    public static final char NULL_RESULT = '2';

    static final String NAMES_VARIABLE = "holdfast_locks";
    static final String SESSION_VARIABLE = "@holdfast_session";

    private static final int WRONG_SESSION = -1;
    private static final int NOT_WRITABLE = -2;

    private static final Pattern VERSION = Pattern.compile("(\\d{1,4})\\.(\\d{1,4})\\..*", Pattern.DOTALL);
    /** MariaDB 10 puts this in front of its version in the handshake. */
    private static final String MARIADB_PREFIX = "5.5.5-";

    private final String product;
    private final int oldestMajor;
    private final int oldestMinor;
    private final String readOnly;

    MySqlDialect(String product, int oldestMajor, int oldestMinor, String readOnly) {
        this.product = product;
        this.oldestMajor = oldestMajor;
        this.oldestMinor = oldestMinor;
        this.readOnly = readOnly;
    }

    /**
     * Returns the dialect of a server.
     *
     * @param version the version in the server's handshake, or its variable {@code version}
     * @throws LockConfigurationException if the server speaks the protocol, but its named locks behave differently
     */
    public static MySqlDialect of(String version) {
        String lowerCase = version.toLowerCase(Locale.ROOT);
        if (lowerCase.contains("tidb")) {
            throw unsupported("TiDB (version " + version + "), whose named locks behave differently");
        }
        MySqlDialect dialect = lowerCase.contains("mariadb") ? MARIADB : MYSQL;
        String number = version.startsWith(MARIADB_PREFIX) && dialect == MARIADB
                ? version.substring(MARIADB_PREFIX.length())
                : version;
        if (isBefore(number, dialect.oldestMajor, dialect.oldestMinor)) {
            throw unsupported(dialect.product + " " + version);
        }
        return dialect;
    }

    private static LockConfigurationException unsupported(String server) {
        return new LockConfigurationException(
                "The server is not supported",
                List.of("the server is " + server + "; use " + MYSQL.supported() + ", or " + MARIADB.supported()));
    }

    private String supported() {
        return product + " " + oldestMajor + "." + oldestMinor + " or newer";
    }

    String product() {
        return product;
    }

    /** Returns whether the version is older than the given one, or cannot be parsed. */
    static boolean isBefore(String version, int major, int minor) {
        Matcher numbers = VERSION.matcher(version);
        if (!numbers.matches()) {
            return true;
        }
        int actualMajor = Integer.parseInt(numbers.group(1));
        return actualMajor < major || (actualMajor == major && Integer.parseInt(numbers.group(2)) < minor);
    }

    /** Returns the name of the variable with the isolation level, which MariaDB changed in 11.1. */
    public String isolationVariable(String version) {
        return this == MARIADB && isBefore(version.replace(MARIADB_PREFIX, ""), 11, 1)
                ? "tx_isolation"
                : "transaction_isolation";
    }

    /** Takes a new session's marker lock, and reads its ID, the owner of another marker, and further columns. */
    public static String openSession(String marker, String otherMarker, String columns) {
        return "SELECT GET_LOCK('" + marker + "',0),CONNECTION_ID(),IS_USED_LOCK('" + otherMarker + "')," + columns;
    }

    /** Stores a list of Base64-encoded lock names in the session. */
    public static String setLockNames(String encoded) {
        return "SET @" + NAMES_VARIABLE + "='" + encoded + "'";
    }

    public static String selectLockNames(long connectionId) {
        return "SELECT VARIABLE_VALUE FROM performance_schema.user_variables_by_thread"
                + " JOIN performance_schema.threads USING (THREAD_ID)"
                + " WHERE PROCESSLIST_ID=" + connectionId + " AND VARIABLE_NAME='" + NAMES_VARIABLE + "'";
    }

    public static String setIdleTimeout(int seconds) {
        return "SET SESSION wait_timeout=" + seconds;
    }

    /** Returns the condition that the session with this identity runs the statement. */
    public static String isSession(long identity) {
        return SESSION_VARIABLE + "=" + identity;
    }

    /** Returns the condition that the current session holds the named lock. */
    public static String holds(String namedLock) {
        return "IS_USED_LOCK('" + namedLock + "')=CONNECTION_ID()";
    }

    /** Selects the ID of the connection that holds the named lock, or NULL. */
    public static String selectOwner(String namedLock) {
        return "SELECT IS_USED_LOCK('" + namedLock + "')";
    }

    /** Selects one digit for each named lock, which is 1 if any session holds it. */
    public static String selectTaken(List<String> namedLocks) {
        return namedLocks.stream()
                .map(namedLock -> "IS_USED_LOCK('" + namedLock + "') IS NOT NULL")
                .collect(Collectors.joining(",", "SELECT CONCAT(", ") AS results"));
    }

    /**
     * Returns a guarded {@code GET_LOCK}. On MySQL its own timeout counts whole seconds, so waits of two seconds or
     * more are rounded down, and shorter ones end with error 3024.
     *
     * @param operand a quoted named lock, or a parameter marker
     */
    public String getLock(long identity, String operand, long waitMillis) {
        if (this == MARIADB && waitMillis > 0) {
            // A global max_statement_time would end the wait with NULL, as KILL QUERY does. The prefix is in an
            // executable comment because Connector/J refuses to run a query that starts with SET.
            return "/*M! SET STATEMENT max_statement_time=0 FOR */ SELECT "
                    + guarded(identity, "GET_LOCK(" + operand + "," + BigDecimal.valueOf(waitMillis, 3) + ")");
        }
        boolean wholeSeconds = waitMillis == 0 || waitMillis >= 2000;
        String hint = wholeSeconds ? "" : "/*+ MAX_EXECUTION_TIME(" + waitMillis + ") */ ";
        long seconds = wholeSeconds ? waitMillis / 1000 : 3600;
        return "SELECT " + hint + guarded(identity, "GET_LOCK(" + operand + "," + seconds + ")");
    }

    /** Returns a guarded {@code RELEASE_LOCK} for a quoted named lock or a parameter marker. */
    public String releaseLock(long identity, String operand) {
        return "SELECT " + guarded(identity, "RELEASE_LOCK(" + operand + ")");
    }

    /** Returns a guarded query that tries each named lock without waiting, and selects one digit for each. */
    public String getLocks(long identity, List<String> namedLocks) {
        return forEach(identity, namedLocks, "GET_LOCK('", "',0)");
    }

    /** Returns a guarded query that releases each named lock, and selects one digit for each. */
    public String releaseLocks(long identity, List<String> namedLocks) {
        return forEach(identity, namedLocks, "RELEASE_LOCK('", "')");
    }

    private String forEach(long identity, List<String> namedLocks, String before, String after) {
        String results = namedLocks.stream()
                .map(namedLock -> "IFNULL(" + before + namedLock + after + "," + NULL_RESULT + ")")
                .collect(Collectors.joining(",", "CONCAT(", ")"));
        return "SELECT " + guarded(identity, results) + " AS results";
    }

    /** Selects the result of the guard, followed by one column per named lock that is 1 if the session holds it. */
    public String checkOwnership(long identity, List<String> namedLocks) {
        StringBuilder query = new StringBuilder("SELECT ").append(guarded(identity, "1"));
        namedLocks.forEach(namedLock -> query.append(',').append(holds(namedLock)));
        return query.toString();
    }

    /** Returns a query whose result {@link #checkGuard} refuses if it ran in another session. */
    public String checkSession(long identity) {
        return "SELECT IF(" + isSession(identity) + ",1," + WRONG_SESSION + ")";
    }

    private String guarded(long identity, String expression) {
        return "IF(" + isSession(identity) + ",IF(" + readOnly + "," + NOT_WRITABLE + "," + expression + "),"
                + WRONG_SESSION + ")";
    }

    /** Throws if the result of a guarded statement says that its guard failed. */
    public static void checkGuard(long result) throws SQLException {
        if (result == WRONG_SESSION) {
            throw MySqlErrors.wrongSession();
        }
        if (result == NOT_WRITABLE) {
            throw MySqlErrors.readOnly();
        }
    }

    public static String killConnection(long connectionId) {
        return "KILL " + connectionId;
    }

    public static String killQuery(long connectionId) {
        return "KILL QUERY " + connectionId;
    }
}
