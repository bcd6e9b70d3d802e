package dev.holdfast.lock.mysql.internal.named;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.mysql.Clients;
import dev.holdfast.lock.mysql.MySqlLockProvider;
import dev.holdfast.lock.mysql.TestServer;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.tck.nodes.Link;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.net.InetSocketAddress;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import javax.sql.DataSource;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests requests that carry several locks, or a wait and its token, on one kind of server and driver. */
abstract class BatchContract {
    private static final Duration LEASE = Duration.ofSeconds(30);

    /** A call on its own thread. */
    private record Call<T>(Thread thread, CompletableFuture<T> result) {
        T get() throws Exception {
            return result.get(20, TimeUnit.SECONDS);
        }
    }

    private final TestServer server;
    private final Link link;
    private final ManualTimers time = new ManualTimers();
    private final LockBackend backend;

    BatchContract(TestServer server, Driver driver) throws Exception {
        this.server = server;
        this.link = Link.to(server::address);
        LockOptions options = Clients.namedLocks()
                .option("sessions", "1")
                .option("waiting-sessions", "3")
                .option("operation-timeout", "20s")
                .build();
        this.backend = MySqlLockProvider.on(driver.connectTo(link.address())).open(options, time);
    }

    interface Driver {
        DataSource connectTo(InetSocketAddress address) throws SQLException;
    }

    @BeforeEach
    void resetCounters() throws SQLException {
        server.run("UPDATE holdfast_token SET token=100");
    }

    @AfterEach
    void close() throws SQLException {
        link.mend();
        backend.close();
        link.close();
        server.resetCounters(100);
    }

    /** Starts a call, and returns when it waits inside the client. */
    private <T> Call<T> start(Callable<T> body) throws Exception {
        CompletableFuture<Thread> thread = new CompletableFuture<>();
        CompletableFuture<T> result = Background.start(() -> {
            thread.complete(Thread.currentThread());
            return body.call();
        });
        Wait.until("the call waits", () -> thread.join().getState() == Thread.State.TIMED_WAITING);
        return new Call<>(thread.join(), result);
    }

    private AcquireResult acquire(TestAttempt attempt) throws Exception {
        return backend.acquire(attempt, Wait.in(LEASE));
    }

    private Hold hold(String name) throws Exception {
        return holdOf(acquire(TestAttempt.of(name, LEASE)));
    }

    private static Hold holdOf(AcquireResult result) {
        return ((AcquireResult.Granted) result).hold();
    }

    private List<Call<AcquireResult>> startAcquires(String... names) throws Exception {
        List<Call<AcquireResult>> calls = new ArrayList<>();
        for (String name : names) {
            calls.add(start(() -> acquire(TestAttempt.of(name, LEASE))));
        }
        return calls;
    }

    /** Delays a request, so that the following ones form a batch until {@code link.deliver()}. */
    private <T> CompletableFuture<T> block(Callable<T> request) throws Exception {
        long before = link.delayedBytes();
        link.delayNextRequest();
        CompletableFuture<T> result = Background.start(request);
        Wait.until("a request is in flight", () -> link.delayedBytes() > before);
        return result;
    }

    private void blockAcquires() throws Exception {
        var unused = block(() -> hold("blocker"));
    }

    private long counter(String name) throws SQLException {
        return server.queryNumber("SELECT token FROM holdfast_token WHERE slot=" + MySqlNames.slot(name));
    }

    private long updates() throws SQLException {
        return statementCount("'Com_update','Com_update_multi'");
    }

    private long statementCount(String variables) throws SQLException {
        try (Connection admin = server.admin();
                Statement statement = admin.createStatement();
                var rows = statement.executeQuery("SHOW GLOBAL STATUS WHERE Variable_name IN (" + variables + ")")) {
            long sum = 0;
            while (rows.next()) {
                sum += rows.getLong(2);
            }
            return sum;
        }
    }

    private static Statement lockCounter(Connection connection, String name) throws SQLException {
        connection.setAutoCommit(false);
        Statement statement = connection.createStatement();
        statement.execute("UPDATE holdfast_token SET token=5000 WHERE slot=" + MySqlNames.slot(name));
        return statement;
    }

