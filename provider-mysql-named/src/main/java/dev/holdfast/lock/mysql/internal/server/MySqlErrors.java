package dev.holdfast.lock.mysql.internal.server;

import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.BackendException.Kind;
import java.io.EOFException;
import java.net.ConnectException;
import java.net.SocketException;
import java.net.SocketTimeoutException;
import java.sql.SQLException;
import java.sql.SQLTransientConnectionException;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/** Classifies JDBC failures and turns them into {@link BackendException}s. The numbers are server error codes. */
public final class MySqlErrors {
    public static final int NO_SUCH_TABLE = 1146;
    public static final int NO_SUCH_THREAD = 1094;
    public static final int LOCK_WAIT_TIMEOUT = 1205;
    /** The statement was ended by KILL QUERY. */
    public static final int QUERY_KILLED = 1317;
    /** The statement exceeded its MAX_EXECUTION_TIME. */
    public static final int EXECUTION_TIME_EXCEEDED = 3024;

    static final String IDENTITY_CHANGED = "server_uuid changed, or MariaDB's server_id, host name, port or datadir";

    public static final int KILL_DENIED = 1095;

    private static final int TOO_MANY_CONNECTIONS = 1040;
    private static final int RECORD_CHANGED = 1020;
    private static final int DURING_COMMIT = 1180;
    private static final int DEADLOCK = 1213;
    private static final int OPTION_PREVENTS_STATEMENT = 1290;

    /** Errors that the server sends just before it closes the connection. */
    private static final Set<Integer> SESSION_ENDED =
            Set.of(1053, 1152, 1153, 1158, 1159, 1160, 1161, 1184, 1927, 3169, 4031, 4081, 4082);

    /** The server, the storage engine, the schema or the table is read-only, or new transactions are. */
    private static final Set<Integer> READ_ONLY = Set.of(OPTION_PREVENTS_STATEMENT, 1036, 1792, 1836, 1874, 3989);

    /** A wrong or expired password, or an unknown or locked account. */
    private static final Set<Integer> LOGIN_REJECTED = Set.of(1045, 1524, 1698, 1820, 1862, 3118, 4151);

    /** A privilege on a schema, a table or a column is missing. */
    private static final Set<Integer> ACCESS_DENIED = Set.of(1044, 1142, 1143);

    private static final String SESSION_COUNT =
            ", or lower the option connections (with named locks: sessions and waiting-sessions)";

    /**
     * Temporary states, at login or in a statement. A failed acquire releases its locks, so a retry is always safe.
     * Errors with an SQL state of class 08, such as Galera's 1047, end the session and are retried as well.
     */
    private static final Set<Integer> TRANSIENT = Stream.of(
                    // Shutdown and offline mode.
                    Set.of(1047, 1053, 3032),
                    // Limits on connections, threads, queries, prepared statements, transactions and row locks.
                    Set.of(TOO_MANY_CONNECTIONS, 1135, 1203, 1226, 1461, 1637, 1206),
                    // Memory.
                    Set.of(1037, 1038, 1041, 3015, 3985),
                    // A full disk, table or undo log.
                    Set.of(1021, 1114, 3019, 3675),
                    // Lock waits, deadlocks and write conflicts.
                    Set.of(1015, RECORD_CHANGED, LOCK_WAIT_TIMEOUT, DEADLOCK, 1689, 3058),
                    // The statement timeouts of MySQL and of MariaDB.
                    Set.of(EXECUTION_TIME_EXCEEDED, 1969),
                    // A concurrent change of the table's definition.
                    Set.of(1412, 1615),
                    // A cluster that cannot commit, or is electing a primary.
                    Set.of(DURING_COMMIT, 1297, 3100, 3101, 3781, 3796, 3797, 3798, 3799),
                    // MySQL Router or ProxySQL cannot reach a server.
                    Set.of(2003, 9001))
            .flatMap(Set::stream)
            .collect(Collectors.toUnmodifiableSet());

    private static final String CHECK_LOGIN = "; check user and password";
    private static final String CHECK_GRANTS = "; docs/backends/mysql.md lists the required privileges";

