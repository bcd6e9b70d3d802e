package dev.holdfast.lock.postgresql;

import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.BackendException.Kind;
import java.io.IOException;
import java.sql.SQLException;
import java.sql.SQLWarning;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;
import org.postgresql.util.PSQLException;
import org.postgresql.util.PSQLWarning;
import org.postgresql.util.ServerErrorMessage;

/** Classifies failures by their SQLSTATE as unavailable, outcome unknown or refused, and names the remedy. */
final class PostgresErrors {
    static final System.Logger LOG = System.getLogger(PostgresErrors.class.getPackageName());

    static final String READ_ONLY = "25006";
    static final String NO_PRIVILEGE = "42501";
    /** This provider's own SQLSTATE for a setup that cannot work. */
    static final String UNSUITABLE = "HF001";
    /** This provider's own SQLSTATE for a commit that a synchronous standby may lack. */
    private static final String UNREPLICATED = "HF002";
    /** This provider's own SQLSTATE for a refusal that may end soon. */
    private static final String TEMPORARY = "HF003";

    static final String BLOCKED = "another transaction blocks the lock table or one of its rows, possibly because its"
            + " commit waits for a synchronous standby; see pg_locks and pg_stat_activity";

    private PostgresErrors() {}

    static SQLException unsuitable(String problem) {
        return new SQLException(problem, UNSUITABLE);
    }

    static SQLException unreplicated(String problem, @Nullable Throwable cause) {
        return new SQLException(problem, UNREPLICATED, cause);
    }

    static SQLException temporary(String problem, @Nullable Throwable cause) {
        return new SQLException(problem, TEMPORARY, cause);
    }

    static BackendException notSynchronous(String server) {
        return BackendException.transientRefusal(
                prefix(server) + "synchronous_standby_names is empty, so assume=lossless-failover permits no grant or"
                        + " renewal; configure a synchronous standby, or remove the assumption",
                null);
    }

    /** Returns whether other credentials might be accepted. */
    static boolean isRejectedLogin(SQLException failure) {
        // PgBouncer has one SQLSTATE for all its errors.
        return state(failure).startsWith("28")
                || (state(failure).equals("08P01") && describe(failure).contains("authentication failed"));
    }

    static BackendException notSent(String server, String reason) {
        return new BackendException(Kind.UNAVAILABLE, prefix(server) + reason, null);
    }

    static BackendException noResponse(String server, boolean wasBlocked) {
        String message = prefix(server) + "no response arrived in time";
        return new BackendException(Kind.UNCLEAR, wasBlocked ? message + "; " + BLOCKED : message, null);
    }

    /** Throws if a commit succeeded only because its wait for a synchronous standby was cancelled. */
    static void requireCompleteCommit(@Nullable SQLWarning first) throws SQLException {
        for (SQLWarning warning = first; warning != null; warning = warning.getNextWarning()) {
            // The warning has no SQLSTATE of its own, and its text depends on the server's language.
            ServerErrorMessage details = warning instanceof PSQLWarning w ? w.getServerErrorMessage() : null;
            if ((details != null && "SyncRepWaitForLSN".equals(details.getRoutine()))
                    || String.valueOf(warning.getMessage()).contains("synchronous replication")) {
                throw unreplicated(
                        "a commit was cancelled while it waited for a synchronous standby; check the standby", warning);
            }
        }
    }

    static boolean isUnreplicated(Throwable failure) {
        return state(failure).equals(UNREPLICATED);
    }

    /** Returns whether a lock timeout or a deadlock rolled the transaction back. */
    static boolean isLockConflict(Throwable failure) {
        return Set.of("55P03", "40P01").contains(state(failure));
    }

    /** Returns whether the table, the sequence or the function does not exist. */
    static boolean isMissingObject(BackendException failure) {
        return Set.of("42P01", "42883").contains(state(failure.getCause()));
    }

    static boolean isUnsuitable(BackendException failure) {
        return state(failure.getCause()).equals(UNSUITABLE);
    }

