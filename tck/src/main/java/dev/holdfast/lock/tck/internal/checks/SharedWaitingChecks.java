package dev.holdfast.lock.tck.internal.checks;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertTrue;
import static dev.holdfast.lock.tck.internal.fixture.CheckContext.CLEANUP_LIMIT;
import static dev.holdfast.lock.tck.internal.fixture.CheckContext.LONG_WAIT;
import static dev.holdfast.lock.tck.internal.fixture.CheckContext.SHORT_WAIT;
import static dev.holdfast.lock.tck.internal.fixture.Leases.assertNotTakenAway;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.tck.Rule;
import dev.holdfast.lock.tck.internal.catalog.Condition;
import dev.holdfast.lock.tck.internal.catalog.Soak;
import dev.holdfast.lock.tck.internal.catalog.Title;
import dev.holdfast.lock.tck.internal.catalog.Under;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Task;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import dev.holdfast.lock.tck.internal.trial.Clients;
import dev.holdfast.lock.tck.internal.trial.LocalWaiters;
import dev.holdfast.lock.tck.internal.trial.Readers;
import dev.holdfast.lock.tck.internal.trial.Scenarios;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/** Checks that readers and writers are served in turn, and that a writer holds readers back only while it waits. */
public interface SharedWaitingChecks {
    /** Long enough for holds to overlap, or to follow each other without a gap. */
    Duration BRIEF_HOLD = Duration.ofMillis(10);

    @Test
    @Rule({"H4", "W5"})
    @Title("Readers that waited for a writer all hold the lock together")
    default void H4_waitingReadersEnterTogether(CheckContext ctx) throws Exception {
        ctx.assumeSharedLocks();
        TestClient a = ctx.newClient();
        TestClient b = ctx.newClient().warmUp();
        TestClient c = ctx.newClient().warmUp();
        String x = ctx.newLockName();
        Lease writer = a.assertAcquires(ctx.requestWithDefaultLease(x));
        List<Task<Lease>> readers = new ArrayList<>();
        for (TestClient client : List.of(b, b, c, a)) {
            readers.add(Readers.startWaiting(ctx, client, x));
        }
        a.assertReleases(writer);
        for (Task<Lease> reader : readers) {
            Lease lease = Readers.assertWoken(ctx, reader);
            assertTrue(lease.isShared(), "a reader that waited was granted the exclusive lease %s", lease);
        }
    }

    @Test
    @Rule("H4")
    @Title("A writer gets in among readers that always overlap")
    default void H4_readersDoNotStarveAWriter(CheckContext ctx) throws Exception {
        ctx.assumeSharedLocks();
        TestClient w = ctx.newClient().warmUp();
        assertWriterGetsIn(ctx, w, List.of(ctx.newClient(), ctx.newClient()));
        assertWriterGetsIn(ctx, w, List.of(w));
    }

    /** Each reader releases the lock only when the next has been granted it or has given up. */
    private static void assertWriterGetsIn(CheckContext ctx, TestClient w, List<TestClient> readers) throws Exception {
        LockRequest write = ctx.requestWithDefaultLease(ctx.newLockName());
        Optional<Lease> held = Optional.of(Readers.join(readers.get(0), write.shared()));
        Task<?> writer = LocalWaiters.start(
                ctx, w, () -> w.release(w.assertAcquiresWithin(LONG_WAIT, write, "each reader held it briefly")));
        long from = ctx.now();
        for (int i = 0; !writer.isDone(); i++) {
            ctx.timing().assertWithin("serving a writer among readers", from, ctx.now(), CLEANUP_LIMIT.multipliedBy(2));
            Optional<Lease> next = tryBriefly(readers.get((i + 1) % readers.size()), write.shared());
            held.ifPresent(readers.get(i % readers.size())::release);
            held = next;
            ctx.sleep(BRIEF_HOLD);
        }
        writer.get(Duration.ZERO);
    }

    private static Optional<Lease> tryBriefly(TestClient client, LockRequest request) throws InterruptedException {
        try {
            return client.tryAcquire(request.waitUpTo(SHORT_WAIT));
        } catch (LockUnavailableException e) {
            // The wait also limits the time for a response.
            return Optional.empty();
        }
    }

