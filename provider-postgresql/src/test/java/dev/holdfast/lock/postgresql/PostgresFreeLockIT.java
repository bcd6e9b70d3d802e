package dev.holdfast.lock.postgresql;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.RenewTogether;
import dev.holdfast.lock.spi.support.Deadlines;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.FaultyTime;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.sql.Connection;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that dead waiters, other transactions, silent links and temporary errors keep nobody from a free lock. */
class PostgresFreeLockIT extends SchemaPerTest {
    private static final String ODD_NAMES = "convert_from(name, 'UTF8') ~ '[13579]$'";

    private static final String DEAD_WAITERS = "ARRAY(SELECT 'dead:' || generate_series(1, 200))";

    @Test
    void deadWaitersCostOneTurnInTotal() throws Exception {
        Lease held = client().acquire(LOCK);
        List<CompletableFuture<Boolean>> waiters = new ArrayList<>();
        for (int i = 1; i <= 2; i++) {
            server.run("UPDATE holdfast_locks SET waiters = waiters || " + DEAD_WAITERS);
            LockClient client = client();
            waiters.add(Background.start(() -> client.call(LOCK.waitUpTo(Duration.ofSeconds(15)), Lease::isHeld)));
            awaitWaiters(201 * i);
        }
        held.release();
        assertThat(waiters).allMatch(CompletableFuture::join);
    }

    @Test
    void callerThatDoesNotWaitAlsoClearsDeadWaiters() throws Exception {
        LockClient client = client();
        server.run("INSERT INTO holdfast_locks VALUES ('holdfast', 'x', NULL, 1, now() - interval '1 s', "
                + DEAD_WAITERS + ", 0)");
        for (int i = 0; i < 5; i++) {
            client.tryAcquire(LOCK.waitUpTo(Duration.ZERO)).orElseThrow().release();
        }
        assertThat(server.number("SELECT count(*) FROM holdfast_locks")).isZero();
    }