    private void awaitStatement(String pattern) throws Exception {
        Wait.until(
                "the server runs " + pattern,
                () -> server.queryNumber(
                                "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE ID<>CONNECTION_ID() AND "
                                        + pattern)
                        == 1);
    }

    /** The names "Aa" and "BB" have the same hash code, and so the same counter. */
    @Test
    void batchCommitsOnceAndItsTokensExceedEveryCounter() throws Exception {
        server.run("UPDATE holdfast_token SET token=700 WHERE slot=" + MySqlNames.slot("Aa"));
        long before = updates();
        blockAcquires();
        List<String> names = List.of("Aa", "BB", "c", "d");
        List<Call<AcquireResult>> calls = startAcquires(names.toArray(String[]::new));
        link.deliver();
        List<Long> tokens = new ArrayList<>();
        for (int i = 0; i < names.size(); i++) {
            tokens.add(holdOf(calls.get(i).get()).token().orElseThrow());
            assertThat(counter(names.get(i))).isEqualTo(702);
        }
        assertThat(tokens).containsExactly(702L, 701L, 702L, 702L);
        assertThat(counter("e")).isEqualTo(100);
        assertThat(updates() - before).as("the blocker and the batch").isEqualTo(2);
    }

    @Test
    void serverWithoutRoomForAPreparedStatementStillGrants() throws Exception {
        server.run("SET GLOBAL max_prepared_stmt_count=0");
        try {
            Hold hold = hold("unprepared");
            assertThat(hold.token()).hasValue(101);
            hold.release(Wait.in(LEASE));
            assertThat(server.isFree("unprepared")).isTrue();
        } finally {
            server.run("SET GLOBAL max_prepared_stmt_count=DEFAULT");
        }
    }

    @Test
    void freeLockNeedsNoPrepareStatement() throws Exception {
        long before = statementCount("'Com_prepare_sql'");
        assertThat(hold("alone").token()).hasValue(101);
        assertThat(statementCount("'Com_prepare_sql'")).isEqualTo(before);
    }

    @Test
    void busyAndRepeatedNamesAreNotGranted() throws Exception {
        try (Connection other = server.admin();
                Statement statement = other.createStatement()) {
            statement.execute("DO GET_LOCK('" + TestServer.lock("taken") + "',0)");
            blockAcquires();
            List<Call<AcquireResult>> calls = startAcquires("taken", "twice", "twice", "blocker", "free");
            link.deliver();
            for (int busy : new int[] {0, 2, 3}) {
                assertThat(calls.get(busy).get()).isInstanceOf(AcquireResult.Queued.class);
            }
            for (int granted : new int[] {1, 4}) {
                assertThat(holdOf(calls.get(granted).get()).release(Wait.in(LEASE)))
                        .isEqualTo(ReleaseOutcome.RELEASED);
            }
            assertThat(server.isFree("twice")).isTrue();
            assertThat(server.isFree("free")).isTrue();
        }
    }

    /** The batch waits for a counter, which a concurrent commit raises, while two of its callers leave. */
    @Test
    void callersThatLeaveASentBatchAffectNoOther() throws Exception {
        try (Connection other = server.admin()) {
            lockCounter(other, "kept").close();
            blockAcquires();
            TestAttempt interrupted = TestAttempt.of("interrupted", LEASE);
            TestAttempt late = TestAttempt.of("late", LEASE);
            Call<AcquireResult> interruptedCall = start(() -> acquire(interrupted));
            Call<AcquireResult> lateCall = start(() -> acquire(late));
            Call<AcquireResult> stays = startAcquires("kept").get(0);
            link.deliver();
            awaitStatement("INFO LIKE 'UPDATE (SELECT%'");

            interruptedCall.thread().interrupt();
            time.expire(lateCall.thread());
            assertThatThrownBy(interruptedCall::get).hasCauseInstanceOf(InterruptedException.class);
            assertThatThrownBy(lateCall::get)
                    .cause()
                    .isInstanceOfSatisfying(
                            BackendException.class, e -> assertThat(e.kind()).isEqualTo(BackendException.Kind.UNCLEAR));
            // Abandoning must not overtake the batch.
            Call<Boolean> abandon = start(() -> backend.abandon(late, Wait.in(LEASE)));
            assertThat(server.isFree("late")).isFalse();
            other.commit();

            assertThat(abandon.get()).isTrue();
            assertThat(server.isFree("late")).isTrue();
            assertThat(server.isFree("interrupted")).isTrue();
            Hold hold = holdOf(stays.get());
            assertThat(hold.token()).hasValue(5001);
            assertThat(hold.release(Wait.in(LEASE))).isEqualTo(ReleaseOutcome.RELEASED);
        }
    }

