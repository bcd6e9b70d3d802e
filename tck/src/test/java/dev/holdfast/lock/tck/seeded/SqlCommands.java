package dev.holdfast.lock.tck.seeded;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.holdfast.lock.spi.TimeSource;
import java.net.InetSocketAddress;
import java.net.SocketTimeoutException;
import java.nio.charset.Charset;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.Locale;
import java.util.Properties;

/**
 * The statements of a lease table on PostgreSQL. A row outlives its holders, because it counts the lock's tokens. The
 * default case of each method is correct.
 */
final class SqlCommands implements Commands {
    static final String PASSWORD = "seeded-password";

    /** The column {@code expires} counts microseconds since 1970. */
    static final String TABLE =
            "CREATE TABLE IF NOT EXISTS locks (name bytea PRIMARY KEY, owner text NOT NULL, token bigint NOT NULL,"
                    + " expires bigint NOT NULL, lease bigint NOT NULL)";

    /** Every statement reads its parameters from the row {@code p}. */
    private static final String PARAMETERS =
            "WITH p AS (SELECT ?::bytea AS key, ?::text AS id, ?::bigint AS micros, ?::text AS previous, ?::bigint AS n) ";

    private static final String OWNED = "owner = id AND expires > NOW";
    private static final String FREE = "expires <= NOW";
    private static final String NEW_LEASE = "expires = NOW + micros, lease = micros";
    private static final String NEXT_TOKEN = "owner = id, token = token + 1";
    /** A repeated request keeps its token. */
    private static final String OWN_OR_NEXT_TOKEN = "owner = id, token = token + (owner <> id)::int";

    private static final String CREATE_ROW =
            "INSERT INTO locks SELECT key, '', 0, 0, micros FROM p" + " ON CONFLICT DO NOTHING RETURNING token";

    private final SqlVariant variant;
    private final Connection connection;
    private final TimeSource time;
    private Acquisition lock = new Acquisition("", "", "", 0);
    private long confirmedAt;

    SqlCommands(SqlVariant variant, Connection connection, TimeSource time) throws SQLException {
        this.variant = variant;
        this.connection = connection;
        this.time = time;
        if (variant == SqlVariant.IN_TRANSACTIONS || variant.name().endsWith("_IS_ONLY_LOGGED")) {
            try (Statement statement = connection.createStatement()) {
                // Otherwise a client that falls silent before its commit would keep the row locked.
                statement.execute("SET idle_in_transaction_session_timeout = 400");
            }
        }
    }

    static Connection connect(InetSocketAddress server, int timeoutMillis) throws SQLException {
        Properties settings = new Properties();
        settings.setProperty("user", "postgres");
        settings.setProperty("password", PASSWORD);
        settings.setProperty("sslmode", "disable");
        settings.setProperty("loginTimeout", Double.toString(timeoutMillis / 1000.0));
        return DriverManager.getConnection(
                "jdbc:postgresql://" + server.getHostString() + ":" + server.getPort() + "/postgres", settings);
    }

    @Override
    public void begin(Acquisition acquisition, int timeoutMillis) throws SQLException {
        lock = acquisition;
        connection.setNetworkTimeout(Runnable::run, timeoutMillis);
        confirmedAt = time.nanoTime();
    }

    @Override
    public long confirmedAt() {
        return confirmedAt;
    }

