package dev.holdfast.lock.postgresql;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.sql.SQLException;
import java.util.List;
import java.util.Objects;
import java.util.SortedSet;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** Finds, creates and validates the table, the sequence and the function that every lock needs. */
final class PostgresSchema {
    private static final String COLUMNS = "expires_at timestamp with time zone NOT NULL, name bytea NOT NULL, namespace"
            + " text NOT NULL, overtaken integer NOT NULL, owner text, token bigint NOT NULL, waiters text[] NOT NULL";

    private static final String DESCRIBE = """
            SELECT current_schema() IS NOT NULL AS usable,
                t.oid IS NOT NULL AS has_table,
                t.oid IS NOT NULL AND s.oid IS NOT NULL AND f IS NOT NULL AS complete,
                (SELECT string_agg(concat(attname, ' ', format_type(atttypid, atttypmod),
                        CASE WHEN attnotnull THEN ' NOT NULL' END), ', ' ORDER BY attname)
                    FROM pg_attribute WHERE attrelid = t.oid AND attnum > 0 AND NOT attisdropped) AS columns,
                EXISTS (SELECT FROM pg_constraint c WHERE conrelid = t.oid
                    AND pg_get_constraintdef(c.oid) = 'PRIMARY KEY (namespace, name)')
                    AND t.relkind = 'r' AND t.relpersistence = 'p' AND NOT t.relrowsecurity AS plain_table,
                EXISTS (SELECT FROM pg_sequence WHERE seqrelid = s.oid AND seqtypid = 'bigint'::regtype
                    AND seqcache = 1 AND seqincrement = 1 AND seqmin = 1 AND NOT seqcycle)
                    AND s.relpersistence = 'p' AS plain_sequence,
                concat_ws('; ',
                    (SELECT string_agg(p, ', ') || ' on table holdfast_locks'
                        FROM unnest('{SELECT,INSERT,UPDATE,DELETE}'::text[]) p WHERE NOT has_table_privilege(t.oid, p)),
                    CASE WHEN NOT has_sequence_privilege(s.oid, 'UPDATE') THEN 'UPDATE on sequence holdfast_tokens' END,
                    CASE WHEN NOT has_function_privilege(f, 'EXECUTE') THEN 'EXECUTE on function holdfast_apply_v1' END
                ) AS missing_privileges
            FROM to_regprocedure('holdfast_apply_v1(text, text, bytea, text, bigint, text)') f
                LEFT JOIN pg_class t ON t.oid = to_regclass('holdfast_locks')
                LEFT JOIN pg_class s ON s.oid = to_regclass('holdfast_tokens') AND s.relkind = 'S'""";

    private static final String SEARCH = """
            SELECT set_config('search_path', concat_ws(',', nullif(?, ''),
                coalesce(nullif(?, ''), nullif(current_setting('search_path'), ''))), true);
            SELECT coalesce(current_schema(), ''), ARRAY(SELECT nspname::text
                FROM pg_class JOIN pg_namespace n ON n.oid = relnamespace
                WHERE relname = 'holdfast_locks' AND nspname = ANY (current_schemas(false)))""";

    /** IF NOT EXISTS alone fails when two clients create the same object at once. */
    static final String SERIALIZE = "SELECT pg_advisory_xact_lock(1752132708, 2);\n";

    /** Clients with different search paths would otherwise each create a table, and not exclude each other. */
    private static final String REJECT_SECOND_TABLE = """
            DO $$ DECLARE other text := (SELECT min(relnamespace::regnamespace::text) FROM pg_class
                WHERE relname = 'holdfast_locks' AND relnamespace::regnamespace::text <> quote_ident(current_schema()));
            BEGIN IF other IS NOT NULL THEN
                RAISE 'the lock table is in schema %, which is not on the search path of this role or lacks USAGE; '
                    'set the option schema to share that table or to create a separate one', other USING ERRCODE = 'HF001';
            END IF; END $$;
            """;

    private record Description(
            boolean usable,
            boolean hasTable,
            boolean complete,
            @Nullable String columns,
            boolean plainTable,
            boolean plainSequence,
            String missingPrivileges) {}

    /**
     * The schemas of a search path.
     *
     * @param first the first usable one, or empty
     */
    private record SearchPath(String first, List<String> withTable) {}

    private PostgresSchema() {}

