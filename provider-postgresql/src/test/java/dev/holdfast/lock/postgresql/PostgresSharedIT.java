package dev.holdfast.lock.postgresql;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.Inspection;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.ReleaseSignals;
import dev.holdfast.lock.spi.RenewTogether;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.postgresql.PGConnection;
import org.postgresql.PGNotification;

/** Tests the rows and the queue of shared locks. Calls of {@code holdfast_apply_v1} stand for writers. */
class PostgresSharedIT extends SchemaPerTest {
    private static final Duration LEASE = Duration.ofMinutes(5);
    private static final String ROWS = "SELECT count(*) FROM holdfast_locks";

    record Reader(String name, String id, Duration lease, boolean mayQueue) implements AcquireAttempt {
        Reader(String id) {
            this("x", id, LEASE, true);
        }

        @Override
        public boolean shared() {
            return true;
        }

        @Override
        public void onCancel(Runnable action) {}

        @Override
        public void lost(LeaseLoss.Cause cause, String detail) {
            throw new AssertionError(detail);
        }
    }

    private LockBackend backend;
    private Connection listener;

    @BeforeEach
    void open() throws Exception {
        // Without a listener, the backend's only signals are those that it raises itself.
        backend = backend(server.options().option("listen", "false").option("tokens", "counter"));
        listener = transaction("LISTEN c");
        listener.commit();
    }

    private long call(String function, String operation, String owner, String argument) throws SQLException {
        return server.number(
                "SELECT split_part(%s('%s', 'holdfast', 'x', '%s', 300000, nullif('%s', ''))::text, ' ', 1)"
                        .formatted(function, operation, owner, argument));
    }

    private long writer(String operation, String owner, String argument) throws SQLException {
        return call("holdfast_apply_v1", operation, owner, argument);
    }

    private long reader(String operation, String owner, String argument) throws SQLException {
        return call("holdfast_shared_v1", operation, owner, argument);
    }

    private List<String> queue() throws SQLException {
        return server.query("SELECT unnest(waiters) FROM holdfast_locks WHERE namespace = 'holdfast'");
    }

    private void assertNotified(String... waiters) throws Exception {
        List<String> received = new ArrayList<>();
        Wait.until("the waiters are notified", () -> {
            Stream.of(listener.unwrap(PGConnection.class).getNotifications(10))
                    .map(PGNotification::getParameter)
                    .forEach(received::add);
            return received.size() >= waiters.length;
        });
        assertThat(received).containsExactly(waiters);
    }

    private void assertBusy(AcquireAttempt attempt) throws Exception {
        assertThat(backend.acquire(attempt, soon())).isInstanceOf(AcquireResult.Busy.class);
    }

    private ReleaseSignals.Subscription subscribe(Runnable mayBeFree) throws Exception {
        return ((ReleaseSignals) backend).subscribe("x", mayBeFree, soon());
    }

    private void skipToNextRollCall() throws SQLException {
        server.run("UPDATE holdfast_locks SET token = token - 4000 WHERE namespace = '~shared' AND owner IS NULL");
    }

    /** Makes the group's first roll call, through requests that a queued writer holds back. */
    private void firstRollCall() throws SQLException {
        assertThat(reader("try", "late", "")).isNegative();
        skipToNextRollCall();
        assertThat(reader("try", "late", "")).isNegative();
    }

    private List<String> inspectedWaiters() throws Exception {
        return ((Inspection) backend).inspect("x", soon()).waiters().orElseThrow();
    }

    @Test
    void shortLivedClientDeletesTheRowsOfAnExpiredGroup() throws Exception {
        grant(backend, new Reader("dead.R1"));
        backend.close();
        server.run("UPDATE holdfast_locks SET expires_at = now() - interval '1 min'");
        try (LockClient writer = client()) {
            writer.acquire(LOCK).release();
        }
        assertThat(server.number(ROWS)).isZero();
    }