    private static final Map<Integer, String> REMEDIES = Map.ofEntries(
            Map.entry(TOO_MANY_CONNECTIONS, "; raise max_connections, or connect fewer clients"),
            Map.entry(1203, "; raise max_user_connections" + SESSION_COUNT),
            Map.entry(1226, "; raise this user's limits" + SESSION_COUNT),
            Map.entry(
                    LOCK_WAIT_TIMEOUT,
                    "; another session has locked Holdfast's tables, or earlier commits have stalled, as on a full disk"
                            + " or without a semisynchronous replica (on Galera, the node may instead lack a quorum)"),
            Map.entry(1044, CHECK_GRANTS),
            Map.entry(1045, CHECK_LOGIN),
            // MySQL assigns an unknown user a random authentication plugin, which may not be loaded.
            Map.entry(1524, CHECK_LOGIN),
            Map.entry(1698, CHECK_LOGIN),
            Map.entry(1049, "; the path of the URI names the schema, which must exist"),
            Map.entry(
                    KILL_DENIED,
                    "; killing another user's connection needs the privilege CONNECTION_ADMIN (MariaDB: CONNECTION ADMIN)"),
            Map.entry(1142, CHECK_GRANTS),
            Map.entry(1143, CHECK_GRANTS),
            Map.entry(1227, CHECK_GRANTS),
            Map.entry(1129, "; unblock this host on the server with FLUSH HOSTS"));

    /** With TLS 1.3 the server checks the client's certificate after the client has finished its handshake. */
    private static final String CERTIFICATE_HINT =
            "; a server that rejects a client certificate may just close the connection: check tls-cert";

    private static final String KEY_STORE_REJECTED = "; the server may have rejected the certificate in"
            + " javax.net.ssl.keyStore; to present none, set tls=true&tls-ca=FILE";

    private static final String KEY_STORE_UNUSED =
            ". To log in with the certificate in javax.net.ssl.keyStore, set ssl-mode=required";

    private static final String NAME_HINT =
            "; connect to a name in the certificate, or set tls-verify-host=false if tls-ca signs only this server";

    /** The session works, but must not be used for locks. Its SQL state makes the client close the session. */
    static final class UnusableSessionException extends SQLException {
        private static final long serialVersionUID = 1L;

        private UnusableSessionException(String message, int code) {
            super(message, "08S01", code);
        }
    }

    /** A refusal that a retry may avoid, although its error code does not say so. */
    private static final class TransientRefusalException extends SQLException {
        private static final long serialVersionUID = 1L;

        private TransientRefusalException(String message, int code, @Nullable SQLException cause) {
            super(message, "HY000", code, cause);
        }
    }

    private MySqlErrors() {}

    public static boolean isLoginRejected(SQLException e) {
        return LOGIN_REJECTED.contains(e.getErrorCode());
    }

    public static boolean isAccessDenied(SQLException e) {
        return ACCESS_DENIED.contains(e.getErrorCode());
    }

    /** Reports a rejected login or statement whose credentials have changed, or are being refreshed. */
    public static SQLException outdatedLogin(SQLException rejection) {
        return new TransientRefusalException(
                String.valueOf(rejection.getMessage()), rejection.getErrorCode(), rejection);
    }

    /** Reports a committed token that a failover could lose. */
    public static SQLException unreplicated() {
        return new TransientRefusalException(
                "a replica may not have acknowledged the token; check semisynchronous replication",
                DURING_COMMIT,
                null);
    }

    /** Reports a session that must not be used for locks, for a reason that a retry does not change. */
    public static UnusableSessionException unusable(String reason) {
        return new UnusableSessionException(reason, 0);
    }

    /** Reports that a statement ran in another server session than the expected one. */
    public static UnusableSessionException wrongSession() {
        return new UnusableSessionException(
                "the statement ran in another server session than the one that holds the locks; named locks belong to"
                        + " a session, so use connections without multiplexing or automatic reconnect",
                0);
    }

    /** Reports that the session's server is not the one on which other clients lock. */
    public static UnusableSessionException notPrimary(String reason) {
        return new UnusableSessionException(reason, OPTION_PREVENTS_STATEMENT);
    }

    public static UnusableSessionException readOnly() {
        return notPrimary("the server is read-only; connect to the primary");
    }