    @Override
    public long acquire(Duration lease) throws SQLException {
        query(CREATE_ROW, micros(lease), "", 0);
        String available = "(owner = id OR " + FREE + ")";
        String grant = OWN_OR_NEXT_TOKEN + ", " + NEW_LEASE;
        long micros = micros(lease);
        return switch (variant) {
            case IN_TRANSACTIONS -> {
                connection.setAutoCommit(false);
                long token =
                        select("token + 1", available + " FOR UPDATE OF locks") > 0 ? update(grant, "true", micros) : 0;
                connection.setAutoCommit(true);
                yield token;
            }
            case FAILED_COMMIT_IS_ONLY_LOGGED, FEW_CLAIMS_AND_COMMIT_IS_ONLY_LOGGED ->
                updateAndLogFailedCommit(grant, available, micros);
            case LONG_TAKEOVER_AND_COMMIT_IS_ONLY_LOGGED -> {
                if (select("1", "expires > 0 AND " + FREE) == 0) {
                    yield update(grant, available, micros);
                }
                // A sweep that covers only the first requests would miss the commit.
                for (int i = 0; i < 35; i++) {
                    select("1", "true");
                }
                yield updateAndLogFailedCommit(grant, available, micros);
            }
            case TIMEOUT_COUNTS_AS_A_GRANT -> {
                try {
                    yield update(grant, available, micros);
                } catch (SQLException e) {
                    if (e.getCause() instanceof SocketTimeoutException) {
                        yield 1;
                    }
                    throw e;
                }
            }
            case READ_LEAVES_ITS_TRANSACTION_OPEN -> {
                connection.setAutoCommit(false);
                if (select("token + 1", available) == 0) {
                    yield 0;
                }
                long token = update(grant, available, micros);
                connection.setAutoCommit(true);
                yield token;
            }
            case SELECT_THEN_UPDATE -> select("token + 1", available) > 0 ? update(grant, "true", micros) : 0;
            case TOKEN_READ_BEFORE_UPDATE ->
                query(
                        updateSql("owner = id, token = n, " + NEW_LEASE, available),
                        micros,
                        "",
                        select("token + 1", "true"));
            case TAKEOVER_KEEPS_TOKEN ->
                update("owner = id, token = token + (owner = '')::int, " + NEW_LEASE, available, micros);
            case TAKEOVER_ADDS_TO_OLD_EXPIRY ->
                update(
                        OWN_OR_NEXT_TOKEN
                                + ", expires = micros + CASE WHEN owner IN ('', id) THEN NOW ELSE expires END",
                        available,
                        micros);
            case ROW_KEEPS_FIRST_LEASE -> update(OWN_OR_NEXT_TOKEN + ", expires = NOW + lease", available, micros);
            case EXPIRY_JUDGED_BY_RIVALS_LEASE ->
                update(grant, "(owner = id OR expires - lease + micros <= NOW OR owner = '')", micros);
            case LEASE_COUNTS_FROM_THE_CALL -> update(grant, available, micros - (confirmedAt - lock.startedAt) / 1000);
            default -> update(grant, available, micros);
        };
    }

    @Override
    public boolean renew(Duration lease) throws SQLException {
        return switch (variant) {
            case RENEW_RETAKES_FREE_LOCK ->
                query(updateSql("owner = id, " + NEW_LEASE, "(owner = id OR " + FREE + ")"), micros(lease), "", 0) > 0;
            case FAILED_RENEWAL_IS_ONLY_LOGGED -> updateAndLogFailedCommit(NEW_LEASE, OWNED, micros(lease)) > 0;
            case RENEW_IGNORES_OWNER -> update(NEW_LEASE, "expires > NOW", micros(lease)) > 0;
            case RENEW_IN_INT_MICROSECONDS -> update(NEW_LEASE, OWNED, micros(lease) & 0xffffffffL) > 0;
            default -> update(NEW_LEASE, OWNED, micros(lease)) > 0;
        };
    }

    @Override
    public boolean check() throws SQLException {
        return select("token", OWNED) > 0;
    }

    @Override
    public boolean release() throws SQLException {
        String free = "owner = '', expires = 0";
        return switch (variant) {
            case RELEASE_DELETES_ROW ->
                query("DELETE FROM locks USING p WHERE name = key AND " + OWNED + " RETURNING token", 0, "", 0) > 0;
            case RELEASE_SELECT_THEN_UPDATE -> check() && update(free, "true", 0) > 0;
            case RELEASE_WRITES_BACK_ITS_TOKEN ->
                query(updateSql(free + ", token = n", "owner IN ('', id)"), 0, "", lock.token) > 0;
            default -> update(free, OWNED, 0) > 0;
        };
    }

