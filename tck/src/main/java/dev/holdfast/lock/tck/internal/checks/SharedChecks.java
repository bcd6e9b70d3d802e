package dev.holdfast.lock.tck.internal.checks;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertTrue;
import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.failure;
import static dev.holdfast.lock.tck.internal.fixture.CheckContext.CLEANUP_LIMIT;
import static dev.holdfast.lock.tck.internal.fixture.CheckContext.LONG_WAIT;
import static dev.holdfast.lock.tck.internal.fixture.CheckContext.SHORT_WAIT;
import static dev.holdfast.lock.tck.internal.fixture.CheckContext.SLACK;
import static dev.holdfast.lock.tck.internal.fixture.Leases.assertNotTakenAway;

import dev.holdfast.lock.Fencing;
import dev.holdfast.lock.HoldModel;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.tck.Rule;
import dev.holdfast.lock.tck.internal.catalog.Category;
import dev.holdfast.lock.tck.internal.catalog.Classified;
import dev.holdfast.lock.tck.internal.catalog.Condition;
import dev.holdfast.lock.tck.internal.catalog.Exclusive;
import dev.holdfast.lock.tck.internal.catalog.Title;
import dev.holdfast.lock.tck.internal.catalog.Under;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Task;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import dev.holdfast.lock.tck.internal.trial.Clients;
import dev.holdfast.lock.tck.internal.trial.LeaseProbe;
import dev.holdfast.lock.tck.internal.trial.LocalWaiters;
import dev.holdfast.lock.tck.internal.trial.Readers;
import dev.holdfast.lock.tck.internal.trial.ServerEntries;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Checks that readers hold a lock together, each with its own lease and token, and never together with a writer. */
public interface SharedChecks {
    /** An overloaded server lets short leases expire, so a profile with a liveness allowance tries longer ones too. */
    int MAX_RENEWAL_TRIALS = 3;

    @Test
    @Rule({"H1", "H2"})
    @Title("Readers hold a lock together, and never together with a writer")
    default void H1_readersAndWritersExcludeEachOther(CheckContext ctx) throws Exception {
        ctx.assumeSharedLocks();
        TestClient a = ctx.newClient();
        TestClient b = ctx.newClient();
        TestClient c = ctx.newClient();
        LockRequest write = ctx.requestWithDefaultLease(ctx.newLockName());
        Lease writer = a.assertAcquires(write);
        for (TestClient client : List.of(a, b)) {
            client.assertBusy(write.shared(), "a writer of A holds it");
        }
        a.assertReleases(writer);

        Lease first = a.assertAcquires(write.shared());
        Lease second = b.assertAcquires(write.shared());
        Lease last = a.assertAcquires(write.shared());
        for (TestClient client : List.of(a, b, c)) {
            client.assertBusy(write, "three readers hold it");
        }
        a.assertReleases(first);
        a.assertReleases(last);
        for (TestClient client : List.of(a, c)) {
            LeaseProbe.assertExcludes(ctx, second, client, "the other readers have released it");
        }
        b.assertReleases(second);
        c.assertReleases(c.assertAcquires(write));
    }

    /**
     * The writer queues behind the later reader, and may be watching only that one. The readers have waited too, because
     * a backend may notify a successor in a special way after a contended grant.
     */
    @Test
    @Rule({"H1", "H4", "W5"})
    @Title("A waiting writer is woken by the last reader's release, and by no earlier one")
    default void H1_writerWaitsForTheLastReader(CheckContext ctx) throws Exception {
        ctx.assumeSharedLocks();
        List<TestClient> readers = List.of(ctx.newClient(), ctx.newClient());
        TestClient w = ctx.newClient().warmUp();
        for (int leaving : List.of(1, 0)) {
            String x = ctx.newLockName();
            Lease first = w.assertAcquires(ctx.requestWithDefaultLease(x));
            List<Task<Lease>> waiting = new ArrayList<>();
            for (TestClient reader : readers) {
                waiting.add(Readers.startWaiting(ctx, reader, x));
            }
            w.assertReleases(first);
            List<Lease> held = new ArrayList<>();
            for (Task<Lease> reader : waiting) {
                held.add(reader.get(CLEANUP_LIMIT));
            }
            Task<Lease> writer = Readers.queueWriter(ctx, w, ctx.requestWithDefaultLease(x), readers.get(0));
            Readers.assertStaysOut(ctx, writer, "two readers hold the lock");
            readers.get(leaving).assertReleases(held.get(leaving));
            Readers.assertStaysOut(ctx, writer, "one of two readers has released the lock");
            readers.get(1 - leaving).assertReleases(held.get(1 - leaving));
            w.assertReleases(Readers.assertWoken(ctx, writer));
        }
    }