    @Test
    void counterThatOverflowsFailsOnlyItsOwnCaller() throws Exception {
        server.run("UPDATE holdfast_token SET token=" + Long.MAX_VALUE + " WHERE slot=" + MySqlNames.slot("full"));
        blockAcquires();
        List<Call<AcquireResult>> calls = startAcquires("before", "full", "after");
        link.deliver();
        assertThatThrownBy(calls.get(1)::get).hasMessageContaining("out of range");
        assertThat(server.isFree("full")).isTrue();
        for (int i : new int[] {0, 2}) {
            assertThat(holdOf(calls.get(i).get()).release(Wait.in(LEASE))).isEqualTo(ReleaseOutcome.RELEASED);
        }
        assertThat(server.isFree("before")).isTrue();
    }

    @Test
    void missingCounterIsCreatedForABatch() throws Exception {
        server.run("DELETE FROM holdfast_token WHERE slot=" + MySqlNames.slot("missing"));
        blockAcquires();
        List<Call<AcquireResult>> calls = startAcquires("present", "missing");
        link.deliver();
        assertThat(holdOf(calls.get(0).get()).token()).hasValue(counter("present"));
        assertThat(holdOf(calls.get(1).get()).token()).hasValue(counter("missing"));
    }

    @Test
    void releasesAreBatchedAndEachGetsItsOwnOutcome() throws Exception {
        Hold first = hold("first");
        Hold second = hold("second");
        Hold third = hold("third");
        Hold kept = hold("kept");
        CompletableFuture<ReleaseOutcome> blocker = block(() -> first.release(Wait.in(LEASE)));
        List<Call<ReleaseOutcome>> calls = new ArrayList<>();
        for (Hold hold : List.of(second, second, third, kept)) {
            calls.add(start(() -> hold.release(Wait.in(LEASE))));
        }
        Call<ReleaseOutcome> interrupted = calls.remove(3);
        interrupted.thread().interrupt();
        assertThatThrownBy(interrupted::get).hasCauseInstanceOf(InterruptedException.class);
        int requests = time.tasksStarted();
        link.deliver();

        List<ReleaseOutcome> outcomes = new ArrayList<>(List.of(blocker.get(20, TimeUnit.SECONDS)));
        for (Call<ReleaseOutcome> call : calls) {
            outcomes.add(call.get());
        }
        assertThat(outcomes).map(Enum::name).containsExactly("RELEASED", "RELEASED", "NOT_HELD", "RELEASED");
        assertThat(time.tasksStarted() - requests).as("batches").isOne();
        assertThat(server.isFree("second")).isTrue();
        assertThat(server.isFree("third")).isTrue();
        assertThat(kept.release(Wait.in(LEASE))).isEqualTo(ReleaseOutcome.RELEASED);
    }

