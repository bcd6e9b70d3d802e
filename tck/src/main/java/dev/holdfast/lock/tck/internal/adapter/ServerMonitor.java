package dev.holdfast.lock.tck.internal.adapter;

import dev.holdfast.lock.tck.LockAdapter;
import dev.holdfast.lock.tck.internal.fixture.TestClock;
import java.time.Duration;
import java.util.UUID;
import java.util.concurrent.locks.LockSupport;

/**
 * Detects stalls of the server and of this JVM, by locking and unlocking through an adapter of its own. A watchdog or
 * session cannot be blamed for a lock that it loses in a stall. Other kinds of locks need no monitor, so it stays idle.
 */
final class ServerMonitor implements AutoCloseable {
    private final AdaptedLock lock;
    private final Thread thread = Callers.newThread(this::run);

    /** A library that renews after at most half of its lease survives a shorter stall. */
    private final long stallNanos;

    /** The calls from {@code since} until {@code latest}, the start of the last successful one, had no stall. */
    private record Period(long since, long latest) {}

    private volatile Period period;
    private volatile boolean closed;

    ServerMonitor(AdaptedLock lock) {
        this.lock = lock;
        stallNanos = lock.lease().toNanos() / 3;
        long now = System.nanoTime();
        period = new Period(now, now - stallNanos);
        if (lock.kind().isKeptAlive()) {
            thread.start();
        }
    }

    /** Returns whether the server has responded without a stall from the given time until now. */
    boolean respondedSince(long time) {
        Period current = period;
        return current.since - time <= 0 && System.nanoTime() - current.latest < stallNanos;
    }

    /** Waits until the monitor has seen a response, but at most for the limit of a call. */
    void awaitResponse() throws InterruptedException {
        long deadline = System.nanoTime() + AdapterDriver.CALL_LIMIT.toNanos();
        while (thread.isAlive() && !respondedSince(System.nanoTime()) && System.nanoTime() - deadline < 0) {
            TestClock.real().sleep(Duration.ofMillis(10));
        }
    }

    private void run() {
        while (!closed) {
            try (LockAdapter adapter = lock.connect()) {
                String name = AdapterDriver.newLockName();
                while (!closed && probe(adapter, name)) {
                    pause();
                }
            } catch (Exception e) {
                // The period ends, and a new adapter starts the next one.
            }
            pause();
        }
    }

    private boolean probe(LockAdapter adapter, String name) throws Exception {
        String owner = UUID.randomUUID().toString();
        long from = System.nanoTime();
        if (!adapter.tryLock(name, owner, lock.lease())) {
            return false;
        }
        long to = System.nanoTime();
        Period last = period;
        period = new Period(to - last.latest < stallNanos ? last.since : to, from);
        adapter.unlock(name, owner);
        return true;
    }

    private void pause() {
        LockSupport.parkNanos(stallNanos / 8);
    }

    /** Stops the monitor, and waits briefly until it has closed its adapter. */
    @Override
    public void close() {
        closed = true;
        LockSupport.unpark(thread);
        try {
            thread.join(3000);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