    @Override
    public long handOff(Acquisition from, Duration lease) throws SQLException {
        String sql = variant == SqlVariant.HANDOFF_TAKES_FREE_LOCK
                ? updateSql("owner = id, token = n + 1, " + NEW_LEASE, "(owner = previous OR " + FREE + ")")
                : updateSql(NEXT_TOKEN + ", " + NEW_LEASE, "owner = previous AND expires > NOW");
        return query(sql, micros(lease), from.id, from.token);
    }

    @Override
    public void close() throws SQLException {
        connection.close();
    }

    private long micros(Duration lease) {
        return 1000
                * switch (variant) {
                    case LEASE_IN_INT_MILLISECONDS -> (long) (int) lease.toMillis();
                    case LEASE_WITHOUT_ITS_DAYS ->
                        lease.minusDays(lease.toDays()).toMillis();
                    case LEASE_WITHOUT_ITS_MINUTES -> lease.toSecondsPart() * 1000L + lease.toMillisPart();
                    case LEASE_CAPPED -> Math.min(lease.toMillis(), 3000);
                    case LEASE_BELOW_A_SECOND_IS_ZERO -> lease.toSeconds() == 0 ? 0 : lease.toMillis();
                    default -> lease.toMillis();
                };
    }

    /** Returns the expression for the current time in microseconds. */
    private String now() {
        return switch (variant) {
            case TIME_IN_SESSION_ZONE -> "(extract(epoch FROM clock_timestamp()::timestamp) * 1000000)::bigint";
            case READ_LEAVES_ITS_TRANSACTION_OPEN -> "(extract(epoch FROM CURRENT_TIMESTAMP) * 1000000)::bigint";
            case TIME_FROM_WALL_CLOCK -> Long.toString(System.currentTimeMillis() * 1000);
            case TIME_FROM_MONOTONIC_CLOCK -> Long.toString(time.nanoTime() / 1000 + Integer.MAX_VALUE * 1_000_000L);
            default -> "(extract(epoch FROM clock_timestamp()) * 1000000)::bigint";
        };
    }

    private byte[] key() {
        String key = lock.namespace + "/" + lock.name;
        return switch (variant) {
            case NAME_IN_DEFAULT_CHARSET -> key.getBytes(Charset.defaultCharset());
            case NAME_IN_UPPER_CASE_OF_LOCALE -> (key.toUpperCase(Locale.getDefault()) + key).getBytes(UTF_8);
            case NAME_WITH_DIGITS_OF_LOCALE ->
                String.format(Locale.getDefault(), "%d/%s", key.length(), key).getBytes(UTF_8);
            default -> key.getBytes(UTF_8);
        };
    }

    private long select(String value, String condition) throws SQLException {
        return query("SELECT " + value + " FROM locks, p WHERE name = key AND " + condition, 0, "", 0);
    }

    private long update(String assignments, String condition, long micros) throws SQLException {
        return query(updateSql(assignments, condition), micros, "", 0);
    }

    private long updateAndLogFailedCommit(String assignments, String condition, long micros) throws SQLException {
        connection.setAutoCommit(false);
        long token = update(assignments, condition, micros);
        try {
            connection.commit();
            connection.setAutoCommit(true);
        } catch (SQLException e) {
            System.getLogger(SqlCommands.class.getName()).log(System.Logger.Level.DEBUG, "The commit failed", e);
        }
        return token;
    }

    private static String updateSql(String assignments, String condition) {
        return "UPDATE locks SET " + assignments + " FROM p WHERE name = key AND " + condition + " RETURNING token";
    }

    /** Returns the first value of the result, or 0 if there is none. */
    private long query(String sql, long micros, String previous, long n) throws SQLException {
        try (PreparedStatement statement = connection.prepareStatement(PARAMETERS + sql.replace("NOW", now()))) {
            statement.setBytes(1, key());
            statement.setString(2, lock.id);
            statement.setLong(3, micros);
            statement.setString(4, previous);
            statement.setLong(5, n);
            try (ResultSet rows = statement.executeQuery()) {
                return rows.next() ? rows.getLong(1) : 0;
            }
        }
    }
}