    /** Single attempts are not retried, so a deadlock between two batches would fail the test. */
    @Test
    void batchesOfSeveralClientsKeepExclusionAndTokenOrder() throws Exception {
        int names = 150;
        AtomicLongArray lastTokens = new AtomicLongArray(names);
        Set<Integer> held = ConcurrentHashMap.newKeySet();
        LockOptions.Builder options = server.options().option("sessions", "2").option("operation-timeout", "20s");
        try (LockClient a = Clients.open(options);
                LockClient b = Clients.open(options)) {
            List<CompletableFuture<Integer>> workers = new ArrayList<>();
            for (int i = 0; i < 48; i++) {
                LockClient client = i % 2 == 0 ? a : b;
                Random random = new Random(i);
                workers.add(Background.start(() -> {
                    int grants = 0;
                    while (grants < 15) {
                        int name = random.nextInt(names);
                        Optional<Lease> lease = client.tryAcquire(
                                LockRequest.of("mixed-" + name).waitUpTo(Duration.ZERO));
                        if (lease.isPresent()) {
                            long token = lease.get().token();
                            assertThat(held.add(name)).isTrue();
                            assertThat(lastTokens.getAndSet(name, token)).isLessThan(token);
                            held.remove(name);
                            assertThat(lease.get().release()).isEqualTo(ReleaseOutcome.RELEASED);
                            grants++;
                        }
                    }
                    return grants;
                }));
            }
            for (CompletableFuture<Integer> worker : workers) {
                worker.get(60, TimeUnit.SECONDS);
            }
            String allFree = IntStream.range(0, names)
                    .mapToObj(name -> "IS_FREE_LOCK('" + TestServer.lock("mixed-" + name) + "')")
                    .collect(Collectors.joining("+"));
            assertThat(server.queryNumber("SELECT " + allFree)).isEqualTo(names);
        }
    }

    /** The deadline is below the ten seconds for which the server lets a statement wait for the table. */
    @Test
    void busyLockIsReportedWithoutWaitingForATableThatABackupHasLocked() throws Exception {
        try (Connection backup = server.admin();
                Statement statement = backup.createStatement()) {
            statement.execute("DO GET_LOCK('" + TestServer.lock("occupied-in-backup") + "',0)");
            statement.execute("LOCK TABLES holdfast_token READ");
            assertThat(backend.acquire(TestAttempt.of("occupied-in-backup", LEASE), Wait.in(Duration.ofSeconds(9))))
                    .isInstanceOf(AcquireResult.Queued.class);
        }
    }

    /** The subclass's data source allows multiple statements. */
    @Test
    void waiterLocksNoCounterAndGetsItsTokenWithoutAnotherRequest() throws Exception {
        try (Connection other = server.admin();
                Statement statement = other.createStatement()) {
            statement.execute("DO GET_LOCK('" + TestServer.lock("awaited") + "',0)");
            AcquireResult.Place place = ((AcquireResult.Queued) acquire(TestAttempt.of("awaited", LEASE))).place();
            CompletableFuture<AcquireResult> grant = Background.start(() -> place.await(Wait.in(LEASE)));
            awaitStatement("STATE='User lock'");
            // This fails if the waiter has opened the table or locked its row.
            statement.execute("SET SESSION lock_wait_timeout=1");
            statement.execute("LOCK TABLES holdfast_token WRITE");
            statement.execute("UPDATE holdfast_token SET token=900");
            statement.execute("UNLOCK TABLES");
            link.delayNextRequest();
            statement.execute("DO RELEASE_ALL_LOCKS()");
            Wait.until("the token is committed", () -> counter("awaited") == 901);
            link.deliver();
            assertThat(holdOf(grant.get(20, TimeUnit.SECONDS)).token()).hasValue(901);
        }
    }

    @Test
    void waiterRecreatesADroppedTable() throws Exception {
        try (Connection other = server.admin();
                Statement statement = other.createStatement()) {
            statement.execute("DO GET_LOCK('" + TestServer.lock("dropped") + "',0)");
            AcquireResult.Place place = ((AcquireResult.Queued) acquire(TestAttempt.of("dropped", LEASE))).place();
            CompletableFuture<AcquireResult> grant = Background.start(() -> place.await(Wait.in(LEASE)));
            awaitStatement("STATE='User lock'");
            statement.execute("DROP TABLE holdfast_token");
            statement.execute("DO RELEASE_ALL_LOCKS()");
            Hold hold = holdOf(grant.get(20, TimeUnit.SECONDS));
            assertThat(hold.token()).hasValue(counter("dropped"));
            assertThat(hold.release(Wait.in(LEASE))).isEqualTo(ReleaseOutcome.RELEASED);
            assertThat(server.isFree("dropped")).isTrue();
        }
    }
}