    /** Reports that newer sessions of the client have reached another server. */
    public static UnusableSessionException serverReplaced() {
        return new UnusableSessionException(
                "the address now leads to another server (" + IDENTITY_CHANGED + "), which lacks this session's locks",
                0);
    }

    /** Reports that a session may hold the locks of a failed acquire. The SQL state makes the client close it. */
    public static SQLException rollBackRejected(SQLException cause) {
        return new SQLException("the locks of a failed acquire could not be released", "08S01", cause);
    }

    /** Translates the failure of a request in an open session. */
    public static BackendException requestFailed(String server, String operation, SQLException e) {
        if (e instanceof UnusableSessionException || e instanceof TransientRefusalException) {
            return refusal(server + ", during " + operation + ": " + e.getMessage(), e);
        }
        if (endsSession(e)) {
            String event = isTimeout(e) ? " did not respond in time during " : " closed the session during ";
            return new BackendException(Kind.UNCLEAR, server + event + operation + "; the outcome is unknown", e);
        }
        return serverError(server, operation, e);
    }

    /** Translates the failure of a statement that commits by itself. Some errors can follow its commit (rule P4). */
    public static BackendException writeFailed(String server, String operation, SQLException e) {
        BackendException failure = requestFailed(server, operation, e);
        boolean mayHaveCommitted = e.getErrorCode() == QUERY_KILLED
                || (failure.kind() == Kind.UNAVAILABLE && e.getErrorCode() != LOCK_WAIT_TIMEOUT);
        return mayHaveCommitted
                ? new BackendException(Kind.UNCLEAR, failure.getMessage() + "; the outcome is unknown", e)
                : failure;
    }

    /** Translates a failure to open a session. */
    public static BackendException connectFailed(ConnectionSource source, MySqlSettings settings, SQLException e) {
        // Pools report exhaustion with this exception type.
        return e instanceof SQLTransientConnectionException && source.isBorrowed()
                ? unavailable(settings.server(), source.timeoutMessage() + " (" + e.getMessage() + ")", e)
                : connectFailed(settings.server(), settings.tls().isPresent(), settings.sslMode(), e);
    }

    static BackendException connectFailed(String server, boolean tls, MySqlSettings.SslMode mode, SQLException e) {
        if (e instanceof UnusableSessionException) {
            return refusal(server + ": " + e.getMessage(), e);
        }
        if (isTimeout(e)) {
            return new BackendException(Kind.UNAVAILABLE, server + " did not respond in time", e);
        }
        // A server that shuts down, or a proxy that loses its server, may close the connection during the handshake.
        if (isCausedBy(e, SSLException.class)
                && !isCausedBy(e, EOFException.class)
                && !isCausedBy(e, SocketException.class)) {
            String cause = rootMessage(e);
            String hint = handshakeRemedy(cause, tls, mode);
            return new BackendException(Kind.REFUSED, server + ": the TLS handshake failed: " + cause + hint, e);
        }
        if (endsSession(e)) {
            String hint = isCausedBy(e, ConnectException.class) ? "" : certificateHint(tls, mode);
            return new BackendException(Kind.UNAVAILABLE, server + " cannot be reached: " + rootMessage(e) + hint, e);
        }
        BackendException failure = serverError(server, "login", e);
        return isLoginRejected(e) && mode == MySqlSettings.SslMode.PREFERRED && hasKeyStore()
                ? new BackendException(failure.kind(), failure.getMessage() + KEY_STORE_UNUSED, e)
                : failure;
    }

    private static String certificateHint(boolean tls, MySqlSettings.SslMode mode) {
        if (tls) {
            return CERTIFICATE_HINT;
        }
        return mode.requiresTls() && hasKeyStore() ? KEY_STORE_REJECTED : "";
    }

    private static boolean hasKeyStore() {
        return System.getProperty("javax.net.ssl.keyStore") != null;
    }

    private static String handshakeRemedy(String cause, boolean tls, MySqlSettings.SslMode mode) {
        if (cause.startsWith("No subject alternative") || cause.startsWith("No name matching")) {
            return NAME_HINT;
        }
        if (mode == MySqlSettings.SslMode.PREFERRED) {
            return "; renew the server's certificate if it has expired. With tls=false, the client sends plain text instead";
        }
        if (tls) {
            return "";
        }
        return mode == MySqlSettings.SslMode.REQUIRED
                ? certificateHint(false, mode)
                : "; give the server a certificate from a CA, and set tls=true&tls-ca=FILE";
    }

