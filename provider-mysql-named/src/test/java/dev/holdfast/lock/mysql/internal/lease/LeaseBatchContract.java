package dev.holdfast.lock.mysql.internal.lease;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.mysql.Intercepted;
import dev.holdfast.lock.mysql.MySqlLockProvider;
import dev.holdfast.lock.mysql.TestServer;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.RenewTogether;
import dev.holdfast.lock.spi.RenewTogether.Renewal;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.net.SocketTimeoutException;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

/** Tests the lease table's batches on one kind of server. In each list of calls, the first is sent alone. */
abstract class LeaseBatchContract extends LeaseTableFixture {
    private static final String BATCH_INSERT = "INSERT.*VALUES\\(token\\).*";
    private static final String BATCH_UPDATE = "UPDATE.*SKIP LOCKED.*";

    private final String subprotocol;
    private final BatchingTime time = new BatchingTime();
    private final List<String> requests = new CopyOnWriteArrayList<>();
    private volatile Intercepted.AroundStatement handler = (sql, statement) -> statement.call();
    private LockBackend backend;

    LeaseBatchContract(TestServer server, String subprotocol) {
        super(server);
        this.subprotocol = subprotocol;
    }

    private void connect(String tokens, String parameters) throws BackendException {
        var source = Intercepted.statements(
                new DriverManagerDataSource(server.jdbcUrl(subprotocol, parameters)), (sql, statement) -> {
                    if (sql.matches(".*holdfast_lease .*'[0-9a-f]{64}'.*")) {
                        requests.add(sql);
                    }
                    return handler.run(sql, statement);
                });
        LockOptions options = LockOptions.builder("mysql")
                .option("lease-table", "true")
                .option("tokens", tokens)
                .option("connections", "4")
                .option("operation-timeout", "60s")
                .build();
        backend = MySqlLockProvider.on(source).open(options, time);
        requests.clear();
    }