    /** Returns whether the connection is broken, or leads to a read-only server that a new one might avoid. */
    static boolean needsNewConnection(SQLException failure) {
        return isConnectionFailure(failure) || state(failure).equals(READ_ONLY);
    }

    /**
     * Translates a failure of the driver or the data source.
     *
     * @param sent false if the failure occurred while connecting
     */
    static BackendException translate(String server, Throwable failure, boolean sent) {
        String state = state(failure);
        String message = prefix(server) + describe(failure);
        if (state.equals(TEMPORARY)) {
            return failure.getCause() instanceof SQLException cause && isRejectedLogin(cause)
                    ? BackendException.outdatedLogin(message, failure)
                    : BackendException.transientRefusal(message, failure);
        }
        if (!sent && (isTlsFailure(failure) || state.equals("08004"))) {
            return refused(message + "; check the password, the TLS options and the server's certificate", failure);
        }
        if (state.equals(READ_ONLY)) {
            return BackendException.transientRefusal(message + "; connect to a writable primary", failure);
        }
        if (message.contains("multiple commands into a prepared statement")) {
            return refused(message + "; upgrade the JDBC driver, or open the lock client from a URI", failure);
        }
        // This includes all errors of PgBouncer, which has one SQLSTATE for a wrong password and a server that is down.
        if (sent ? isConnectionFailure(failure) || isUnreplicated(failure) : isConnectionFailure(state)) {
            return new BackendException(sent ? Kind.UNCLEAR : Kind.UNAVAILABLE, message, failure);
        }
        return switch (state.substring(0, 2)) {
            // An aborted transaction, a conflict, a connection limit or lack of resources, a lock timeout, a database
            // that accepts no connections, a statement timeout, or a snapshot that is too old.
            case "25", "40", "53", "55", "57", "72" -> new BackendException(Kind.UNAVAILABLE, message, failure);
            // Protection from transaction ID wraparound, a full notification queue, or a broken configuration file.
            case "54", "F0" -> BackendException.transientRefusal(message, failure);
            case "28" -> refused(message + "; check the user, the password and pg_hba.conf", failure);
            default ->
                refused(
                        state.equals(NO_PRIVILEGE)
                                ? message + "; docs/backends/postgresql.md lists the required privileges"
                                : message,
                        failure);
        };
    }

    /** Returns whether the session ended or its state is unknown, so that a commit may have succeeded unreported. */
    private static boolean isConnectionFailure(Throwable failure) {
        ServerErrorMessage error = failure instanceof PSQLException e ? e.getServerErrorMessage() : null;
        // For example, a full disk is an ordinary error while a table grows, but ends the server while it commits.
        return isConnectionFailure(state(failure))
                || (error != null && Set.of("FATAL", "PANIC").contains(String.valueOf(error.getSeverity())));
    }

    private static boolean isConnectionFailure(String state) {
        return state.length() != 5
                || Stream.of("08", "25P03", "25P04", "57P", "58", "XX").anyMatch(state::startsWith);
    }

    private static boolean isTlsFailure(Throwable failure) {
        boolean tls = false;
        for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
            // A handshake that the network cut short is not a refusal.
            tls = cause instanceof SSLException || (tls && !(cause instanceof IOException));
        }
        return tls;
    }

    private static BackendException refused(String message, Throwable cause) {
        return new BackendException(Kind.REFUSED, message, cause);
    }

    private static String state(@Nullable Throwable failure) {
        return failure instanceof SQLException e ? Objects.requireNonNullElse(e.getSQLState(), "") : "";
    }

    static String describe(Throwable failure) {
        ServerErrorMessage error = failure instanceof PSQLException e ? e.getServerErrorMessage() : null;
        return Objects.requireNonNullElse(
                error != null ? error.getMessage() : failure.getMessage(), failure.toString());
    }

    private static String prefix(String server) {
        return "PostgreSQL at " + server + ": ";
    }
}
