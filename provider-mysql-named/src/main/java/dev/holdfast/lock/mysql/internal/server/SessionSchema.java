package dev.holdfast.lock.mysql.internal.server;

import java.nio.charset.StandardCharsets;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.HexFormat;
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/** Reads the schema of a client's sessions, which selects its locks and their tokens, and so must never change. */
public final class SessionSchema {
    public static final String COLUMNS = "DATABASE(),HEX(CONVERT(DATABASE() USING utf8mb4)),@@lower_case_table_names";

    private final AtomicReference<@Nullable String> expected = new AtomicReference<>();

    /** Returns the schema of the first session. */
    public String name() {
        return Objects.requireNonNull(expected.get());
    }

    /** Throws if a new session has another schema than the first one. */
    public void requireSame(SqlSession session) throws SQLException {
        String first = expected.compareAndExchange(null, session.schema());
        if (first != null && !first.equals(session.schema())) {
            throw MySqlErrors.unusable("a connection has the schema \"" + session.schema()
                    + "\", but the first one had \""
                    + first + "\"; the schema selects the locks and their tokens, so give the locks a data source"
                    + " whose schema never changes");
        }
    }

    /** Returns the schema from {@link #COLUMNS}, or an empty string if there is none. */
    public static String read(ResultSet row, int first) throws SQLException {
        String schema = Objects.requireNonNullElse(row.getString(first), "");
        byte[] exact = HexFormat.of().parseHex(Objects.requireNonNullElse(row.getString(first + 1), ""));
        // Using the exact name instead would separate this client from released ones on the same data source.
        if (!schema.equals(new String(exact, StandardCharsets.UTF_8))) {
            throw MySqlErrors.unusable("the connection's character set for results cannot represent the name of its"
                    + " schema, so other clients would use other locks; use UTF-8 (characterSetResults)");
        }
        return row.getInt(first + 2) == 0 ? schema : schema.toLowerCase(Locale.ROOT);
    }
}