    @Test
    void tableThatWasVacuumedWhileSmallIsNotScanned() throws Exception {
        int locks = 300;
        try (LockClient client = TestServer.open(server.options().option("connections", "1"))) {
            client.acquire(LOCK);
            server.run("VACUUM ANALYZE holdfast_locks");
            List<Lease> held = new ArrayList<>();
            for (int i = 0; i < locks; i++) {
                held.add(client.acquire(LockRequest.of("n" + i)));
            }
            held.forEach(Lease::release);
        }
        String statistics = " FROM pg_stat_user_tables WHERE relid = 'holdfast_locks'::regclass";
        Wait.until("the statistics are complete", () -> server.number("SELECT n_tup_del" + statistics) > locks);
        assertThat(server.number("SELECT seq_tup_read + idx_tup_fetch" + statistics))
                .isLessThan(10L * locks);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "SELECT FROM holdfast_locks WHERE " + ODD_NAMES + " FOR UPDATE",
                "SELECT holdfast_apply_v1('check', namespace, name, '', 0, '0') FROM holdfast_locks WHERE " + ODD_NAMES
            })
    void blockedLocksAreReportedAndDoNotDelayTheOtherRenewals(String blocking) throws Exception {
        LockBackend backend = backend(server.options().option("connections", "1"));
        List<RenewTogether.Renewal> renewals = new ArrayList<>();
        for (int i = 0; i < 120; i++) {
            renewals.add(new RenewTogether.Renewal(grant(backend, TestAttempt.of("n" + i)), Duration.ofSeconds(30)));
        }
        Connection blocker = transaction(blocking);
        long deadline = soon();
        List<HoldState> states = ((RenewTogether) backend).renew(renewals, deadline);
        assertThat(Deadlines.hasPassed(Wait.TIME, deadline)).isFalse();
        for (int i = 0; i < states.size(); i++) {
            assertThat(states.get(i)).isInstanceOf(i % 2 == 0 ? HoldState.Held.class : HoldState.Unknown.class);
        }
        blocker.rollback();
        assertThat(((RenewTogether) backend).renew(renewals, soon())).hasOnlyElementsOfType(HoldState.Held.class);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "SELECT FROM holdfast_locks FOR UPDATE",
                "INSERT INTO holdfast_locks VALUES ('holdfast', 'y', NULL, 1, now(), '{}', 0); DELETE FROM holdfast_locks",
                "LOCK holdfast_locks"
            })
    void blockedAcquireNamesTheCauseAndSucceedsAfterwards(String blocking) throws Exception {
        LockBackend backend = backend();
        String name = blocking.startsWith("INSERT") ? "y" : "x";
        server.run("INSERT INTO holdfast_locks VALUES ('holdfast', 'x', 'dead', 1, now(), '{}', 0)");
        Connection blocker = transaction(blocking);
        Wait.until("the cause is reported", () -> {
            try {
                throw new AssertionError(backend.acquire(TestAttempt.of(name), Wait.inMillis(400)));
            } catch (BackendException e) {
                return String.valueOf(e.getMessage()).contains("another transaction blocks");
            }
        });
        blocker.rollback();
        assertThat(backend.acquire(TestAttempt.of("z"), soon())).isInstanceOf(AcquireResult.Granted.class);
    }

    @Test
    void silentConnectionsBlockNoRequestWhileTheClientMayOpenAnother() throws Exception {
        Relay relay = closeLater(new Relay(server.node().address()));
        FaultyTime time = new FaultyTime();
        // A periodic probe would start a worker too.
        time.dropTimers();
        LockOptions options =
                TestServer.options(relay.address()).option("sslmode", "disable").build();
        LockBackend backend = new PostgresLockProvider().open(options, time);
        closeLater(backend::close);
        List<CompletableFuture<AcquireResult>> cut = new ArrayList<>();
        for (String name : List.of("a", "b", "c")) {
            relay.withholdsEnd.set(true);
            cut.add(Background.start(() -> backend.acquire(TestAttempt.of(name), Wait.inMillis(60_000))));
            Wait.until("the request is cut", () -> !relay.withholdsEnd.get());
        }
        assertThat(backend.acquire(TestAttempt.of("x"), soon())).isInstanceOf(AcquireResult.Granted.class);
        assertThat(cut).noneMatch(CompletableFuture::isDone);
    }

    @Test
    void linkThatFallsSilentBeforeTheCommitBlocksNobody() throws Exception {
        Relay proxy = closeLater(new Relay(server.node().address()));
        LockBackend silent = backend(TestServer.options(proxy.address()));
        proxy.withholdsEnd.set(true);
        assertThatThrownBy(() -> silent.acquire(TestAttempt.of("x"), Wait.inMillis(2000)))
                .isInstanceOf(BackendException.class);
        Wait.until("the commit is withheld", () -> !proxy.withholdsEnd.get());

        LockClient other = client();
        assertThat(other.acquire(LOCK.waitUpTo(Duration.ofSeconds(5))).isHeld()).isTrue();
        other.raiseTokensAbove(1000);
    }

    /** A trigger raises each error, because most of these states cannot be brought about on a shared server. */
    @Test
    void temporaryErrorsAreTransient() throws Exception {
        LockBackend backend = backend();
        server.run(
                "CREATE TABLE failure (state text)",
                "CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS"
                        + " $$ BEGIN RAISE USING ERRCODE = (SELECT state FROM failure); END $$",
                "CREATE TRIGGER fail BEFORE INSERT ON holdfast_locks EXECUTE FUNCTION fail()");
        List<String> temporary = List.of(
                "08P01", "25006", "25P02", "25P03", "25P04", "40001", "53100", "53200", "53300", "53400", "54000",
                "55000", "55006", "57014", "57P01", "57P02", "57P03", "57P05", "58030", "72000", "F0000", "XX000");
        List<String> permanent = List.of("2200H", "28000", "3D000", "42501");
        List<String> retried = new ArrayList<>();
        for (List<String> states : List.of(temporary, permanent)) {
            for (String state : states) {
                server.run("DELETE FROM failure; INSERT INTO failure VALUES ('" + state + "')");
                assertThatThrownBy(() -> backend.acquire(TestAttempt.of("x"), soon()))
                        .isInstanceOfSatisfying(BackendException.class, e -> {
                            if (e.isTransient()) {
                                retried.add(state);
                            }
                        });
            }
        }
        assertThat(retried).isEqualTo(temporary);
    }

    @Test
    void waitOutlastsADatabaseThatAcceptsNoConnections() throws Exception {
        server.run("CREATE DATABASE closing");
        LockOptions.Builder options = server.options().path("closing");
        LockClient client = client(options);
        LockBackend observer = backend(options);
        server.run(
                "ALTER DATABASE closing ALLOW_CONNECTIONS false",
                "SELECT pg_terminate_backend(pid, 5000) FROM pg_stat_activity WHERE datname = 'closing'");
        CompletableFuture<Lease> waiter = Background.start(() -> client.acquire(LOCK.waitForever()));
        for (int i = 0; i < 5; i++) {
            assertThatThrownBy(() -> observer.acquire(TestAttempt.of("y"), soon()))
                    .isInstanceOfSatisfying(
                            BackendException.class,
                            e -> assertThat(e.isTransient()).isTrue());
        }
        server.run("ALTER DATABASE closing ALLOW_CONNECTIONS true");
        assertThat(waiter.get().isHeld()).isTrue();
    }
}