    @Test
    @Rule({"H1", "W8"})
    @Title("A writer does not take over the queue position of a reader that gave up")
    default void H1_writerInheritsNoPositionFromAReader(CheckContext ctx) throws Exception {
        ctx.assumeSharedLocks();
        TestClient a = ctx.newClient();
        TestClient b = ctx.newClient().warmUp();
        TestClient c = ctx.newClient().warmUp();
        LockRequest write = ctx.requestWithDefaultLease(ctx.newLockName());
        Lease held = a.assertAcquires(write);
        Task<?> reader = LocalWaiters.start(ctx, c, () -> holdBriefly(ctx, c, write.shared()));
        Task<?> leaving =
                LocalWaiters.start(ctx, b, () -> b.tryAcquire(write.shared().waitUpTo(LONG_WAIT)));
        Task<?> writer = LocalWaiters.start(ctx, b, () -> holdBriefly(ctx, b, write));
        // A client may report that its caller waits before the request has reached the server's queue.
        ctx.sleep(SHORT_WAIT);
        leaving.interrupt();
        leaving.assertEndsWithin(LONG_WAIT);
        a.assertReleases(held);
        reader.get(LONG_WAIT);
        writer.get(LONG_WAIT);
        ctx.assertSafe("a reader of B gave up while a writer of B waited behind it");
    }

    private static ReleaseOutcome holdBriefly(CheckContext ctx, TestClient client, LockRequest request)
            throws InterruptedException {
        Lease lease = client.assertAcquiresWithin(LocalWaiters.WAIT, request, "each holder has released it");
        ctx.sleep(SHORT_WAIT);
        return client.release(lease);
    }

    @Test
    @Rule({"H2", "N1"})
    @Title("Twenty readers of one client are all renewed")
    default void H2_everyReaderIsRenewed(CheckContext ctx) throws Exception {
        ctx.assumeSharedLocks();
        TestClient a = ctx.newClient();
        TestClient b = ctx.newClient();
        for (int trial = 1; ; trial++) {
            boolean longer = trial > 1 && ctx.effective().hold() != HoldModel.SESSION;
            Duration length = ctx.lease().multipliedBy(longer ? 3 : 1);
            LockRequest write = LockRequest.of(ctx.newLockName()).lease(length);
            List<Lease> readers = new ArrayList<>();
            for (int i = 0; i < 20; i++) {
                readers.add(Readers.join(a, write.shared()));
            }
            for (int i = 0; i < 6; i++) {
                ctx.sleep(length.dividedBy(2));
                b.assertBusy(write, "twenty readers hold and renew it");
            }
            List<Lease> lost = readers.stream().filter(lease -> !lease.isHeld()).toList();
            for (Lease lease : readers) {
                assertNotTakenAway(ctx, lease, "a reader lost its renewed lease");
                if (lease.isHeld()) {
                    a.assertReleases(lease);
                }
            }
            if (lost.isEmpty()) {
                return;
            }
            assertTrue(
                    trial < MAX_RENEWAL_TRIALS && !ctx.livenessAllowance().isZero(),
                    "renewed readers expired within three lease durations: %s",
                    lost);
        }
    }

    @Test
    @Rule({"H2", "L8"})
    @Title("A reader's renewals do not keep a crashed reader alive")
    @Under(Condition.CLIENT_PARTITION)
    default void H2_crashedReaderExpiresBesideALiveOne(CheckContext ctx) throws Exception {
        ctx.assumeSharedLocks();
        TestClient crashing = Clients.connected(ctx, Clients.LONG_TIMEOUT, "close-timeout=0s");
        TestClient live = ctx.newClient();
        TestClient w = ctx.newClient().warmUp();
        String x = ctx.newLockName();
        Readers.join(crashing, ctx.request(x).shared());
        Lease held = Readers.join(live, ctx.request(x).shared());
        crashing.partition();
        ctx.sleep(ctx.serverExpiry().plus(SLACK));
        LeaseProbe.assertExcludes(ctx, held, w, "the other reader's lease has expired");
        assertNotTakenAway(ctx, held, "a reader lost its lease when another reader expired");
        live.assertReleases(held);
        w.assertAcquiresWithin(
                ctx.handoffLimit(), ctx.request(x), "one reader has expired, and the other has released it");
    }

