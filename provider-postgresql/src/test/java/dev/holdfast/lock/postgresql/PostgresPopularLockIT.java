package dev.holdfast.lock.postgresql;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.postgresql.PostgresSharedIT.Reader;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.sql.Connection;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests requests that queue on the server behind other transactions for the same lock. */
class PostgresPopularLockIT extends SchemaPerTest {
    private static final String WAITING_TRANSACTIONS =
            "SELECT virtualtransaction FROM pg_locks WHERE locktype = 'advisory' AND NOT granted";

    /** A stopped clock on which every response takes as long as the lock timeout, so only shorter waits expire. */
    private static final class SlowResponses implements TimeSource {
        final AtomicInteger waitingCallers = new AtomicInteger();
        final AtomicInteger workers = new AtomicInteger();
        private final long now = Wait.TIME.nanoTime();

        @Override
        public long nanoTime() {
            return now;
        }

        @Override
        public Timer schedule(Runnable task, long atNanos) {
            return () -> {};
        }

        @Override
        public void execute(Runnable task) {
            workers.incrementAndGet();
            Wait.TIME.execute(() -> {
                task.run();
                workers.decrementAndGet();
            });
        }

        @Override
        public boolean await(CompletableFuture<?> signal, long deadlineNanos) throws InterruptedException {
            if (deadlineNanos - now <= Duration.ofMillis(250).toNanos()) {
                return signal.isDone();
            }
            waitingCallers.incrementAndGet();
            try {
                return Wait.TIME.await(signal, Wait.inMillis(120_000));
            } finally {
                waitingCallers.decrementAndGet();
            }
        }
    }

    @Test
    void readersBehindASlowTransactionShareTheNextOne() throws Exception {
        SlowResponses time = new SlowResponses();
        LockBackend backend = new PostgresLockProvider().open(server.options().build(), time);
        closeLater(backend::close);
        server.run(
                "CREATE FUNCTION pause() RETURNS trigger LANGUAGE plpgsql SET lock_timeout = 0 AS"
                        + " $$ BEGIN PERFORM pg_advisory_xact_lock(1); RETURN NEW; END $$",
                "CREATE TRIGGER pause BEFORE INSERT ON holdfast_locks FOR EACH ROW WHEN (NEW.owner = 'r0')"
                        + " EXECUTE FUNCTION pause()");
        Connection pause = transaction("SELECT pg_advisory_xact_lock(1)");
        List<CompletableFuture<Hold>> readers = new ArrayList<>();
        for (int i = 0; i < 8; i++) {
            Reader reader = new Reader("r" + i);
            readers.add(Background.start(() -> grant(backend, reader)));
            Wait.until(
                    "the first transaction is paused",
                    () -> !server.query(WAITING_TRANSACTIONS).isEmpty());
            Wait.until("the reader waits", () -> time.waitingCallers.get() == readers.size());
            // Another lock is not delayed, and its worker must leave the queued readers alone.
            grant(backend, new Reader("other" + i, "other", Duration.ofMinutes(5), true));
            Wait.until("only the first worker is left", () -> time.workers.get() == 1);
            assertThat(server.query(WAITING_TRANSACTIONS)).hasSize(1);
        }
        pause.rollback();
        readers.forEach(CompletableFuture::join);
        assertThat(server.query("SELECT count(*) FROM holdfast_locks WHERE owner LIKE 'r_' GROUP BY xmin::text"))
                .containsExactlyInAnyOrder("1", "7");
    }

    /** A request that only tried the name's advisory lock would starve for as long as other transactions queue. */
    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void releaseQueuesAgainAfterALockTimeout(boolean shared) throws Exception {
        Hold hold = grant(backend(), shared ? new Reader("a") : TestAttempt.of("x"));
        Connection blocker = transaction("SELECT holdfast_apply_v1('check', 'holdfast', 'x', '', 0, '0')");
        var release = Background.start(() -> hold.release(Wait.inMillis(60_000)));
        Set<String> waited = new HashSet<>();
        Wait.until("a second transaction waits", () -> {
            waited.addAll(server.query(WAITING_TRANSACTIONS));
            return waited.size() > 1;
        });
        blocker.rollback();
        assertThat(release.get()).isEqualTo(ReleaseOutcome.RELEASED);
    }
}
