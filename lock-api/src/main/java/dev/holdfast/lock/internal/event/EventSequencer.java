package dev.holdfast.lock.internal.event;

import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.LockEvent;
import dev.holdfast.lock.LockListener;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Mutex;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Delivers the events of one acquisition to listeners, in order. A sequencer belongs to the caller, so it stays with
 * the caller when a position in the server's queue changes hands.
 *
 * <p>This class is thread-safe. A sequencer may take the lock of its predecessor while it holds its own, but never the
 * lock of its successor. Without listeners, all methods return at once.
 */
public final class EventSequencer {
    private enum Phase {
        ACQUIRING,
        HELD,
        ENDED
    }

    private final TimeSource time;
    private final String lockName;
    private final List<ListenerQueue> listeners;
    private final long callNumber;

    // Guards the fields below. Events are queued with the lock held, which keeps them in order.
    private final Mutex lock = new Mutex();
    private Phase phase = Phase.ACQUIRING;
    private boolean contended;
    private long phaseStartedAt;
    /** Events held back until the predecessor has published its last event; null if there is nothing to wait for. */
    private @Nullable List<Runnable> heldBack;
    /** The sequencer that waits for the last event of this one. */
    private @Nullable EventSequencer successor;

    EventSequencer(TimeSource time, String lockName, List<ListenerQueue> listeners, long callNumber) {
        this.time = time;
        this.lockName = lockName;
        this.listeners = listeners;
        this.callNumber = callNumber;
        this.phaseStartedAt = listeners.isEmpty() ? 0 : time.nanoTime();
    }

    /** Returns whether any listener receives these events. */
    public boolean hasListeners() {
        return !listeners.isEmpty();
    }

    /** Publishes that the call has to wait. Only the first call has an effect. */
    public void contended() {
        locked(() -> {
            if (!contended && phase == Phase.ACQUIRING) {
                contended = true;
                publish(LockListener::contended, false);
            }
        });
    }

    /** Publishes the grant. The elapsed time of later events is measured from here. */
    public void acquired() {
        locked(() -> {
            publish(LockListener::acquired, false);
            phase = Phase.HELD;
            phaseStartedAt = time.nanoTime();
        });
    }

    /** Publishes that the hold is a term of an election. */
    public void elected() {
        publishWhileHeld(LockListener::elected, false);
    }

    /** Publishes that the call ended without a lease. */
    public void failed(LockListener.Failure reason) {
        locked(() -> {
            // A lock that was granted and then given back has already been published as released or lost.
            if (phase == Phase.ACQUIRING) {
                publish((listener, event) -> listener.failed(event, reason), false);
            }
        });
    }

    /** Publishes a confirmed renewal. */
    public void renewed() {
        publishWhileHeld(LockListener::renewed, true);
    }

    /** Publishes a renewal whose outcome is unknown. */
    public void renewalFailed(Throwable cause) {
        publishWhileHeld((listener, event) -> listener.renewalFailed(event, cause), true);
    }

    /** Publishes the loss of the lock, unless its end has been published already. */
    public void lost(LeaseLoss loss) {
        publishEnd((listener, event) -> listener.lost(event, loss));
    }

    /** Publishes the release of the lock, unless its end has been published already. */
    public void released(ReleaseOutcome outcome) {
        publishEnd((listener, event) -> listener.released(event, outcome));
    }

    /**
     * Holds back this sequencer's events until the end of the previous hold of the same lock has been published. The
     * server may end that hold and grant this one before the client learns of the end.
     */
    public void orderAfter(EventSequencer predecessor) {
        locked(() -> {
            if (predecessor.hasListeners() && predecessor.trySetSuccessor(this)) {
                heldBack = new ArrayList<>();
            }
        });
    }

    private boolean trySetSuccessor(EventSequencer next) {
        lock.lock();
        try {
            if (isFinished()) {
                return false;
            }
            successor = next;
            return true;
        } finally {
            lock.unlock();
        }
    }

    private boolean isFinished() {
        return phase == Phase.ENDED && heldBack == null;
    }

    private void publishWhileHeld(BiConsumer<LockListener, LockEvent> callback, boolean droppable) {
        locked(() -> {
            if (phase == Phase.HELD) {
                publish(callback, droppable);
            }
        });
    }

    private void publishEnd(BiConsumer<LockListener, LockEvent> callback) {
        if (!hasListeners()) {
            return;
        }
        locked(() -> {
            if (phase == Phase.HELD) {
                phase = Phase.ENDED;
                publish(callback, false);
            }
        });
        // Runs without this sequencer's lock: a successor may hold its own lock while it waits for this one.
        for (EventSequencer next = takeSuccessor(); next != null; next = next.takeSuccessor()) {
            next.flush();
        }
    }

    /** Removes and returns the successor once all of this sequencer's events are published; otherwise returns null. */
    private @Nullable EventSequencer takeSuccessor() {
        lock.lock();
        try {
            if (!isFinished()) {
                return null;
            }
            EventSequencer next = successor;
            successor = null;
            return next;
        } finally {
            lock.unlock();
        }
    }

    private void flush() {
        locked(() -> {
            if (heldBack != null) {
                heldBack.forEach(Runnable::run);
                heldBack = null;
            }
        });
    }

    private void publish(BiConsumer<LockListener, LockEvent> callback, boolean droppable) {
        LockEvent event =
                new LockEvent(lockName, callNumber, Duration.ofNanos(time.nanoTime() - phaseStartedAt), contended);
        Runnable enqueue = () -> {
            for (ListenerQueue queue : listeners) {
                queue.enqueue(listener -> callback.accept(listener, event), droppable);
            }
        };
        if (heldBack == null) {
            enqueue.run();
        } else {
            heldBack.add(enqueue);
        }
    }

    /** Runs the action with the lock held, or skips it if there are no listeners. */
    private void locked(Runnable action) {
        if (!hasListeners()) {
            return;
        }
        lock.lock();
        try {
            action.run();
        } finally {
            lock.unlock();
        }
    }
}
