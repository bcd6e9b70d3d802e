package dev.holdfast.lock.bench;

import com.zaxxer.hikari.HikariDataSource;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * SQL locks that commit a token with each grant, and do nothing else. They have no lease, timeout or error handling, so
 * they serve only as a measure of speed.
 */
final class MinimalTokenLocks {
    static final String NAME = "minimal token lock";

    /** Holdfast has as many counters on MySQL, so that grants rarely wait for each other's commit. */
    private static final int COUNTERS = 64;

    static final String POSTGRES_SETUP =
            "CREATE TABLE IF NOT EXISTS minimal_locks (name text PRIMARY KEY, token bigserial); TRUNCATE minimal_locks";

    static final List<String> MYSQL_SETUP = List.of(
            "CREATE TABLE IF NOT EXISTS minimal_tokens (slot INT PRIMARY KEY, token BIGINT NOT NULL)",
            IntStream.range(0, COUNTERS)
                    .mapToObj(slot -> "(" + slot + ", 0)")
                    .collect(Collectors.joining(", ", "INSERT IGNORE INTO minimal_tokens VALUES ", "")));

    private MinimalTokenLocks() {}

    /** Returns a lock that inserts and deletes a row. It cannot wait, so the caller retries a busy lock. */
    static Peer.Client postgres(HikariDataSource pool) {
        return new Peer.Client(
                name -> {
                    while (!insert(pool, name)) {
                        Peer.pauseBeforeRetry();
                    }
                    return () -> delete(pool, name);
                },
                pool);
    }

    private static boolean insert(HikariDataSource pool, String name) throws SQLException {
        try (Connection connection = pool.getConnection();
                PreparedStatement insert = connection.prepareStatement(
                        "INSERT INTO minimal_locks (name) VALUES (?) ON CONFLICT DO NOTHING RETURNING token")) {
            insert.setString(1, name);
            try (ResultSet token = insert.executeQuery()) {
                return token.next();
            }
        }
    }

    private static void delete(HikariDataSource pool, String name) throws SQLException {
        try (Connection connection = pool.getConnection();
                PreparedStatement delete = connection.prepareStatement("DELETE FROM minimal_locks WHERE name = ?")) {
            delete.setString(1, name);
            delete.executeUpdate();
        }
    }

    /** Returns a named lock whose request also updates a counter. The pool must allow two statements in one request. */
    static Peer.Client mySql(HikariDataSource pool) {
        return new Peer.Client(
                name -> {
                    Connection connection = pool.getConnection();
                    lockAndIncrement(connection, name);
                    return () -> {
                        try (connection) {
                            Peer.call(connection, "SELECT RELEASE_LOCK(?)", name);
                        }
                    };
                },
                pool);
    }

    private static void lockAndIncrement(Connection connection, String name) throws SQLException {
        try (PreparedStatement request = connection.prepareStatement(
                "SELECT GET_LOCK(?, 3600); UPDATE minimal_tokens SET token = LAST_INSERT_ID(token + 1) WHERE slot = ?",
                Statement.RETURN_GENERATED_KEYS)) {
            request.setString(1, name);
            request.setInt(2, Math.floorMod(name.hashCode(), COUNTERS));
            request.execute();
            ResultSet locked = request.getResultSet();
            if (!locked.next() || !locked.getBoolean(1)) {
                throw new IllegalStateException("GET_LOCK failed for " + name);
            }
            if (request.getMoreResults() || !request.getGeneratedKeys().next()) {
                throw new IllegalStateException("The counter returned no token for " + name);
            }
        }
    }
}
