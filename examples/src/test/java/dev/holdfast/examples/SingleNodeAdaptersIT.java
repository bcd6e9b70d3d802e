package dev.holdfast.examples;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.tck.AdapterTck;
import dev.holdfast.lock.tck.LockAdapter;
import dev.holdfast.lock.tck.nodes.Servers;
import dev.holdfast.lock.testing.Machine;
import java.net.InetSocketAddress;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntPredicate;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Runs ordinary locks whose verdict depends on the server's settings, or on errors that the lock hides. */
@Tag("full")
@Timeout(400)
@Isolated("selects checks with a system property")
class SingleNodeAdaptersIT {
    private static final String ONLY = "holdfast.tck.only";

    @AfterEach
    void selectAllChecks() {
        System.clearProperty(ONLY);
    }

    @ParameterizedTest
    @CsvSource({"everysec, 'not claimed: +power loss'", "always, 'passed: +power loss'"})
    void powerLossIsSafeOnlyIfRedisSyncsEachWrite(String policy, String expected) throws Exception {
        Machine.assumeInjectable(Fault.POWER_LOSS);
        System.setProperty(ONLY, "G1_underPowerLoss");
        try (Servers redis = Servers.redis(1, "--appendonly", "yes", "--appendfsync", policy)) {
            assertThat(AdapterTck.of("fsync-" + policy, redis.nodes(), SetNxAdapter.class)
                            .verify())
                    .containsPattern(expected);
        }
    }

    @Test
    void unlockThatHidesItsTimeoutPasses() throws Exception {
        System.setProperty(ONLY, "G1_underReplyLost,G1_underLateRequest");
        try (Servers redis = Servers.redis(1)) {
            assertThat(AdapterTck.of("quiet-unlock", redis.nodes(), RedlockAdapter.class)
                            .verify())
                    .contains("2 checks passed");
        }
    }

    @Test
    void refusalBesideOtherChecksIsRepeatedAloneAndALastingOneNamesTheTimeouts() throws Exception {
        System.setProperty(ONLY, "E3_freeForEveryClientAfterRelease,E4_differentNamesDoNotExclude");
        try (Servers redis = Servers.redis(1)) {
            InetSocketAddress server = redis.nodes().get(0).address();
            assertThat(AdapterTck.of("refused-once", server, refusingEach(call -> call == 8))
                            .verify())
                    .contains("was repeated alone");
            assertThatThrownBy(() -> AdapterTck.of("refused", server, refusingEach(call -> call >= 8))
                            .verify())
                    .hasMessageContainingAll("the result was busy", "the library's own timeouts");
        }
    }

    /** Reports some grants as refusals, as after a timeout. The first seven grants are the TCK's probes. */
    private static LockAdapter.Connector refusingEach(IntPredicate refused) {
        AtomicInteger grants = new AtomicInteger();
        return server -> new SetNxAdapter(server) {
            @Override
            public boolean tryLock(String name, String owner, Duration lease) {
                return super.tryLock(name, owner, lease) && !refused.test(grants.incrementAndGet());
            }
        };
    }

    @Test
    void lockThatLivesAsLongAsItsConnectionIsNamedAsTheCause() {
        try (Servers mysql = Servers.mysql("secret", "locks")) {
            AdapterTck tck = AdapterTck.of("get-lock", mysql.nodes().get(0).address(), NamedLock::new)
                    .session(Duration.ofSeconds(2));
            assertThatThrownBy(tck::verify)
                    .hasMessageContainingAll("a connection is reset", "the lock lives as long as its connection")
                    .hasMessageNotContainingAny("Timed out", "Raise those timeouts");
        }
    }

    /** MySQL's {@code GET_LOCK}, with a connection for each lock. */
    static final class NamedLock implements LockAdapter {
        private final Map<String, Connection> connections = new ConcurrentHashMap<>();
        private final String url;

        NamedLock(InetSocketAddress server) {
            url = "jdbc:mysql://" + server.getHostString() + ":" + server.getPort()
                    + "/locks?sslMode=DISABLED&allowPublicKeyRetrieval=true&socketTimeout=3000";
        }

        @Override
        public boolean tryLock(String name, String owner, Duration lease) throws SQLException {
            Connection connection = DriverManager.getConnection(url, "root", "secret");
            try {
                if (call(connection, "SELECT GET_LOCK(?, 0)", name)) {
                    connections.put(owner, connection);
                }
                return connections.containsKey(owner);
            } finally {
                if (!connections.containsKey(owner)) {
                    connection.close();
                }
            }
        }

        @Override
        public void unlock(String name, String owner) throws SQLException {
            try (Connection connection = connections.remove(owner)) {
                call(connection, "SELECT RELEASE_LOCK(?)", name);
            }
        }

        private static boolean call(Connection connection, String sql, String name) throws SQLException {
            try (PreparedStatement statement = connection.prepareStatement(sql)) {
                statement.setString(1, name);
                try (ResultSet result = statement.executeQuery()) {
                    return result.next() && result.getBoolean(1);
                }
            }
        }

        @Override
        public void close() throws SQLException {
            for (Connection connection : connections.values()) {
                connection.close();
            }
        }
    }
}
