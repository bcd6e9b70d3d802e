package dev.holdfast.compatibility;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.zaxxer.hikari.HikariDataSource;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.testing.Wait;
import dev.holdfast.shedlock.HoldfastLockProvider;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import net.javacrumbs.shedlock.provider.jdbc.JdbcLockProvider;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Runs three instances with the adapter beside three with ShedLock's own provider. The adapter must run each job once, so
 * it cannot do worse than ShedLock, whose results are printed.
 */
@Tag("full")
@Timeout(300)
class ShedLockTickIT {
    private static final Duration AT_LEAST = Duration.ofSeconds(30);

    private final List<Tick.Instance> adapters = new ArrayList<>();
    private final List<Tick.Instance> originals = new ArrayList<>();
    private final List<AutoCloseable> clients = new ArrayList<>();

    @ParameterizedTest
    @ValueSource(strings = {"mysql-lease-table", "postgresql"})
    void theAdapterKeepsEveryTick(String backend) throws Exception {
        boolean postgres = backend.equals("postgresql");
        try (Servers servers = Servers.start(backend)) {
            Node server = servers.nodes().get(0);
            String host = LockOptions.show(server.published());
            String url = postgres
                    ? "jdbc:postgresql://" + host + "/postgres?user=postgres&password=test"
                    : "jdbc:mysql://" + host + "/locks?user=root&password=test&allowPublicKeyRetrieval=true";
            try {
                startInstances(Tick.stableUri(servers), url);
                // The clients have not opened all their connections yet.
                List<Connection> others = takeAllConnections(url);
                tickDuring("no connections", 5000, () -> closeAll(others));

                String block = postgres
                        ? "BEGIN; LOCK TABLE shedlock, holdfast_locks IN SHARE MODE"
                        : "FLUSH TABLES WITH READ LOCK";
                tickDuring("writes blocked for 1.5 s", 1500, execute(url, block));
                tickDuring("writes blocked for 8 s", 8000, execute(url, block));

                server.kill();
                tickDuring("restart", 2000, server::restart);

                KilledTickMain.assertTheNextTickRuns(url, originals);
                KilledTickMain.assertTheNextTickRuns(Tick.stableUri(servers), adapters);
            } finally {
                closeAll(clients);
            }
        }
    }

    private void startInstances(String uri, String url) throws SQLException {
        execute(url, """
                CREATE TABLE shedlock (name VARCHAR(64) PRIMARY KEY, lock_until TIMESTAMP(3) NOT NULL,
                    locked_at TIMESTAMP(3) NOT NULL, locked_by VARCHAR(255) NOT NULL)""").close();
        for (int i = 0; i < 3; i++) {
            LockClient client = LockProviders.open(uri);
            HikariDataSource pool = KilledTickMain.pool(url);
            clients.addAll(List.of(client, pool));
            pool.getConnection().close();
            adapters.add(Tick.shedLock(new HoldfastLockProvider(client), AT_LEAST));
            originals.add(Tick.shedLock(new JdbcLockProvider(pool), AT_LEAST));
        }
    }

    /** Ticks during a fault that has begun, and ends the fault after the given time. */
    private void tickDuring(String event, long millis, AutoCloseable fault) throws Exception {
        Tick adapted = new Tick(event, adapters);
        Tick original = new Tick(event, originals);
        try (fault) {
            Wait.pass(Duration.ofMillis(millis));
        }
        System.out.println(event + ": the adapter ran " + adapted.runs() + ", and ShedLock " + original.runs());
        adapted.assertEachJobRanOnce();
    }

    /** Returns the statement's connection, which keeps its locks until it is closed. */
    private static Connection execute(String url, String sql) throws SQLException {
        Connection connection = DriverManager.getConnection(url);
        try (Statement statement = connection.createStatement()) {
            statement.execute(sql);
        }
        return connection;
    }

    private static List<Connection> takeAllConnections(String url) {
        List<Connection> connections = new ArrayList<>();
        assertThatThrownBy(() -> {
                    for (int i = 0; i < 1000; i++) {
                        connections.add(DriverManager.getConnection(url));
                    }
                })
                .message()
                .containsIgnoringCase("too many");
        return connections;
    }

    private static void closeAll(List<? extends AutoCloseable> resources) throws Exception {
        for (AutoCloseable resource : resources) {
            resource.close();
        }
    }
}