    /** Clients of different versions share these rows, so none of the literals may change. */
    @Test
    void storedLayoutIsPinned() throws Exception {
        Hold first = grant(backend, new Reader("a"));
        Hold second = grant(backend, new Reader("b"));
        assertThat(server.query("SELECT (namespace, owner, token, name = CASE namespace WHEN 'holdfast' THEN 'x' ELSE"
                        + " int8send(1) || sha256('holdfast/x') || owner::bytea END) FROM holdfast_locks"))
                .containsExactlyInAnyOrder("(holdfast,shared.1,1,t)", "(~shared,a,1,t)", "(~shared,b,2,t)");
        first.release(soon());
        second.release(soon());
        assertThat(server.number(ROWS)).isZero();
    }

    @Test
    void lastReaderWakesTheWriterWhichHoldsBackLaterReaders() throws Exception {
        Hold first = grant(backend, new Reader("a"));
        Hold second = grant(backend, new Reader("b"));
        assertThat(writer("acquire", "w", "c:1")).isNegative();
        assertBusy(new Reader("late"));
        first.release(soon());
        assertThat(writer("acquire", "w", "c:1")).isNegative();
        second.release(soon());
        assertNotified("c:1");
        assertThat(writer("acquire", "w", "c:1")).isEqualTo(3);
        assertThat(server.number(ROWS)).isEqualTo(1);
    }

    @Test
    void readerThatDoesNotWaitLeavesAFreeLockToTheFirstWriter() throws Exception {
        server.run("INSERT INTO holdfast_locks VALUES ('holdfast', 'x', NULL, 1, now() + '1 min', '{c:1}', 0)");
        assertBusy(new Reader("x", "a", LEASE, false));
        server.run("UPDATE holdfast_locks SET expires_at = now() - interval '1 s' WHERE name = 'x'");
        assertThat(reader("try", "a", "")).isPositive();
        assertThat(queue()).isEmpty();
    }

    @Test
    void waitingReadersEnterTogetherAndLaterOnesQueueBehindTheWriter() throws Exception {
        writer("try", "w", "");
        AtomicInteger signals = new AtomicInteger();
        subscribe(signals::incrementAndGet);
        Reader first = new Reader("a");
        Reader second = new Reader("b");
        assertBusy(first);
        assertBusy(second);
        writer("acquire", "next", "c:1");
        reader("acquire", "other", "c:2:shared");
        // The server's turn of 500 ms must not end on a slow machine.
        server.run("UPDATE holdfast_locks SET owner = NULL");

        grant(backend, first);
        assertThat(signals).hasValue(1);
        assertNotified("c:2:shared");
        grant(backend, second);
        assertBusy(new Reader("late"));
        assertThat(queue()).hasSize(3).startsWith("c:1", "c:2:shared");
    }

    @Test
    void writerThatGivesUpWakesTheReaders() throws Exception {
        grant(backend, new Reader("a"));
        ReleaseSignals.Subscription subscription = subscribe(() -> {});
        assertBusy(TestAttempt.of("x"));
        assertThat(reader("acquire", "b", "c:1:shared")).isNegative();
        subscription.close();
        assertNotified("c:1:shared");
        assertThat(reader("acquire", "b", "c:1:shared")).isPositive();
    }

    @Test
    void allReadersOfAClientUseItsPlaceAfterAWriterGivesUp() throws Exception {
        grant(backend, new Reader("holder"));
        writer("acquire", "w", "c:1");
        subscribe(() -> {});
        Reader first = new Reader("a");
        Reader second = new Reader("b");
        assertBusy(first);
        assertBusy(second);
        writer("acquire", "next", "c:2");
        reader("leave", "", "c:1");
        grant(backend, first);

        // A later reader waits, also after an earlier one has followed the first.
        Reader late = new Reader("late");
        writer("acquire", "next", "c:2");
        assertBusy(late);
        assertThat(backend.acquire(second, soon())).isInstanceOf(AcquireResult.Granted.class);
        writer("acquire", "next", "c:2");
        assertBusy(late);
    }