    @Test
    @Rule({"H2", "H1", "L1"})
    @Title("Readers neither shorten nor lengthen each other's leases")
    @Under(Condition.CLIENT_PARTITION)
    default void H2_readersKeepTheirOwnLeaseLengths(CheckContext ctx) throws Exception {
        ctx.assumeSharedLocks();
        TestClient brief = Clients.connected(ctx, Clients.LONG_TIMEOUT, "close-timeout=0s");
        TestClient lasting = ctx.newClient();
        TestClient w = ctx.newClient().warmUp();
        String kept = ctx.newLockName();
        String left = ctx.newLockName();
        Lease staying = Readers.join(lasting, Readers.lasting(ctx, kept));
        Lease renewed = Readers.join(brief, ctx.request(kept).shared());
        Readers.join(brief, ctx.request(left).shared());
        Lease leaving = Readers.join(lasting, Readers.lasting(ctx, left));
        Readers.assertIsRenewed(ctx, renewed, "a short reader lost its lease beside a long one");
        brief.partition();
        long silentSince = ctx.now();

        lasting.assertReleases(leaving);
        w.assertAcquiresWithin(
                ctx.serverExpiry().plus(ctx.handoffLimit()),
                ctx.request(left),
                "the long reader has released it, and the short reader's lease has expired");
        ctx.sleep(ctx.serverExpiry().plus(SLACK).minus(ctx.since(silentSince)));
        LeaseProbe.assertExcludes(ctx, staying, w, "only a shorter reader's lease has expired");
        lasting.assertReleases(staying);
    }

    @Test
    @Rule({"H3", "F1"})
    @Title("Tokens rise from readers to writers and from writers to readers")
    default void H3_tokensRiseAcrossModes(CheckContext ctx) throws Exception {
        ctx.assumeSharedLocks();
        ctx.assumeDeclared(ctx.effective().fencing().compareTo(Fencing.ORDERED) >= 0, "token order");
        List<TestClient> readers = List.of(ctx.newClient(), ctx.newClient(), ctx.newClient());
        TestClient w = ctx.newClient();
        LockRequest write = ctx.requestWithDefaultLease(ctx.newLockName());
        for (int round = 0; round < ctx.rounds(3, 12); round++) {
            List<Lease> held = new ArrayList<>();
            for (TestClient reader : readers) {
                held.add(Readers.join(reader, write.shared()));
            }
            // The last reader to leave has the smallest token in some rounds, and the largest in others.
            for (int i = 0; i < readers.size(); i++) {
                int leaving = (round + i) % readers.size();
                readers.get(leaving).assertReleases(held.get(leaving));
            }
            w.assertReleases(w.assertAcquires(write));
            ctx.assertSafe("readers and writers took turns");
        }
    }

    @Test
    @Exclusive
    @Classified(Category.LIVENESS)
    @Rule({"H2", "C5", "C8"})
    @Title("Readers leave nothing on the servers")
    default void H2_readersLeaveNoEntriesOnTheServers(CheckContext ctx) throws Exception {
        ctx.assumeSharedLocks();
        long before = ctx.servers().countEntries();
        TestClient a = ctx.newClient();
        TestClient b = ctx.newClient();
        LockRequest write = ctx.requestWithDefaultLease(ctx.newLockName());
        Lease first = Readers.join(a, write.shared());
        Lease second = Readers.join(b, write.shared());
        Task<Lease> waiter = Readers.queueWriter(ctx, b, write, a);
        a.assertReleases(first);
        b.assertReleases(second);
        Lease writer = waiter.get(LONG_WAIT);
        a.assertBusyFor(SHORT_WAIT, write.shared(), "a writer holds it");
        b.assertReleases(writer);
        // Closing a client releases these.
        for (TestClient client : List.of(a, a, b)) {
            Readers.join(client, write.shared());
        }
        a.close();
        b.close();
        long left = ServerEntries.awaitBaseline(ctx, before, ctx.serverExpiry().plus(CLEANUP_LIMIT));
        assertTrue(left == 0, "the readers' clients are closed, but the servers still have %d of their entries", left);
    }

    @Test
    @Rule("H7")
    @Title("A backend without shared locks refuses a shared request")
    default void H7_sharedRequestIsRefusedIfUnsupported(CheckContext ctx) throws Exception {
        ctx.assumeApplicable(!ctx.effective().sharedLocks(), "the provider claims shared locks");
        TestClient a = ctx.newClient();
        LockRequest write = ctx.requestWithDefaultLease(ctx.newLockName());
        for (Duration wait : List.of(Duration.ZERO, SHORT_WAIT)) {
            try {
                throw failure(
                        "shared locks are not claimed, but a shared request was not refused: %s",
                        a.tryAcquire(write.shared().waitUpTo(wait)));
            } catch (UnsupportedOperationException e) {
                ctx.log("the shared request was refused: " + e.getMessage());
            }
        }
        TestClient b = ctx.newClient();
        b.assertReleases(b.assertAcquires(write));
    }
}