    @Test
    @Rule("H4")
    @Title("A reader gets in among writers that always wait")
    default void H4_writersDoNotStarveAReader(CheckContext ctx) throws Exception {
        ctx.assumeSharedLocks();
        TestClient a = ctx.newClient().warmUp();
        TestClient b = ctx.newClient().warmUp();
        TestClient c = ctx.newClient().warmUp();
        LockRequest write = ctx.requestWithDefaultLease(ctx.newLockName());
        AtomicInteger writes = new AtomicInteger();
        AtomicBoolean served = new AtomicBoolean();
        ctx.onCleanup(() -> served.set(true));
        Scenarios writers = new Scenarios(ctx);
        for (TestClient client : List.of(a, a, b, b)) {
            writers.start("a writer of " + client, () -> {
                while (!served.get()) {
                    Lease lease = client.assertAcquiresWithin(LONG_WAIT, write, "each holder kept it briefly");
                    ctx.sleep(BRIEF_HOLD);
                    client.release(lease);
                    writes.incrementAndGet();
                }
            });
        }
        ctx.timing().waitUntil("the writers take turns", LONG_WAIT, () -> writes.get() >= 4);
        for (TestClient client : List.of(c, a)) {
            client.release(client.assertAcquiresWithin(
                    CLEANUP_LIMIT.multipliedBy(3), write.shared(), "each writer held it briefly"));
        }
        served.set(true);
        writers.await();
    }

    @Test
    @Rule({"H4", "W1"})
    @Title("A reader that does not wait is refused while a writer waits")
    default void H4_waitingWriterBlocksNewReaders(CheckContext ctx) throws Exception {
        ctx.assumeSharedLocks();
        TestClient a = ctx.newClient();
        TestClient w = ctx.newClient().warmUp();
        TestClient c = ctx.newClient();
        String x = ctx.newLockName();
        Lease held = Readers.join(a, Readers.lasting(ctx, x));
        Task<Lease> writer = Readers.queueWriter(ctx, w, ctx.requestWithDefaultLease(x), c);
        // A reader of the writer's own client must neither use nor remove that client's queue entry.
        Readers.awaitHeldBack(ctx, x, c, w, c, a);
        a.assertReleases(held);
        w.assertReleases(Readers.assertWoken(ctx, writer));
    }

    @Test
    @Rule({"H4", "W8"})
    @Title("A writer that gave up stops holding readers back")
    default void H4_writerThatGaveUpStopsBlockingReaders(CheckContext ctx) throws Exception {
        ctx.assumeSharedLocks();
        TestClient a = ctx.newClient();
        TestClient w = ctx.newClient().warmUp();
        TestClient c = ctx.newClient();
        // In the second round the writer's client goes on reading.
        for (TestClient holder : List.of(a, w)) {
            LockRequest write = ctx.requestWithDefaultLease(ctx.newLockName());
            Readers.join(holder, write.shared());
            Task<Lease> writer = Readers.queueWriter(ctx, w, write, c);
            Task<Lease> behind = Readers.startWaiting(ctx, c, write.name());
            writer.interrupt();
            writer.assertEndsWithin(CLEANUP_LIMIT);
            behind.get(CLEANUP_LIMIT);

            w.assertBusyFor(SHORT_WAIT, write, "two readers hold it");
            for (TestClient client : List.of(c, w)) {
                client.assertAcquiresWithin(CLEANUP_LIMIT, write.shared(), "the writer's wait has ended");
            }
        }
    }

    @Test
    @Rule({"H4", "W8"})
    @Title("A writer that crashed stops holding readers back")
    @Under(Condition.CONNECTION_RESET)
    default void H4_crashedWriterStopsBlockingReaders(CheckContext ctx) throws Exception {
        assertDeadWriterIsDropped(ctx, TestClient::resetConnections);
    }

    @Test
    @Soak
    @Rule({"H4", "W8"})
    @Title("A writer that fell silent stops holding readers back")
    @Under(Condition.CLIENT_PARTITION)
    default void H4_unresponsiveWriterStopsBlockingReaders(CheckContext ctx) throws Exception {
        assertDeadWriterIsDropped(ctx, TestClient::partition);
    }

    /** The lock never becomes free, so a backend cannot wait for that to drop the writer. */
    private static void assertDeadWriterIsDropped(CheckContext ctx, Consumer<TestClient> crash) throws Exception {
        ctx.assumeSharedLocks();
        TestClient a = ctx.newClient();
        TestClient w = Clients.connected(ctx, Clients.LONG_TIMEOUT, "close-timeout=0s");
        TestClient c = ctx.newClient();
        String x = ctx.newLockName();
        Lease held = Readers.join(a, Readers.lasting(ctx, x));
        Readers.queueWriter(ctx, w, ctx.request(x), c);
        crash.accept(w);
        c.assertAcquiresWithin(
                ctx.serverExpiry().multipliedBy(2).plusSeconds(15),
                Readers.lasting(ctx, x),
                "only a reader holds it, and the waiting writer has gone");
        assertNotTakenAway(ctx, held, "a reader lost its lease when a waiting writer was dropped");
    }
}
