package dev.holdfast.compatibility;

import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assertions.assertAll;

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
import java.util.concurrent.CompletableFuture;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.provider.jdbc.JdbcLockProvider;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Runs three instances with the adapter beside three with ShedLock's own provider, and jobs with each of three values of
 * {@code lockAtLeastFor}. The adapter must run each job once, so it cannot do worse than ShedLock, whose results are
 * printed.
 */
@Tag("full")
@Timeout(300)
class ShedLockTickIT {
    private static final List<Integer> AT_LEAST_SECONDS = List.of(0, 5, 30);

    private final List<LockProvider> adapters = new ArrayList<>();
    private final List<LockProvider> originals = new ArrayList<>();
    private final List<AutoCloseable> clients = new ArrayList<>();
    private final List<Tick> adaptedTicks = new ArrayList<>();

    @ParameterizedTest
    @ValueSource(strings = {"mysql", "postgresql"})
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
                // The clients have not opened all their connections yet. This fault delays only some instances,
                // so only lockAtLeastFor keeps them from repeating the tick.
                List<Connection> others = takeAllConnections(url);
                tickDuring("no connections", List.of(30), 5000, () -> closeAll(others));

                String block = postgres
                        ? "BEGIN; LOCK TABLE shedlock, holdfast_locks IN SHARE MODE"
                        : "FLUSH TABLES WITH READ LOCK";
                tickDuring("writes blocked for 1.5 s", 1500, execute(url, block));
                tickDuring("writes blocked for 8 s", 8000, execute(url, block));

                server.pause();
                tickDuring("stall of 3 s", 3000, server::resume);
                server.pause();
                tickDuring("stall of 8 s", 8000, server::resume);

                server.kill();
                tickDuring("restart", 2000, server::restart);
                assertAll(adaptedTicks.stream().map(tick -> tick::assertEachJobRanOnce));

                var noFault = CompletableFuture.completedFuture(true);
                KilledTickMain.assertTheNextTickRuns(url, instances(originals, 30, noFault));
                KilledTickMain.assertTheNextTickRuns(Tick.stableUri(servers), instances(adapters, 30, noFault));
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
            adapters.add(new HoldfastLockProvider(client));
            originals.add(new JdbcLockProvider(pool));
        }
    }

    private static List<Tick.Instance> instances(
            List<LockProvider> providers, int atLeastSeconds, CompletableFuture<?> faultEnded) {
        return providers.stream()
                .map(provider -> Tick.shedLock(provider, Duration.ofSeconds(atLeastSeconds), faultEnded))
                .toList();
    }

    private static List<Tick> startTicks(
            String event, List<LockProvider> providers, List<Integer> atLeastSeconds, CompletableFuture<?> faultEnded) {
        return atLeastSeconds.stream()
                .map(seconds ->
                        new Tick(event + ", at least " + seconds + " s", instances(providers, seconds, faultEnded)))
                .toList();
    }

    private void tickDuring(String event, long millis, AutoCloseable fault) throws Exception {
        tickDuring(event, AT_LEAST_SECONDS, millis, fault);
    }

    /** Ticks during a fault that has begun, and ends the fault after the given time. */
    private void tickDuring(String event, List<Integer> atLeastSeconds, long millis, AutoCloseable fault)
            throws Exception {
        CompletableFuture<Boolean> faultEnded = new CompletableFuture<>();
        List<Tick> adapted = startTicks(event, adapters, atLeastSeconds, faultEnded);
        List<Tick> original = startTicks(event, originals, atLeastSeconds, faultEnded);
        try (fault) {
            Wait.pass(Duration.ofMillis(millis));
        } finally {
            faultEnded.complete(true);
        }
        for (int i = 0; i < adapted.size(); i++) {
            System.out.println(
                    adapted.get(i) + ": the adapter ran " + adapted.get(i).runs() + ", and ShedLock "
                            + original.get(i).runs());
        }
        adaptedTicks.addAll(adapted);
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