    @Test
    void entryChangesWithTheModeOfTheClientsWaiters() throws Exception {
        writer("try", "w", "");
        ReleaseSignals.Subscription subscription = subscribe(() -> {});
        assertBusy(TestAttempt.of("x"));
        assertBusy(new Reader("a"));
        Wait.until("only readers wait", () -> String.join(",", queue()).matches("\\w+:\\d+:shared"));
        assertBusy(TestAttempt.of("x"));
        Wait.until("only a writer waits", () -> String.join(",", queue()).matches("\\w+:\\d+"));
        subscription.close();
        awaitWaiters(0);
    }

    /** Readers that moved to the back would starve behind writers that keep giving up and trying again. */
    @Test
    void rollCallDropsDeadWritersAndKeepsTheOrder() throws Exception {
        grant(backend, new Reader("a"));
        server.run("UPDATE holdfast_locks SET waiters = '{c:1,c:2,c:3:shared,c:4}' WHERE name = 'x'");
        firstRollCall();
        for (String waiter : List.of("c:5", "c:4", "c:2")) {
            writer("acquire", "w", waiter);
        }
        assertThat(inspectedWaiters()).containsExactly("c:1", "c:2", "c:3:shared", "c:4", "c:5");

        skipToNextRollCall();
        assertThat(reader("acquire", "b", "c:3:shared")).isNegative();
        assertThat(inspectedWaiters()).containsExactly("c:2", "c:3:shared", "c:4", "c:5");
        writer("acquire", "w", "c:4");
        reader("leave", "", "c:2");
        assertNotified("c:3:shared");
        assertThat(reader("acquire", "b", "c:3:shared")).isPositive();
    }

    @Test
    void writerThatGivesUpDuringARollCallHoldsNoReaderBack() throws Exception {
        grant(backend, new Reader("a"));
        writer("acquire", "w", "c:1");
        firstRollCall();
        writer("acquire", "w", "c:1");
        reader("leave", "", "c:1");
        assertThat(reader("try", "late", "")).isPositive();
    }

    @Test
    void renewalsDropADeadWriterBeforeAnyReaderIsRefused() throws Exception {
        Hold hold = grant(backend, new Reader("a"));
        writer("acquire", "w", "c:1");
        for (int i = 0; i < 2; i++) {
            hold.renew(LEASE, soon());
            skipToNextRollCall();
        }
        assertThat(reader("try", "late", "")).isPositive();
    }

    @Test
    void writersKeepTheirTurnsIfTheGroupEndsDuringARollCall() throws Exception {
        Hold hold = grant(backend, new Reader("a"));
        writer("acquire", "w", "c:1");
        writer("acquire", "v", "c:2");
        firstRollCall();
        writer("acquire", "v", "c:2");
        hold.release(soon());
        assertNotified("c:1");
        assertThat(queue()).containsExactly("c:1", "c:2");
        assertThat(server.number(ROWS)).isEqualTo(1);
    }

    @Test
    void readerOfARevokedGroupIsNoMemberOfTheNext() throws Exception {
        Hold revoked = grant(backend, new Reader("a"));
        assertThat(writer("release", "shared.1", "")).isEqualTo(1);
        Hold next = grant(backend, new Reader("b"));
        assertThat(writer("release", "shared.1", "")).isZero();
        assertThat(revoked.renew(LEASE, soon())).isInstanceOf(HoldState.Lost.class);
        assertThat(revoked.release(soon())).isEqualTo(ReleaseOutcome.NOT_HELD);
        assertThat(next.release(soon())).isEqualTo(ReleaseOutcome.RELEASED);
        assertThat(server.number(ROWS)).isZero();
    }

    @Test
    void groupsWithTheSameTokenDoNotMix() throws Exception {
        Hold revoked = grant(backend, new Reader("a"));
        writer("release", "shared.1", "");
        server.run("ALTER SEQUENCE holdfast_tokens RESTART");
        grant(backend, new Reader("b"));
        assertThat(revoked.check(soon())).isInstanceOf(HoldState.Lost.class);

        server.run("ALTER SEQUENCE holdfast_tokens RESTART");
        client(server.options().option("namespace", "other"))
                .acquire(LOCK.shared())
                .release();
        assertThat(client().sharedHolders("x"))
                .extracting(LockStatus.Holder::id)
                .containsExactly("b");
    }