    private static BackendException serverError(String server, String operation, SQLException e) {
        int code = e.getErrorCode();
        String remedy = isNotPrimary(e) ? "; connect to the primary" : REMEDIES.getOrDefault(code, "");
        String message = server + " returned error " + code + " during " + operation + ": " + e.getMessage() + remedy;
        return TRANSIENT.contains(code) ? new BackendException(Kind.UNAVAILABLE, message, e) : refusal(message, e);
    }

    /** A server that is not the primary may be in the middle of a failover, so the engine retries that refusal. */
    private static BackendException refusal(String message, SQLException e) {
        if (e instanceof TransientRefusalException && (isLoginRejected(e) || isAccessDenied(e))) {
            return BackendException.outdatedLogin(message, e);
        }
        return isNotPrimary(e) || e instanceof TransientRefusalException
                ? BackendException.transientRefusal(message, e)
                : new BackendException(Kind.REFUSED, message, e);
    }

    /** Reports a failure before anything was sent. */
    public static BackendException unavailable(String server, String reason, @Nullable Throwable cause) {
        return new BackendException(Kind.UNAVAILABLE, server + ": " + reason, cause);
    }

    /** Reports a request that was sent and has no response yet. */
    public static BackendException noResponse(String server, String operation) {
        return new BackendException(
                Kind.UNCLEAR,
                server + " did not respond in time during " + operation + "; the outcome is unknown",
                null);
    }

    /** Returns the result of a completed background task, or rethrows its failure. */
    public static <T extends @Nullable Object> T join(CompletableFuture<T> task) throws BackendException {
        try {
            return task.join();
        } catch (CompletionException e) {
            if (e.getCause() instanceof BackendException failure) {
                throw failure;
            }
            if (e.getCause() instanceof RuntimeException failure) {
                throw failure;
            }
            if (e.getCause() instanceof Error failure) {
                throw failure;
            }
            throw e;
        }
    }

    /** Returns a batcher's failure, unless it wraps an unchecked exception such as that for an unsupported server. */
    public static BackendException rethrowIfUnchecked(BackendException e) {
        if (e.getCause() instanceof RuntimeException unchecked) {
            throw unchecked;
        }
        return e;
    }

    /** Returns whether the session is unusable: it has ended, or a late response may still arrive. */
    public static boolean endsSession(SQLException e) {
        String state = e.getSQLState();
        return SESSION_ENDED.contains(e.getErrorCode())
                || (e.getErrorCode() <= 0 && (state == null || !state.startsWith("42")))
                || (state != null && state.startsWith("08") && e.getErrorCode() != TOO_MANY_CONNECTIONS);
    }

    /** Lets an optional query ignore errors such as a missing privilege, but none that a retry may avoid. */
    public static void rethrowIfTemporary(SQLException e) throws SQLException {
        if (endsSession(e) || TRANSIENT.contains(e.getErrorCode()) || e.getErrorCode() == QUERY_KILLED) {
            throw e;
        }
    }

    /** Returns whether the server is read-only, or is not the one on which other clients lock. */
    public static boolean isNotPrimary(SQLException e) {
        return READ_ONLY.contains(e.getErrorCode());
    }

    /** Returns whether a statement lost a deadlock or a write conflict. Galera reports its conflicts as deadlocks. */
    public static boolean isConflict(SQLException e) {
        return e.getErrorCode() == DEADLOCK || e.getErrorCode() == RECORD_CHANGED;
    }

    public static boolean isTimeout(SQLException e) {
        return isCausedBy(e, SocketTimeoutException.class);
    }

    private static boolean isCausedBy(Throwable e, Class<? extends Throwable> type) {
        for (Throwable cause = e; cause != null; cause = cause.getCause()) {
            if (type.isInstance(cause)) {
                return true;
            }
        }
        return false;
    }

    private static String rootMessage(Throwable e) {
        Throwable root = e;
        while (root.getCause() != null) {
            root = root.getCause();
        }
        return root.getMessage() == null ? root.getClass().getSimpleName() : root.getMessage();
    }
}
