package dev.holdfast.examples;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.tck.AdapterTck;
import dev.holdfast.lock.tck.LockAdapter;
import dev.holdfast.lock.tck.nodes.Node;
import java.net.InetSocketAddress;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs a lease table through the adapter, on a PostgreSQL with the default limit of 100 connections. */
@Tag("full")
@Timeout(300)
@Isolated("selects checks with a system property")
class PostgresAdaptersIT {
    private static final String ONLY = "holdfast.tck.only";
    private static final Node POSTGRES = Node.of(
            "postgres",
            "postgres:17",
            5432,
            PostgresAdaptersIT::acceptsLogin,
            container -> container.withEnv("POSTGRES_PASSWORD", "test"));

    private static boolean acceptsLogin(InetSocketAddress address) {
        try (Connection connection = LeaseTableAdapter.connect(address)) {
            return connection.isValid(1);
        } catch (SQLException starting) {
            return false;
        }
    }

    @BeforeAll
    static void start() throws SQLException {
        try (Connection connection = LeaseTableAdapter.connect(POSTGRES.start().address());
                Statement statement = connection.createStatement()) {
            statement.execute(LeaseTableAdapter.SCHEMA);
        }
    }

    @AfterAll
    static void stop() {
        POSTGRES.close();
    }

    @AfterEach
    void selectAllChecks() {
        System.clearProperty(ONLY);
    }

    @Test
    void leaseTablePassesWithProcessesAndARestart() throws Exception {
        assertThat(AdapterTck.of("lease-table", POSTGRES.address(), LeaseTableAdapter.class)
                        .node(POSTGRES)
                        .verify())
                .contains("Mutual exclusion:    passed", "Token monotonicity:  passed")
                .doesNotContain("violated");
    }

    @Test
    void leaseTableWithTransactionsPasses() throws Exception {
        assertThat(AdapterTck.of("lease-table-tx", POSTGRES.address(), LeaseTableAdapter.Transactional::new)
                        .verify())
                .contains("Mutual exclusion:    passed", "Token monotonicity:  passed");
    }

    /** The rival's statement outlives its timeout behind the delayed request, and then takes the lock for 30 s. */
    @Test
    void leaseTableWithASocketTimeoutPasses() throws Exception {
        System.setProperty(ONLY, "G8_acquireRacesWithExpiry,G8_releaseRacesWithExpiry");
        assertThat(AdapterTck.of("socket-timeout", POSTGRES.address(), Reconnecting::new)
                        .verify())
                .contains("2 checks passed");
    }

    @ParameterizedTest
    @ValueSource(strings = {"G1_underClientPartition", "F1_tokensRiseAfterAnIdleTime"})
    void aFailedCallThatTookTheLockIsNotBlamedOnTheLock(String check) throws Exception {
        System.setProperty(ONLY, check);
        Map<String, LockAdapter> firstHolders = new ConcurrentHashMap<>();
        AtomicBoolean failed = new AtomicBoolean();
        String verdict = AdapterTck.of("failed-call", POSTGRES.address(), server -> new LeaseTableAdapter(server) {
                    @Override
                    public boolean tryLock(String name, String owner, Duration lease) throws SQLException {
                        boolean granted = super.tryLock(name, owner, lease);
                        boolean successor = granted && !equals(firstHolders.computeIfAbsent(name, unused -> this));
                        if (successor && lease.toSeconds() >= 30 && !failed.getAndSet(true)) {
                            throw new SQLException("the response timed out");
                        }
                        return granted;
                    }
                })
                .verify();
        assertThat(failed).as("a call has failed").isTrue();
        assertThat(verdict).contains("1 check passed");
    }

    /** Gives up a statement after 3 s, and then replaces its connection. */
    private static final class Reconnecting implements LockAdapter {
        private final InetSocketAddress server;
        private LeaseTableAdapter table;

        Reconnecting(InetSocketAddress server) throws SQLException {
            this.server = server;
            table = connect();
        }

        private LeaseTableAdapter connect() throws SQLException {
            LeaseTableAdapter fresh = new LeaseTableAdapter(server);
            fresh.connection.setNetworkTimeout(Runnable::run, 3000);
            return fresh;
        }

        private synchronized LeaseTableAdapter table() throws SQLException {
            if (table.connection.isClosed()) {
                table = connect();
            }
            return table;
        }

        @Override
        public boolean tryLock(String name, String owner, Duration lease) throws SQLException {
            return table().tryLock(name, owner, lease);
        }

        @Override
        public void unlock(String name, String owner) throws SQLException {
            table().unlock(name, owner);
        }

        @Override
        public synchronized void close() throws SQLException {
            table.close();
        }
    }

    /** The statement decides on its snapshot, which is out of date once it has waited for another transaction. */
    @Test
    void decisionBeforeABlockedWriteFails() {
        System.setProperty(ONLY, "G8_acquireRacesWithExpiry");
        assertThatThrownBy(() -> AdapterTck.of("snapshot", POSTGRES.address(), server -> {
                            LeaseTableAdapter table = new LeaseTableAdapter.Transactional(server);
                            return new LockAdapter() {
                                @Override
                                public boolean tryLock(String name, String owner, Duration lease) throws SQLException {
                                    OptionalLong token = table.query(
                                            "INSERT INTO locks SELECT ?, ?, " + LeaseTableAdapter.EXPIRY
                                                    + ", 1 WHERE NOT EXISTS"
                                                    + " (SELECT FROM locks WHERE name = ? AND expires > clock_timestamp())"
                                                    + " ON CONFLICT (name) DO UPDATE"
                                                    + " SET owner = excluded.owner, expires = excluded.expires RETURNING token",
                                            name,
                                            owner,
                                            lease.toMillis(),
                                            name);
                                    return token.isPresent();
                                }

                                @Override
                                public void unlock(String name, String owner) throws SQLException {
                                    table.unlock(name, owner);
                                }

                                @Override
                                public void close() throws SQLException {
                                    table.close();
                                }
                            };
                        })
                        .verify())
                .hasMessageContainingAll("Mutual exclusion:    FAILED", "was blocked");
    }
}