    @Test
    void repeatedAndLateRequestsAffectOnlyTheirReader() throws Exception {
        Hold other = grant(backend, new Reader("a"));
        Reader reader = new Reader("b");
        Hold hold = grant(backend, reader);
        writer("acquire", "w", "c:1");
        assertThat(grant(backend, reader).token()).isEqualTo(hold.token());
        writer("leave", "", "c:1");

        backend.abandon(reader, soon());
        backend.abandon(reader, soon());
        grant(backend, reader);
        assertThat(hold.renew(LEASE, soon())).isInstanceOf(HoldState.Lost.class);
        assertThat(hold.release(soon())).isEqualTo(ReleaseOutcome.RELEASED);
        assertThat(other.release(soon())).isEqualTo(ReleaseOutcome.RELEASED);
        assertThat(server.number(ROWS)).isZero();
    }

    @Test
    void lockExpiresWithItsLatestReader() throws Exception {
        String matches = "SELECT count(*) FROM holdfast_locks WHERE owner IN ('shared.1', '%s') GROUP BY expires_at";
        Hold longer = grant(backend, new Reader("x", "long", Duration.ofHours(1), true));
        Hold shorter = grant(backend, new Reader("short"));
        shorter.renew(LEASE, soon());
        assertThat(server.query(matches.formatted("long"))).containsExactly("2");
        longer.release(soon());
        assertThat(server.query(matches.formatted("short"))).containsExactly("2");
        shorter.renew(Duration.ofHours(2), soon());
        assertThat(server.query(matches.formatted("short"))).containsExactly("2");
    }

    @Test
    void oneCallRenewsSeveralReadersOfALockAndAWriter() throws Exception {
        List<Hold> holds = List.of(
                grant(backend, new Reader("a")),
                grant(backend, TestAttempt.of("y")),
                grant(backend, new Reader("b")),
                grant(backend, new Reader("c")));
        holds.get(0).release(soon());
        List<RenewTogether.Renewal> renewals = holds.stream()
                .map(hold -> new RenewTogether.Renewal(hold, LEASE))
                .toList();
        assertThat(((RenewTogether) backend).renew(renewals, soon()))
                .extracting(HoldState.Held.class::isInstance)
                .containsExactly(false, true, true, true);
    }

    @Test
    void silentConnectionOfOneReaderBlocksNoOther() throws Exception {
        Relay relay = closeLater(new Relay(server.node().address()));
        LockBackend relayed = backend(TestServer.options(relay.address()).option("sslmode", "disable"));
        relay.withholdsEnd.set(true);
        long inAMinute = Wait.inMillis(60_000);
        var cut = Background.start(() -> relayed.acquire(new Reader("cut"), inAMinute));
        Wait.until("the request is cut", () -> !relay.withholdsEnd.get());
        assertThat(grant(relayed, new Reader("a")).release(soon())).isEqualTo(ReleaseOutcome.RELEASED);
        assertThat(writer("try", "w", "")).isPositive();
        assertThat(cut).isNotDone();
    }

    @Test
    void groupWithoutReaderRowsIsListedAndCanBeRevoked() throws Exception {
        LockClient client = client();
        Lease lease = client.acquire(LOCK.shared());
        assertThat(client.inspect("x").orElseThrow().holder().orElseThrow().id())
                .isEqualTo(lease.id());
        server.run("DELETE FROM holdfast_locks WHERE namespace = '~shared'");
        assertThat(client.inspect("x").orElseThrow().holder().orElseThrow().id())
                .isEqualTo("shared." + lease.token());
        assertThat(client.revoke("x", "shared." + lease.token())).isTrue();
    }

    @Test
    void cleanupDeletesAllRowsOfCrashedClients() throws Exception {
        grant(backend, new Reader("a"));
        writer("acquire", "w", "c:1");
        firstRollCall();
        server.run("UPDATE holdfast_locks SET expires_at = expires_at - interval '303 s'");
        client().close();
        assertThat(server.number(ROWS)).isZero();
    }
}