    /**
     * Finds and validates the objects, and returns their schema.
     *
     * @param used the schema that this client has used so far, if any
     * @param install false to accept missing objects instead of creating them
     */
    static String prepare(PostgresSession session, PostgresSettings settings, @Nullable String used, boolean install)
            throws SQLException {
        String schema = settings.schema().isEmpty() ? search(session, settings, used) : settings.schema();
        Description found = describe(session, schema);
        if (!found.usable()) {
            // A wrong separator in the URI can make a password part of the name.
            throw noSchema("schema " + schema.replaceFirst("(?s)=.*", "=***"));
        }
        requireColumns(schema, found);
        if (!found.complete()) {
            boolean mustBeFirst = settings.schema().isEmpty() && used == null && !found.hasTable();
            if (!install) {
                if (mustBeFirst) {
                    session.update(schema, REJECT_SECOND_TABLE);
                }
                return schema;
            }
            create(session, schema, settings.createTable() != PostgresSettings.CreateTable.FALSE, mustBeFirst);
            found = describe(session, schema);
        }
        if (!found.plainSequence()) {
            throw PostgresErrors.unsuitable(schema + ".holdfast_tokens must be a logged bigint sequence with INCREMENT"
                    + " 1, MINVALUE 1, CACHE 1 and NO CYCLE, or tokens could decrease; correct it with ALTER SEQUENCE");
        }
        if (!found.missingPrivileges().isEmpty()) {
            throw new SQLException(
                    "in schema " + schema + " this role lacks " + found.missingPrivileges(),
                    PostgresErrors.NO_PRIVILEGE);
        }
        return schema;
    }

    /** Returns the one schema of the search path that has the table, or else the schema in which to create it. */
    private static String search(PostgresSession session, PostgresSettings settings, @Nullable String used)
            throws SQLException {
        SearchPath path = session.query(
                        "",
                        SEARCH,
                        row -> new SearchPath(row.getString(1), List.of((String[])
                                row.getArray(2).getArray())),
                        settings.searchPathPrefix(),
                        settings.searchPath())
                .get(0);
        SortedSet<String> schemas = new TreeSet<>(path.withTable());
        if (used != null) {
            schemas.add(used);
        }
        if (schemas.size() > 1) {
            throw PostgresErrors.unsuitable("the search path leads to several lock tables, in the schemas " + schemas
                    + ", whose clients do not exclude each other; set the option schema to the one that the other"
                    + " clients use");
        }
        if (schemas.isEmpty() && path.first().isEmpty()) {
            throw noSchema("the search path's schema");
        }
        String schema = schemas.isEmpty() ? path.first() : schemas.first();
        if (used == null && !settings.searchPathPrefix().isEmpty()) {
            PostgresErrors.LOG.log(System.Logger.Level.INFO, "Using the lock table in schema " + schema);
        }
        return schema;
    }

    private static SQLException noSchema(String which) {
        return PostgresErrors.unsuitable(
                which + " does not exist, or this role lacks USAGE on it; create the schema if it is missing, and"
                        + " grant USAGE");
    }

    private static void requireColumns(String schema, Description found) throws SQLException {
        if (found.hasTable() && !(COLUMNS.equals(found.columns()) && found.plainTable())) {
            throw PostgresErrors.unsuitable(schema + ".holdfast_locks has the wrong shape. It must be a logged"
                    + " table without row security, with the primary key (namespace, name) and the columns (" + COLUMNS
                    + "); its columns are (" + found.columns() + "). Correct the table");
        }
    }

    private static void create(PostgresSession session, String schema, boolean allowed, boolean mustBeFirst)
            throws SQLException {
        String missing = "schema " + schema + " lacks holdfast_locks, holdfast_tokens or holdfast_apply_v1";
        String remedy =
                "; run dev/holdfast/lock/postgresql/schema.sql from the provider's jar, with search_path set to "
                        + schema;
        if (!allowed) {
            throw PostgresErrors.unsuitable(missing + ", and create-table is false" + remedy);
        }
        try {
            session.update(
                    schema,
                    SERIALIZE
                            + (mustBeFirst ? REJECT_SECOND_TABLE : "")
                            + script().substring(0, script().indexOf(SharedFunctionSetup.HEADING)));
        } catch (SQLException e) {
            if (!PostgresErrors.NO_PRIVILEGE.equals(e.getSQLState())) {
                throw e;
            }
            // Another role may have created the objects in the meantime.
            if (!describe(session, schema).complete()) {
                throw new SQLException(missing + ", and this role may not create them" + remedy, e.getSQLState(), e);
            }
        }
    }

    private static Description describe(PostgresSession session, String schema) throws SQLException {
        return session.query(
                        schema,
                        DESCRIBE,
                        row -> new Description(
                                row.getBoolean("usable"),
                                row.getBoolean("has_table"),
                                row.getBoolean("complete"),
                                row.getString("columns"),
                                row.getBoolean("plain_table"),
                                row.getBoolean("plain_sequence"),
                                row.getString("missing_privileges")))
                .get(0);
    }

    static String script() {
        try (InputStream in = Objects.requireNonNull(PostgresSchema.class.getResourceAsStream("schema.sql"))) {
            return new String(in.readAllBytes(), StandardCharsets.UTF_8);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
