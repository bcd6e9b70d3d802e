package dev.holdfast.lock;

import dev.holdfast.lock.internal.Names;
import dev.holdfast.lock.internal.engine.LockEngine;
import dev.holdfast.lock.internal.engine.request.RequestSpec;
import dev.holdfast.lock.internal.hooks.ViewLease;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReadWriteLock;
import org.jspecify.annotations.Nullable;

/** Presents one distributed lock as a reentrant, thread-owned {@link Lock}. See {@link LockClient#asLock}. */
final class LockView implements Lock, ViewLease {
    /** The two views of one lock. */
    record Pair(Lock readLock, Lock writeLock) implements ReadWriteLock {}

    private static final long WAIT_IN_TRANSACTION = Duration.ofSeconds(30).toNanos();

    private final LockEngine engine;
    private final LockRequest request;

    LockView(LockEngine engine, LockRequest request) {
        this.engine = engine;
        this.request = request.spec().reentrant() ? request : request.reentrant();
    }

    @Override
    public void lock() {
        LockRequest waiting = waiting();
        if (!acquireUninterruptibly(waiting)) {
            throw timedOut(waiting.spec());
        }
    }

    @Override
    public void lockInterruptibly() throws InterruptedException {
        LockRequest waiting = waiting();
        if (!acquire(waiting)) {
            throw timedOut(waiting.spec());
        }
    }

    /** Transactions keep their locks, so they can deadlock over a lock and a row, and no database sees that cycle. */
    private LockRequest waiting() {
        RequestSpec spec = request.spec();
        return engine.kept().wouldKeep(spec)
                ? request.waitUpTo(Duration.ofNanos(Math.max(spec.waitNanosOr(WAIT_IN_TRANSACTION), spec.retryNanos())))
                : request.waitForever();
    }

    private LockTimeoutException timedOut(RequestSpec waiting) {
        return new LockTimeoutException(
                engine.timedOut(waiting, waiting.waitNanos(), false).getMessage()
                        + ". Inside a transaction, lock() has this limit, because the holder may be waiting for one of that"
                        + " transaction's rows. Take the lock before the transaction begins");
    }

    @Override
    public boolean tryLock() {
        return acquireUninterruptibly(request.waitUpTo(Duration.ZERO));
    }

    @Override
    public boolean tryLock(long time, TimeUnit unit) throws InterruptedException {
        return acquire(request.waitUpTo(Duration.ofNanos(Math.max(0, unit.toNanos(time)))));
    }

    private boolean acquireUninterruptibly(LockRequest bounded) {
        boolean interrupted = false;
        try {
            while (true) {
                try {
                    return acquire(bounded);
                } catch (InterruptedException e) {
                    interrupted = true;
                }
            }
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    private boolean acquire(LockRequest bounded) throws InterruptedException {
        if (Thread.interrupted()) {
            throw new InterruptedException();
        }
        return engine.lockView(bounded.spec());
    }

    @Override
    public void unlock() {
        engine.unlockView(request.spec());
    }

    @Override
    public @Nullable Lease lease() {
        return engine.viewLease(request.name());
    }

    @Override
    public Condition newCondition() {
        throw new UnsupportedOperationException("A distributed lock has no conditions");
    }

    @Override
    public String toString() {
        return (request.isShared() ? "ReadLock[" : "Lock[") + Names.printable(request.name()) + "]";
    }
}
