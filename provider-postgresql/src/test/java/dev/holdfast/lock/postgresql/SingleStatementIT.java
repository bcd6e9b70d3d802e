package dev.holdfast.lock.postgresql;

import static org.assertj.core.api.Assertions.assertThat;

import com.zaxxer.hikari.HikariDataSource;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.Inspection;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.ReleaseSignals;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.sql.Connection;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests which requests are one statement, which of them flush, and their races with the function. */
class SingleStatementIT extends SchemaPerTest {
    private LockBackend backend;

    /** A deferred trigger records how each change commits. */
    @BeforeEach
    void recordCommits() throws Exception {
        backend = backend(server.options().option("connections", "1"));
        server.run(
                "CREATE TABLE commits (id serial, description text)",
                """
                CREATE FUNCTION record() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$ BEGIN
                    INSERT INTO commits (description) VALUES (concat_ws(' ', TG_OP,
                        CASE WHEN current_query() LIKE '%COMMIT' THEN 'batch' ELSE 'single' END,
                        current_setting('synchronous_commit')));
                    RETURN NULL;
                END $$""",
                "CREATE CONSTRAINT TRIGGER record AFTER INSERT OR UPDATE OR DELETE ON holdfast_locks"
                        + " INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION record()");
    }

    private List<String> commits() throws Exception {
        return server.query("SELECT description FROM commits ORDER BY id");
    }

    private <T> CompletableFuture<T> startBlocked(Callable<T> request) throws Exception {
        CompletableFuture<T> result = Background.start(request);
        // After its lock timeout, a request polls as a batch.
        Wait.until(
                "the request has met the blocker",
                () -> result.isDone()
                        || server.number("SELECT count(*) FROM pg_stat_activity WHERE wait_event_type = 'Lock'"
                                        + " OR (application_name = 'holdfast' AND query LIKE '%\"release\"%')")
                                > 0);
        return result;
    }

    @Test
    void grantsAndRenewalsFlushButAReleaseDoesNot() throws Exception {
        Hold hold = grant(backend, TestAttempt.of("x"));
        hold.renew(Duration.ofSeconds(30), soon());
        assertThat(hold.release(soon())).isEqualTo(ReleaseOutcome.RELEASED);
        assertThat(hold.release(soon())).isEqualTo(ReleaseOutcome.NOT_HELD);
        grant(backend, TestAttempt.of("x"));
        assertThat(commits())
                .containsExactly(
                        "INSERT single local", "UPDATE batch local", "DELETE single off", "INSERT single local");
    }

    @Test
    void aRevocationAndTheReleaseOfALongLeaseFlush() throws Exception {
        grant(backend, TestAttempt.of("x", Duration.ofSeconds(31))).release(soon());
        TestAttempt revoked = TestAttempt.of("x");
        grant(backend, revoked);
        assertThat(((Inspection) backend).revoke("x", revoked.id(), soon())).isTrue();
        assertThat(commits())
                .containsExactly(
                        "INSERT single local", "DELETE single local", "INSERT single local", "DELETE batch local");
    }

    @Test
    void aWaiterFlushesAndDrawsATokenOnlyForItsGrant() throws Exception {
        LockBackend waiter = backend(server.options().option("connections", "1").option("listen", "false"));
        Hold first = grant(backend, TestAttempt.of("x"));
        closeLater(((ReleaseSignals) waiter).subscribe("x", () -> {}, soon())::close);
        assertThat(waiter.acquire(TestAttempt.of("x"), soon())).isInstanceOf(AcquireResult.Busy.class);
        first.release(soon());
        assertThat(grant(waiter, TestAttempt.of("x")).token())
                .hasValue(first.token().orElseThrow() + 1);
        assertThat(commits())
                .startsWith("INSERT single local", "UPDATE single off", "UPDATE single off")
                .last()
                .asString()
                .endsWith("local");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "SELECT holdfast_apply_v1('check', 'holdfast', 'x', '', 0, '0')",
                "SELECT pg_advisory_xact_lock(1752132708, 1)"
            })
    void aTokenIsDrawnOnlyAfterTheAdvisoryLocks(String blocking) throws Exception {
        Connection other = transaction(blocking);
        CompletableFuture<Hold> hold = startBlocked(() -> grant(backend, TestAttempt.of("x")));
        long drawnMeanwhile = server.number("SELECT nextval('holdfast_tokens')");
        other.commit();
        assertThat(hold.get().token().orElseThrow()).isGreaterThan(drawnMeanwhile);
    }

    @Test
    void anAcquireSeesAGrantThatCommitsAfterItsSnapshot() throws Exception {
        Connection other = transaction("SELECT holdfast_apply_v1('try', 'holdfast', 'x', 'other', 60000, NULL)");
        CompletableFuture<AcquireResult> result = startBlocked(() -> backend.acquire(TestAttempt.of("x"), soon()));
        other.commit();
        assertThat(result.get()).isInstanceOf(AcquireResult.Busy.class);
    }

    @Test
    void aReleaseKeepsAWaiterThatJoinsAfterItsSnapshot() throws Exception {
        Hold hold = grant(backend, TestAttempt.of("x"));
        Connection other = transaction("UPDATE holdfast_locks SET waiters = '{late:1}'");
        CompletableFuture<ReleaseOutcome> outcome = startBlocked(() -> hold.release(soon()));
        other.commit();
        assertThat(outcome.get()).isEqualTo(ReleaseOutcome.RELEASED);
        assertThat(server.query("SELECT waiters FROM holdfast_locks WHERE owner IS NULL"))
                .containsExactly("{late:1}");
    }

    @ParameterizedTest
    @ValueSource(strings = {"RESET default_transaction_isolation", "SET search_path = pg_catalog, %s"})
    void aSessionWhoseSettingsHaveChangedGrantsInABatch(String change) throws Exception {
        server.run(
                "CREATE FUNCTION change() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN " + change.replace("%s", schema)
                        + "; RETURN NULL; END $$",
                "CREATE TRIGGER change AFTER INSERT ON holdfast_locks FOR EACH ROW EXECUTE FUNCTION change()");
        grant(backend, TestAttempt.of("x"));
        grant(backend, TestAttempt.of("y"));
        assertThat(commits()).containsExactly("INSERT single local", "INSERT batch local");
    }

    @Test
    void aBorrowedConnectionKeepsItsSettings() throws Exception {
        HikariDataSource pool = closeLater(new HikariDataSource());
        pool.setDataSource(server.dataSource());
        pool.setMaximumPoolSize(1);
        String settings = "SELECT name || '=' || setting FROM pg_settings";
        List<String> before = TestServer.query(pool, settings);
        LockBackend borrower = PostgresLockProvider.on(pool)
                .open(LockOptions.builder("postgresql").build(), Wait.TIME);
        closeLater(borrower::close);
        grant(borrower, TestAttempt.of("x")).release(soon());
        assertThat(TestServer.query(pool, settings)).containsAll(before);
    }
}
