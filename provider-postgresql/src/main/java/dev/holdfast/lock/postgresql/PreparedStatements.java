package dev.holdfast.lock.postgresql;

import dev.holdfast.lock.spi.support.Mutex;
import java.nio.charset.StandardCharsets;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.WeakHashMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;
import org.postgresql.core.BaseConnection;

/**
 * Tracks the prepared statements and session settings of one connection. Only the connection's borrower uses an instance.
 *
 * <p>Parsing and planning would take almost half of the server's time for a request. The statements are prepared in
 * SQL, because the driver's own need several messages per transaction.
 */
final class PreparedStatements {
    private static final String LIST =
            "SELECT pg_backend_pid(), ARRAY(SELECT name FROM pg_prepared_statements WHERE name ^@ 'holdfast_');\n";

    /**
     * The errors for a missing statement, a duplicate one, and a failed transaction. The driver causes the last one if
     * {@code autosave} makes it repeat a message after the first.
     */
    private static final Set<String> MISMATCHES = Set.of("26000", "42P05", "25P02");

    private static final Map<String, Template> TEMPLATES = new ConcurrentHashMap<>();

    private static final Mutex MUTEX = new Mutex();
    /** Is shared by all clients, because they may borrow the same connections from an application. */
    private static final Map<BaseConnection, PreparedStatements> BY_CONNECTION = new WeakHashMap<>();

    private enum State {
        UNKNOWN,
        KNOWN,
        /** The statements would not last, because a pooler changes the session or the application resets it. */
        DISABLED
    }

    /** The two commands for one statement. Its name is a hash of its text, so other releases can share a connection. */
    private record Template(String name, String prepare, String execute) {
        static Template of(String sql, int parameters) {
            String name = "holdfast_"
                    + UUID.nameUUIDFromBytes(sql.getBytes(StandardCharsets.UTF_8))
                            .toString()
                            .replace("-", "");
            List<String> arguments = new ArrayList<>();
            String body = Pattern.compile("\\?(::\\w+(\\[])?)").matcher(sql).replaceAll(parameter -> {
                arguments.add(parameter.group());
                return "\\$" + arguments.size() + "$1";
            });
            return new Template(
                    name,
                    "PREPARE " + name + " AS " + body + ";\n",
                    "EXECUTE " + name + "("
                            + String.join(", ", arguments.isEmpty() ? Collections.nCopies(parameters, "?") : arguments)
                            + ")");
        }
    }

    private final int reportedPid;
    private final Set<String> names = new HashSet<>();
    private State state = State.UNKNOWN;
    /** The schema for which the session's settings were made, or empty. */
    private String schema = "";

    private PreparedStatements(int reportedPid) {
        this.reportedPid = reportedPid;
    }

    static PreparedStatements of(BaseConnection connection) {
        PreparedStatements created = new PreparedStatements(connection.getBackendPID());
        return MUTEX.get(() -> BY_CONNECTION.computeIfAbsent(connection, key -> created));
    }

    /**
     * Returns SQL that runs a statement, and prepares it first if necessary. The caller must send that SQL, or call
     * {@link #failed}.
     *
     * @param sql one of a fixed set of statements, whose parameters have the form {@code ?::type}. If
     *     {@link #hasOwnSession} is true, they may all have the form {@code $n} instead
     */
    String bind(String sql, Object... values) throws SQLException {
        if (state != State.KNOWN) {
            return SqlLiterals.bind(sql, values);
        }
        Template template = TEMPLATES.computeIfAbsent(sql, text -> Template.of(text, values.length));
        return (names.add(template.name) ? template.prepare : "") + SqlLiterals.bind(template.execute, values);
    }

    /** Returns whether the connection is known to stay with one server session. */
    boolean hasOwnSession() {
        return state == State.KNOWN;
    }

    /** Returns whether the session lacks the settings for a schema. The caller must then send them, or call {@link #failed}. */
    boolean switchSchema(String next) {
        boolean changed = !schema.equals(next);
        schema = next;
        return changed;
    }

    /** Returns a statement whose result {@link #learn} needs, or an empty string if there is nothing to learn. */
    String question() {
        return state == State.UNKNOWN ? LIST : "";
    }

    void learn(ResultSet answer) throws SQLException {
        answer.next();
        names.clear();
        names.addAll(List.of((String[]) answer.getArray(2).getArray()));
        // A pooler invents the process ID that it reports when a client connects.
        state = answer.getInt(1) == reportedPid ? State.KNOWN : State.DISABLED;
    }

    /**
     * Forgets the statements, because a failed transaction keeps those that it had prepared.
     *
     * @return whether the transaction failed only because of them, and can be repeated
     */
    boolean failed(SQLException failure) {
        if (state != State.KNOWN) {
            return false;
        }
        schema = "";
        boolean mismatch = MISMATCHES.contains(String.valueOf(failure.getSQLState()));
        state = mismatch ? State.DISABLED : State.UNKNOWN;
        return mismatch;
    }
}
