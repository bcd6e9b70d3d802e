package dev.holdfast.lock.postgresql;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.Safety;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.BackendException.Kind;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.Inspection;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.RenewTogether;
import dev.holdfast.lock.tck.internal.fixture.HostileNames;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.FaultyTime;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Tests the stored layout, and the lock function under retries, late requests and blocked rows. */
class PostgresLockTableIT extends SchemaPerTest {
    /** Clients of different versions share these objects, so none of the literals may change. */
    @Test
    void storedLayoutIsPinned() throws Exception {
        LockClient client =
                client(server.options().option("namespace", "team:app").option("tokens", "counter"));
        Lease lease = client.acquire(LockRequest.of("é\0"));
        assertThat(server.query(
                        "SELECT (namespace, encode(name, 'hex'), owner, token, expires_at - now() BETWEEN '10 s'"
                                + " AND '30 s', waiters, overtaken) FROM holdfast_locks"))
                .containsExactly("(team:app,c3a900," + lease.id() + ",1,t,{},0)");
        assertThat(server.number("SELECT last_value FROM holdfast_tokens")).isEqualTo(1);
        assertThat(server.number(
                        "SELECT holdfast_apply_v1('release', 'team:app', '\\xc3a900', '" + lease.id() + "', 0, NULL)"))
                .isEqualTo(1);
        assertThat(server.number("SELECT count(*) FROM holdfast_locks")).isZero();

        transaction("SELECT holdfast_apply_v1('try', 'n', 'x', 'owner', 1000, NULL)");
        assertThat(
                        server.query(
                                "SELECT CASE objsubid WHEN 2 THEN classid || '/' || objid ELSE ((classid::bigint << 32)"
                                        + " + objid::bigint = hashtextextended('n/78', 0))::text END FROM pg_locks WHERE locktype = 'advisory'"))
                .containsExactlyInAnyOrder("1752132708/1", "true");
    }

    @Test
    void hostileNamesAreStoredAsData() throws Exception {
        LockClient client = client();
        for (String name : HostileNames.all()) {
            try (Lease lease = client.acquire(LockRequest.of(name))) {
                assertThat(server.query("SELECT encode(name, 'hex') FROM holdfast_locks"))
                        .containsExactly(HexFormat.of().formatHex(name.getBytes(StandardCharsets.UTF_8)));
            }
        }
        assertThat(client.revoke("x", "\0")).isFalse();
    }

    @Test
    void lateRequestsDoNotReviveARevokedHold() throws Exception {
        LockBackend backend = backend();
        TestAttempt attempt = TestAttempt.of("x");
        Hold hold = grant(backend, attempt);
        assertThat(grant(backend, attempt).token()).isEqualTo(hold.token());

        assertThat(((Inspection) backend).revoke("x", attempt.id(), soon())).isTrue();
        assertThat(hold.renew(attempt.lease(), soon())).isInstanceOf(HoldState.Lost.class);
        grant(backend, attempt);
        assertThat(hold.renew(attempt.lease(), soon())).isInstanceOf(HoldState.Lost.class);
    }

    @Test
    void leaseThatExpiresWhileItsRenewalIsBlockedIsLost() throws Exception {
        Hold hold = grant(backend(), TestAttempt.of("x"));
        Connection blocker = transaction("SELECT pg_advisory_xact_lock(hashtextextended('holdfast/78', 0))");
        CompletableFuture<HoldState> renewal = Background.start(() -> hold.renew(Duration.ofSeconds(30), soon()));
        Wait.until(
                "the renewal is blocked", () -> server.number("SELECT count(*) FROM pg_locks WHERE NOT granted") > 0);
        try (Statement statement = blocker.createStatement()) {
            statement.execute("UPDATE holdfast_locks SET expires_at = clock_timestamp()");
        }
        blocker.commit();
        assertThat(renewal.get()).isInstanceOf(HoldState.Lost.class);
    }

    @Test
    void blockedRowDoesNotFailTheRestOfItsBatch() throws Exception {
        LockBackend backend = backend();
        List<RenewTogether.Renewal> renewals = new ArrayList<>();
        for (int i = 0; i < 20; i++) {
            renewals.add(new RenewTogether.Renewal(grant(backend, TestAttempt.of("n" + i)), Duration.ofSeconds(30)));
        }
        transaction("SELECT FROM holdfast_locks WHERE name = 'n19' FOR UPDATE");
        List<HoldState> states = ((RenewTogether) backend).renew(renewals, Wait.inMillis(2000));
        assertThat(states.subList(0, 19)).hasOnlyElementsOfType(HoldState.Held.class);
        assertThat(states.get(19)).isInstanceOf(HoldState.Unknown.class);
    }

