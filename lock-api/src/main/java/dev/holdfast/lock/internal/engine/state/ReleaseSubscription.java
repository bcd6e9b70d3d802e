package dev.holdfast.lock.internal.engine.state;

import dev.holdfast.lock.internal.Log;
import dev.holdfast.lock.internal.Names;
import dev.holdfast.lock.internal.engine.request.EngineErrors;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.ReleaseSignals;
import dev.holdfast.lock.spi.ReleaseSignals.Subscription;
import dev.holdfast.lock.spi.support.Mutex;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * Wakes the contenders for one lock when the backend signals a release. All contenders of a client share one
 * subscription per lock.
 *
 * <p>A contender reads {@link #signalCount()} before it sends a request and passes the count to {@link #nextSignal}, so
 * a signal that arrives in between is not missed. This class is thread-safe.
 */
public final class ReleaseSubscription {
    private final Mutex mutex = new Mutex();

    // Written under the mutex.
    private final AtomicInteger signalCount = new AtomicInteger();
    private @Nullable CompletableFuture<Void> nextSignal;
    private @Nullable Subscription subscription;
    private boolean subscribing;
    private boolean closed;

    public int signalCount() {
        return signalCount.get();
    }

    /** Returns a future for the next signal, or null if there has been a signal since the count was read. */
    public @Nullable CompletableFuture<Void> nextSignal(int countSeen) {
        mutex.lock();
        try {
            if (signalCount.get() != countSeen) {
                return null;
            }
            if (nextSignal == null) {
                nextSignal = new CompletableFuture<>();
            }
            return nextSignal;
        } finally {
            mutex.unlock();
        }
    }

    /** Wakes all contenders. */
    void signal() {
        CompletableFuture<Void> waiting;
        mutex.lock();
        try {
            signalCount.incrementAndGet();
            waiting = nextSignal;
            nextSignal = null;
        } finally {
            mutex.unlock();
        }
        if (waiting != null) {
            waiting.complete(null);
        }
    }

    /** Returns true if the caller is the one to subscribe, in which case it must call {@link #subscribe}. */
    public boolean beginSubscribing() {
        mutex.lock();
        try {
            if (subscription != null || subscribing || closed) {
                return false;
            }
            subscribing = true;
            return true;
        } finally {
            mutex.unlock();
        }
    }

    /** Subscribes at the backend and returns whether that succeeded. */
    public boolean subscribe(ReleaseSignals backend, String name, long deadline) throws InterruptedException {
        Subscription created = null;
        try {
            created = backend.subscribe(name, this::signal, deadline);
        } catch (BackendException e) {
            Log.LOGGER.log(
                    System.Logger.Level.DEBUG,
                    () -> "Cannot subscribe to releases of lock " + Names.quoted(name) + "; polling instead",
                    e);
        } finally {
            endSubscribing(created);
        }
        return created != null;
    }

    private void endSubscribing(@Nullable Subscription created) {
        boolean keep;
        mutex.lock();
        try {
            subscribing = false;
            keep = !closed;
            if (keep) {
                subscription = created;
            }
        } finally {
            mutex.unlock();
        }
        if (!keep) {
            unsubscribe(created);
        }
        // A contender that began to wait in the meantime may have missed a release, or must now subscribe itself.
        signal();
    }

    /** Ends the subscription and prevents new ones. This method is idempotent. */
    void close() {
        Subscription active;
        mutex.lock();
        try {
            closed = true;
            active = subscription;
            subscription = null;
        } finally {
            mutex.unlock();
        }
        unsubscribe(active);
    }

    private static void unsubscribe(@Nullable Subscription subscription) {
        if (subscription != null) {
            EngineErrors.logIfThrown("Unsubscribing from release signals", subscription::close);
        }
    }
}
