package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.spi.BackendException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.locks.Lock;
import java.util.logging.Level;
import java.util.logging.Logger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The lines of the logger that docs/operations.md describes. */
@Timeout(60)
class ActivityLogTest extends VirtualTimeTestBase {
    private static final Logger ACTIVITY = Logger.getLogger("dev.holdfast.lock.activity");
    private static final LockRequest JOB = LockRequest.of("job");
    private static final List<LockRequest> GROUP = List.of(JOB, LockRequest.of("job2"), LockRequest.of("job3"));

    private final List<String> lines = new CopyOnWriteArrayList<>();
    private final List<Thread> threads = new CopyOnWriteArrayList<>();
    private volatile Runnable onLine = () -> {};

    @BeforeEach
    void recordLines() {
        ACTIVITY.setLevel(Level.FINE);
        ACTIVITY.setFilter(entry -> {
            if (entry.getMessage().contains("\"job")) {
                lines.add(entry.getMessage());
                threads.add(Thread.currentThread());
                onLine.run();
            }
            return false;
        });
    }

    @AfterEach
    void restoreLogger() {
        ACTIVITY.setLevel(null);
        ACTIVITY.setFilter(null);
    }

    private static String describe(Lease lease) {
        return "lock \"job\" (owner " + lease.id() + ", token " + lease.token() + ")";
    }

    /** Returns the lines up to the lock name. */
    private List<String> events() {
        return lines.stream()
                .map(line -> line.substring(0, line.lastIndexOf('"')).replace("\"", ""))
                .toList();
    }

    @Test
    void aBlockingCallLogsOnItsOwnThread() throws Exception {
        timed(() -> {
            Lease rival = other().acquire(JOB.holdAtLeast(s(9)));
            rival.close();
            LockClient client = open("label", "web");
            assertThat(client.tryAcquire(JOB)).isEmpty();
            Lease lease = client.acquire(JOB);
            time.sleep(s(25));
            lease.close();
            lease.close();
            assertThat(lines)
                    .containsExactly(
                            "Acquired " + describe(rival) + " after 0 ms",
                            "Releasing " + describe(rival) + " after 0 ms; holdAtLeast keeps it for another 9 s",
                            "Did not acquire lock \"job\" after 0 ms: busy",
                            "Waiting for lock \"job\"",
                            "Acquired " + describe(lease) + " after 9 s",
                            "Releasing " + describe(lease) + " after 25 s");
            assertThat(threads).containsOnly(Thread.currentThread());
        });
    }

    @Test
    void aWaitInTheServersQueueIsLogged() throws Exception {
        timed(() -> {
            Lease rival = other().acquire(JOB);
            lines.clear();
            assertThat(open("fair", "true").tryAcquire(JOB.waitUpTo(s(2)))).isEmpty();
            assertThat(lines)
                    .containsExactly("Waiting for lock \"job\"", "Did not acquire lock \"job\" after 2 s: busy");
            rival.close();
        });
    }

    @Test
    void anOutageIsNotLoggedAsBusy() throws Exception {
        timed(() -> {
            provider.acquire = (memory, attempt, deadline) -> {
                throw new BackendException(BackendException.Kind.UNAVAILABLE, "down", null);
            };
            assertThatThrownBy(() -> open().tryAcquire(JOB)).isInstanceOf(LockUnavailableException.class);
            assertThat(lines).containsExactly("Did not acquire lock \"job\" after 0 ms: unavailable");
        });
    }

    @Test
    void anAsynchronousGrantFollowsTheReleaseThatAllowedIt() throws Exception {
        timed(() -> {
            LockClient client = open();
            Lease first = client.acquire(JOB);
            CompletableFuture<Lease> second = client.acquireAsync(JOB.shared());
            time.sleep(s(1));
            first.close();
            join(join(second).releaseAsync());
            assertThat(events())
                    .containsExactly(
                            "Acquired lock job",
                            "Waiting for shared lock job",
                            "Releasing lock job",
                            "Acquired shared lock job",
                            "Releasing shared lock job");
        });
    }

    @Test
    void aGroupLogsEachLockOnTheCallersThread() throws Exception {
        timed(() -> {
            open().acquireAll(GROUP).close();
            assertThat(events())
                    .containsExactly(
                            "Acquired lock job",
                            "Acquired lock job2",
                            "Acquired lock job3",
                            "Releasing lock job",
                            "Releasing lock job2",
                            "Releasing lock job3");
            assertThat(threads).containsOnly(Thread.currentThread());
        });
    }

    @Test
    void aSemaphoreDoesNotLogItsQueueLock() throws Exception {
        timed(() -> {
            LockClient rival = other();
            List<Lease> permits = List.of(rival.acquire(JOB.permits(2)), rival.acquire(JOB.permits(2)));
            assertThat(open().tryAcquire(JOB.permits(2).waitUpTo(s(2)))).isEmpty();
            time.sleep(s(5));
            assertThat(events())
                    .containsExactlyInAnyOrder(
                            "Acquired lock job",
                            "Acquired lock job#permit-1",
                            "Waiting for lock job",
                            "Did not acquire lock job");
            permits.forEach(Lease::close);
        });
    }

    @Test
    void aReenteredLockIsOneHold() throws Exception {
        timed(() -> {
            LockClient client = open();
            Lock view = client.asLock(JOB);
            view.lock();
            try {
                client.run(JOB.reentrant(), Lease::ensureHeld);
                assertThat(lines).hasSize(1);
            } finally {
                view.unlock();
            }
            assertThat(events()).containsExactly("Acquired lock job", "Releasing lock job");
        });
    }

    @Test
    void renewalsAreTracedUntilTheClientCloses() throws Exception {
        ACTIVITY.setLevel(Level.FINER);
        timed(() -> {
            LockClient client = open();
            Lease lease = client.acquire(JOB);
            time.sleep(s(15));
            client.close();
            lease.close();
            assertThat(events()).containsExactly("Acquired lock job", "Renewed lock job", "Releasing lock job");
        });
    }

    @Test
    void aNameCannotForgeALineOrAField() throws Exception {
        timed(() -> {
            Lease lease = open().acquire(LockRequest.of("job\" (owner x)\n{0}\\"));
            assertThat(lines.get(0))
                    .startsWith("Acquired lock \"job\\\" (owner x)\\u000A{0}\\\\\" (owner " + lease.id());
            lease.close();
        });
    }

    @Test
    void aLoggerThatThrowsChangesNoOutcome() throws Exception {
        ACTIVITY.setLevel(Level.FINER);
        onLine = () -> {
            throw new NoClassDefFoundError("broken handler");
        };
        timed(() -> {
            LockClient client = open();
            client.run(
                    JOB,
                    lease -> assertThat(other().tryAcquire(JOB.waitUpTo(s(60)))).isEmpty());
            client.acquireAll(GROUP).close();
            assertThat(join(join(client.acquireAsync(JOB)).releaseAsync())).isEqualTo(ReleaseOutcome.RELEASED);
            assertThat(lines).isNotEmpty();
            assertThat(server.size()).isZero();
        });
    }
}