    @Test
    void tokensFollowGrantsUnderASerializableDefaultWhileTheSequenceIsRaised() throws Exception {
        List<Long> tokens = Collections.synchronizedList(new ArrayList<>());
        List<CompletableFuture<Boolean>> workers = new ArrayList<>();
        for (int i = 0; i < 3; i++) {
            LockClient client = client(server.options().option("tokens", "counter"));
            workers.add(Background.start(() -> {
                for (int round = 0; round < 30; round++) {
                    client.run(LOCK, lease -> tokens.add(lease.token()));
                    client.raiseTokensAbove(1 + round * 10L);
                }
                return true;
            }));
        }
        workers.forEach(CompletableFuture::join);
        assertThat(tokens).hasSize(90).isSorted().doesNotHaveDuplicates();
        assertThat(client().acquire(LOCK).token()).isGreaterThan(291);
    }

    @Test
    void grantIsFlushedAlthoughSynchronousCommitIsOff() throws Exception {
        LockClient client = client();
        assertThat(client.guarantees().safety()).isEqualTo(Safety.CORRECTNESS);
        for (int i = 0; i < 5; i++) {
            String before = server.query("SELECT pg_current_wal_insert_lsn()").get(0);
            try (Lease lease = client.acquire(LOCK)) {
                assertThat(server.number("SELECT pg_current_wal_flush_lsn() - '" + before + "'"))
                        .isPositive();
            }
        }
    }

    @Test
    void expireAfterShortensTheLeaseAndHeldLocksOmitsExpiredOnes() throws Exception {
        LockBackend backend = backend();
        grant(backend, TestAttempt.of("kept"));
        assertThat(grant(backend, TestAttempt.of("x")).expireAfter(Duration.ofMillis(100), soon()))
                .isTrue();
        Wait.until(
                "the lock expires",
                () -> ((Inspection) backend).inspect("x", soon()).holder().isEmpty());
        assertThat(((Inspection) backend).heldLocks(soon()).orElseThrow())
                .extracting(LockStatus::name)
                .containsExactly("kept");
    }

    @Test
    void expiredRowsAreDeletedByAnyClient() throws Exception {
        FaultyTime time = new FaultyTime();
        LockBackend backend = new PostgresLockProvider().open(server.options().build(), time);
        closeLater(backend::close);
        Runnable periodicProbe = time.lastTimerTask();
        grant(backend, TestAttempt.of("kept"));
        server.run(
                "INSERT INTO holdfast_locks VALUES ('other', 'dead', 'owner', 1, now() - interval '1 min', '{c:1}', 0)");
        periodicProbe.run();
        Wait.until(
                "the row is deleted",
                () -> server.query("SELECT namespace FROM holdfast_locks").equals(List.of("holdfast")));
    }

    /** The planner then expects one row, and may repeat the subquery of a join for each row of the table. */
    @Test
    void cleanupKeepsItsLimitIfTheTableWasAnalyzedWhileEmpty() throws Exception {
        try (LockClient client = client()) {
            client.acquire(LOCK).release();
        }
        server.run(
                "ALTER TABLE holdfast_locks SET (autovacuum_enabled = false)",
                "ANALYZE holdfast_locks",
                "INSERT INTO holdfast_locks SELECT 'other', int4send(n), 'dead', n, now() - interval '1 min', '{}', 0"
                        + " FROM generate_series(1, 5100) n");
        client().close();
        assertThat(server.number("SELECT count(*) FROM holdfast_locks")).isEqualTo(100);
    }

    @Test
    void readOnlyStateIsATransientRefusal() throws Exception {
        server.run("CREATE DATABASE frozen");
        LockOptions.Builder options = server.options().path("frozen");
        TestServer.open(options).close();
        server.run("ALTER DATABASE frozen SET default_transaction_read_only = on");
        LockBackend backend = backend(options);
        LockClient client = client(options);
        assertThatThrownBy(() -> grant(backend, TestAttempt.of("x")))
                .hasMessageContaining("read-only")
                .isInstanceOfSatisfying(
                        BackendException.class,
                        e -> assertThat(e.kind() == Kind.REFUSED && e.isTransient())
                                .isTrue());
        // Connections that are already open stay read-only. The client must replace them within its wait.
        server.run("ALTER DATABASE frozen RESET default_transaction_read_only");
        assertThat(client.acquire(LOCK.waitUpTo(Duration.ofSeconds(10))).isHeld())
                .isTrue();
    }
}
