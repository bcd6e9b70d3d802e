package dev.holdfast.lock.tck.internal.checks;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertEquals;
import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertTrue;
import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.failure;
import static dev.holdfast.lock.tck.internal.fixture.CheckContext.CLEANUP_LIMIT;
import static dev.holdfast.lock.tck.internal.fixture.CheckContext.LONG_WAIT;
import static dev.holdfast.lock.tck.internal.fixture.CheckContext.SLACK;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.Reentrancy;
import dev.holdfast.lock.tck.Rule;
import dev.holdfast.lock.tck.internal.catalog.Title;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Leases;
import dev.holdfast.lock.tck.internal.fixture.Task;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import dev.holdfast.lock.tck.internal.trial.LocalWaiters;
import dev.holdfast.lock.tck.internal.trial.Readers;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.locks.ReadWriteLock;
import org.junit.jupiter.api.Test;

/** Checks requests of an owner or a thread that already holds the lock, in the same or the other mode. */
public interface SharedReentrancyChecks {
    private static LockRequest ownedRequest(CheckContext ctx, LockRequest request) {
        ctx.assumeSharedLocks();
        ctx.assumeDeclared(ctx.effective().reentrancy() == Reentrancy.PER_OWNER, "reentrancy");
        return request.owner("the owner");
    }

    private static void assertUpgradeFails(String caller, Callable<?> upgrade) throws Exception {
        try {
            throw failure("%s asked to write, and got %s instead of IllegalStateException", caller, upgrade.call());
        } catch (IllegalStateException expected) {
            // A caller that waited for itself would have ended as busy instead.
        }
    }

    @Test
    @Rule("H5")
    @Title("A reader that asks to write fails at once")
    default void H5_upgradeFailsAtOnce(CheckContext ctx) throws Exception {
        ctx.assumeSharedLocks();
        TestClient a = ctx.newClient();
        TestClient b = ctx.newClient();
        LockRequest write = ctx.requestWithDefaultLease(ctx.newLockName());
        LockRequest waiting = write.waitUpTo(CLEANUP_LIMIT.plus(ctx.livenessAllowance()));
        a.lockClient()
                .run(
                        waiting.shared(),
                        lease -> assertUpgradeFails("the body of a reader", () -> a.tryAcquire(waiting)));
        if (ctx.effective().reentrancy() == Reentrancy.PER_OWNER) {
            LockRequest owned = ownedRequest(ctx, waiting);
            Lease held = Readers.join(a, owned.shared());
            assertUpgradeFails("the owner of a shared lease", () -> a.tryAcquire(owned));
            b.assertReleases(b.assertAcquires(write.shared()));
            a.assertReleases(held);
        }
        b.assertAcquiresWithin(ctx.handoffLimit(), write, "its readers have released it");
    }

    @Test
    @Rule({"H5", "H1"})
    @Title("A thread in the read view does not reenter the write view")
    default void H5_readViewDoesNotReenterTheWriteView(CheckContext ctx) throws Exception {
        ctx.assumeSharedLocks();
        TestClient a = ctx.newClient();
        TestClient b = ctx.newClient();
        LockRequest write = ctx.requestWithDefaultLease(ctx.newLockName());
        Lease other = Readers.join(b, write.shared());
        ReadWriteLock views = a.lockClient().asReadWriteLock(write);
        assertTrue(views.readLock().tryLock(), "the read view of %s is busy, although only B reads it", write.name());
        try {
            assertUpgradeFails("a thread in the read view", views.writeLock()::tryLock);
        } finally {
            views.readLock().unlock();
        }
        b.assertReleases(other);
        b.assertAcquiresWithin(ctx.handoffLimit(), write, "its readers have released it");
    }

    @Test
    @Rule({"H5", "H1", "O2"})
    @Title("A read inside a write keeps the lock exclusive until both are released")
    default void H5_readInsideAWriteKeepsTheLockExclusive(CheckContext ctx) throws Exception {
        LockRequest write = ctx.requestWithDefaultLease(ctx.newLockName());
        LockRequest owned = ownedRequest(ctx, write);
        TestClient a = ctx.newClient();
        TestClient w = ctx.newClient().warmUp();
        TestClient c = ctx.newClient();
        Lease outer = a.assertAcquires(owned);
        Task<Lease> writer =
                LocalWaiters.start(ctx, w, () -> w.assertAcquiresWithin(LONG_WAIT, write, "A released both leases"));
        Lease inner = a.assertAcquires(owned.shared());
        assertEquals("the owner ID of a read inside a write", outer.id(), inner.id());
        assertEquals("isShared() of a read inside a write", false, inner.isShared());
        a.assertReleases(outer);
        Readers.assertStaysOut(ctx, writer, "A has released its write, but not its read");
        c.assertBusy(write.shared(), "A's read keeps it exclusive");
        a.assertReleases(inner);
        w.assertReleases(Readers.assertWoken(ctx, writer));
    }

    @Test
    @Rule({"H5", "O2", "N5"})
    @Title("Nested reads pass a waiting writer, and leave no renewal behind")
    default void H5_reentrantReadsLeaveNoRenewal(CheckContext ctx) throws Exception {
        String x = ctx.newLockName();
        LockRequest owned = ownedRequest(ctx, ctx.requestWithTripleLease(x).shared());
        TestClient a = ctx.newClient();
        TestClient b = ctx.newClient();
        TestClient w = ctx.newClient().warmUp();
        // This reader keeps the lock shared, so that a stray renewal would find it.
        Lease other = Readers.join(b, Readers.lasting(ctx, x));
        Lease outer = Readers.join(a, owned);
        Task<Lease> writer = Readers.queueWriter(ctx, w, ctx.requestWithDefaultLease(x), b);
        Optional<Lease> inner = a.tryAcquireOrFail(owned);
        assertTrue(
                inner.map(Lease::id).equals(Optional.of(outer.id())) || Leases.hasExpired(ctx, outer),
                "a read inside the read %s did not reenter it: %s",
                outer,
                inner);
        a.assertReleases(outer);
        inner.ifPresent(a::release);
        ctx.sleep(outer.duration().dividedBy(3).plus(SLACK));
        b.assertReleases(other);
        w.assertReleases(Readers.assertWoken(ctx, writer));
    }
}