    @AfterEach
    void close() {
        if (backend != null) {
            backend.close();
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void concurrentCallsShareTheirRequests(boolean unusualSettings) throws Exception {
        String mode = subprotocol.equals("mariadb") ? "SIMULTANEOUS_ASSIGNMENT" : "ANSI";
        connect(
                unusualSettings ? "counter" : "clock",
                unusualSettings ? "&useAffectedRows=true&sessionVariables=sql_safe_updates=1,sql_mode=" + mode : "");
        String[] names = IntStream.rangeClosed(0, BatchStatements.MAX_SIZE)
                .mapToObj(i -> "it's ü " + (100 + i))
                .toArray(String[]::new);
        long earlier = 0;
        // The first round inserts the rows, and the second reuses them.
        for (int round = 0; round < 2; round++) {
            requests.clear();
            List<Hold> holds = holds(acquire(names));
            assertThat(requests).hasSize(1 + 2);
            assertThat(server.query("SELECT token FROM holdfast_lease ORDER BY name"))
                    .isEqualTo(holds.stream()
                            .map(hold -> Long.toString(token(hold)))
                            .toList());
            assertThat(token(holds.get(1))).isGreaterThan(earlier);
            earlier = token(holds.get(1));

            requests.clear();
            assertThat(renew(holds)).hasOnlyElementsOfType(HoldState.Held.class);
            assertThat(requests).hasSize(2);
            assertThat(count("expires_at > UTC_TIMESTAMP() + INTERVAL 30 MINUTE"))
                    .isEqualTo(names.length);

            requests.clear();
            assertThat(join(release(holds))).containsOnly(ReleaseOutcome.RELEASED);
            assertThat(requests).hasSize(1 + 1);
            assertThat(count("owner IS NOT NULL")).isZero();
            ageRows();
        }
    }

    @Test
    void eachTokenExceedsTheFloorAndItsOwnRow() throws Exception {
        connect("counter", "");
        createRow("used");
        server.run("UPDATE holdfast_lease SET token = 700", "INSERT INTO holdfast_lease_floor VALUES (1, 500)");
        assertThat(holds(acquire("first", "new", "used")))
                .map(LeaseBatchContract::token)
                .containsExactly(501L, 501L, 701L);
        assertThat(requests).anyMatch(sql -> sql.matches(BATCH_INSERT));
    }

    @ParameterizedTest
    @ValueSource(
            strings = {"INSERT INTO holdfast_lease_floor VALUES (1, 500)", "UPDATE holdfast_lease SET token = 500"})
    void outdatedProposalGivesNoLowToken(String change) throws Exception {
        connect("counter", "");
        createRow("used");
        before(BATCH_INSERT, change);
        assertThat(token(holds(acquire("first", "new", "used")).get(2))).isEqualTo(501);
    }

    @Test
    void lockThatARivalTakesDuringTheBatchIsBusy() throws Exception {
        connect("clock", "");
        createRow("raced");
        before(
                BATCH_INSERT,
                "UPDATE holdfast_lease SET owner = 'rival', expires_at = '2999-01-01' WHERE name = 'raced'");
        assertThat(join(acquire("first", "free", "raced")))
                .hasExactlyElementsOfTypes(
                        AcquireResult.Granted.class, AcquireResult.Granted.class, AcquireResult.Busy.class);
        assertThat(count("owner = 'rival'")).isEqualTo(1);
    }

    @Test
    void busyLockCostsOnlyItsOwnRequest() throws Exception {
        connect("clock", "");
        take(backend, "busy");
        requests.clear();
        List<AcquireResult> results = join(acquire("first", "a", "busy", "b", "c"));
        assertThat(results).filteredOn(AcquireResult.Busy.class::isInstance).containsExactly(results.get(2));
        assertThat(requests).hasSize(1 + 2 + 1);
    }

    @Test
    void serverThatBecomesReadOnlyChangesNothing() throws Exception {
        connect("clock", "");
        List<Hold> holds = holds(acquire("a", "b"));
        before(BATCH_INSERT, "SET GLOBAL read_only = ON");
        for (CompletableFuture<AcquireResult> call : acquire("first", "c", "d").subList(1, 3)) {
            assertThatThrownBy(call::join).hasMessageContaining("read-only");
        }
        assertThat(renew(holds)).hasOnlyElementsOfType(HoldState.Unknown.class);
        assertThat(count("name IN ('c', 'd') OR expires_at > UTC_TIMESTAMP() + INTERVAL 30 MINUTE"))
                .isZero();
    }

    @Test
    void lostLeaseIsReportedOnlyToItsHolder() throws Exception {
        connect("clock", "");
        List<Hold> holds = holds(acquire("first", "a", "lost", "b"));
        server.run("UPDATE holdfast_lease SET owner = 'rival' WHERE name = 'lost'");
        assertThat(renew(holds))
                .hasExactlyElementsOfTypes(
                        HoldState.Held.class, HoldState.Held.class, HoldState.Lost.class, HoldState.Held.class);
        assertThat(join(release(holds)))
                .containsExactly(
                        ReleaseOutcome.RELEASED,
                        ReleaseOutcome.RELEASED,
                        ReleaseOutcome.NOT_HELD,
                        ReleaseOutcome.RELEASED);
        assertThat(server.query("SELECT name FROM holdfast_lease WHERE owner IS NOT NULL"))
                .containsExactly("lost");
    }

    /** A caller confirms its leases with this request before it commits. */
    @Test
    void lossIsReportedWhileTheNextHolderHasLockedTheRow() throws Exception {
        connect("clock", "");
        List<Hold> holds = holds(acquire("a", "lost"));
        server.run("UPDATE holdfast_lease SET owner = 'rival', token = token + 1 WHERE name = 'lost'");
        try (Connection admin = server.admin();
                Statement rival = admin.createStatement()) {
            admin.setAutoCommit(false);
            rival.execute("UPDATE holdfast_lease SET owner = NULL WHERE id = '"
                    + server.queryOne("SELECT id FROM holdfast_lease WHERE name = 'lost'") + "'");
            handler = (sql, statement) -> {
                if (sql.startsWith("UPDATE holdfast_lease")) {
                    admin.commit();
                }
                return statement.call();
            };
            assertThat(renew(holds)).hasExactlyElementsOfTypes(HoldState.Held.class, HoldState.Lost.class);
        }
    }

    @Test
    void blockedRowDelaysOnlyItsOwnLock() throws Exception {
        connect("clock", "");
        List<Hold> holds = holds(acquire("first", "a", "blocked", "b"));
        try (Connection admin = server.admin();
                Statement operator = admin.createStatement()) {
            admin.setAutoCommit(false);
            String lockRow = "SELECT * FROM holdfast_lease WHERE id = '"
                    + server.queryOne("SELECT id FROM holdfast_lease WHERE name = 'blocked'") + "' FOR UPDATE";
            operator.execute(lockRow);
            assertThat(renew(holds))
                    .hasExactlyElementsOfTypes(
                            HoldState.Held.class, HoldState.Held.class, HoldState.Unknown.class, HoldState.Held.class);

            List<CompletableFuture<ReleaseOutcome>> releases = release(holds);
            assertThat(join(List.of(releases.get(1), releases.get(3)))).containsOnly(ReleaseOutcome.RELEASED);
            assertThat(releases.get(2)).isNotDone();
            admin.commit();
            assertThat(releases.get(2).join()).isEqualTo(ReleaseOutcome.RELEASED);

            ageRows();
            operator.execute(lockRow);
            List<CompletableFuture<AcquireResult>> acquires = acquire("first", "a", "blocked", "new");
            assertThat(holds(List.of(acquires.get(1), acquires.get(3)))).hasSize(2);
            assertThat(acquires.get(2)).isNotDone();
            admin.commit();
            assertThat(acquires.get(2).join()).isInstanceOf(AcquireResult.Granted.class);
        }
    }

    @Test
    void lostResponseLeavesOutcomesUnknownAndTheirCleanupsShareARequest() throws Exception {
        connect("clock", "");
        after(BATCH_INSERT, new SQLException("timed out", "08S01", new SocketTimeoutException()));
        List<TestAttempt> attempts =
                Stream.of("first", "a", "b", "c").map(TestAttempt::of).toList();
        for (CompletableFuture<AcquireResult> call :
                start(attempts, it -> backend.acquire(it, deadline())).subList(1, 4)) {
            assertThatThrownBy(call::join)
                    .cause()
                    .isInstanceOfSatisfying(
                            BackendException.class, e -> assertThat(e.kind()).isEqualTo(BackendException.Kind.UNCLEAR));
        }
        assertThat(count("owner IS NOT NULL")).isEqualTo(4);
        // The second round finds nothing to free.
        for (int round = 0; round < 2; round++) {
            requests.clear();
            assertThat(join(start(attempts, it -> backend.abandon(it, deadline()))))
                    .containsOnly(false);
            assertThat(requests).hasSize(1 + 1);
            assertThat(count("owner IS NOT NULL")).isZero();
        }
    }

    @Test
    void releaseWhoseResponseIsLostReportsNoLoss() throws Exception {
        connect("clock", "");
        List<Hold> holds = holds(acquire("first", "a", "b"));
        after(BATCH_UPDATE, new SQLException("connection reset", "08S01"));
        assertThat(join(release(holds)))
                .containsExactly(ReleaseOutcome.RELEASED, ReleaseOutcome.UNKNOWN, ReleaseOutcome.UNKNOWN);
    }

    /** A Galera node that leaves the majority can report a conflict for a commit that took effect. */
    @Test
    void conflictAfterACommitStillGivesTheLocks() throws Exception {
        connect("clock", "");
        after(BATCH_INSERT, new SQLException("deadlock", "40001", 1213));
        List<Hold> holds = holds(acquire("first", "a", "b"));
        assertThat(renew(holds)).hasOnlyElementsOfType(HoldState.Held.class);
    }

    @Test
    @Tag("full")
    void clientsWithOverlappingNamesExcludeEachOther() {
        try (LockClient one = open(server.options().option("operation-timeout", "20s"));
                LockClient two =
                        open(server.options().option("operation-timeout", "20s").option("tokens", "counter"));
                LockClient three =
                        open(server.options().option("operation-timeout", "20s").option("connections", "4"))) {
            new OverlappingLoad().run(List.of(one, two, three));
        }
    }

    private void createRow(String name) throws Exception {
        take(backend, name).release(deadline());
        ageRows();
    }

    /** Lets batches take the locks that were released just now. */
    private void ageRows() throws SQLException {
        server.run("UPDATE holdfast_lease SET expires_at = expires_at - INTERVAL 1 SECOND");
    }

    /** Lets the administrator make a change just before each matching statement. */
    private void before(String pattern, String change) {
        handler = (sql, statement) -> {
            if (sql.matches(pattern)) {
                server.run(change);
            }
            return statement.call();
        };
    }

    /** Replaces the response to the next matching statement with a failure. */
    private void after(String pattern, SQLException failure) {
        Intercepted.AroundStatement usual = handler;
        handler = (sql, statement) -> {
            Object result = statement.call();
            if (sql.matches(pattern)) {
                handler = usual;
                throw failure;
            }
            return result;
        };
    }

    private interface Step<I, O> {
        O run(I input) throws Exception;
    }

    private <I, O> List<CompletableFuture<O>> start(List<I> inputs, Step<I, O> step) throws Exception {
        List<Callable<O>> calls = new ArrayList<>();
        inputs.forEach(input -> calls.add(() -> step.run(input)));
        return time.start(calls);
    }

    private List<CompletableFuture<AcquireResult>> acquire(String... names) throws Exception {
        return start(List.of(names), name -> backend.acquire(TestAttempt.of(name, Duration.ofMinutes(5)), deadline()));
    }

    private List<CompletableFuture<ReleaseOutcome>> release(List<Hold> holds) throws Exception {
        return start(holds, hold -> hold.release(deadline()));
    }

    private List<HoldState> renew(List<Hold> holds) throws Exception {
        return ((RenewTogether) backend)
                .renew(
                        holds.stream()
                                .map(hold -> new Renewal(hold, Duration.ofHours(1)))
                                .toList(),
                        deadline());
    }

    private static <T> List<T> join(List<CompletableFuture<T>> calls) {
        return calls.stream().map(CompletableFuture::join).toList();
    }

    private static List<Hold> holds(List<CompletableFuture<AcquireResult>> calls) {
        return join(calls).stream()
                .map(result -> ((AcquireResult.Granted) result).hold())
                .toList();
    }

    private static long token(Hold hold) {
        return hold.token().orElseThrow();
    }

    private static long deadline() {
        return Wait.inMillis(60_000);
    }

    private long count(String condition) throws SQLException {
        return server.queryNumber("SELECT COUNT(*) FROM holdfast_lease WHERE " + condition);
    }
}
