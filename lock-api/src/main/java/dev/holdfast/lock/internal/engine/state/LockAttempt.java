package dev.holdfast.lock.internal.engine.state;

import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.internal.Names;
import dev.holdfast.lock.internal.engine.request.Caller;
import dev.holdfast.lock.internal.engine.request.OwnerIds;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.support.Mutex;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * One owner ID's effort to acquire a lock, as the backend sees it. An attempt may take several requests, and it tracks
 * whether any of them could still take effect on the server. A successful attempt gets a {@link HeldLock}.
 */
public final class LockAttempt implements AcquireAttempt {
    private final long serial;
    private final String id;
    private final Duration lease;
    private final boolean shared;
    private final boolean mayQueue;
    private final Mutex mutex = new Mutex();

    private volatile Caller caller;
    private volatile long lastSentAt;
    private volatile boolean outcomeUnknown;
    private volatile HandoffBudget handoffBudget = HandoffBudget.FULL;
    /** Written under the mutex. */
    private volatile @Nullable HeldLock heldLock;

    /** Guarded by the lock of the {@link LockTable}. */
    private boolean firstRequestEnded;

    // Guarded by the mutex.
    private boolean cancelled;
    private @Nullable Runnable cancelAction;
    private @Nullable LeaseLoss earlyLoss;

    public LockAttempt(OwnerIds ids, Caller caller, Duration lease, boolean mayQueue) {
        this.serial = ids.nextSerial();
        this.shared = caller.request().shared();
        this.id = ids.ownerId(serial, caller.request().label(), shared);
        this.caller = caller;
        this.lease = lease;
        this.mayQueue = mayQueue;
    }

    @Override
    public String name() {
        return caller.request().name();
    }

    @Override
    public String id() {
        return id;
    }

    @Override
    public Duration lease() {
        return lease;
    }

    @Override
    public Duration minimumHold() {
        return Duration.ofNanos(caller.request().minimumHoldNanos());
    }

    @Override
    public boolean renewed() {
        return caller.request().renewed();
    }

    @Override
    public boolean shared() {
        return shared;
    }

    @Override
    public boolean mayQueue() {
        return mayQueue;
    }

    @Override
    public void onCancel(Runnable action) {
        boolean runNow;
        mutex.lock();
        try {
            runNow = cancelled;
            cancelAction = cancelled ? null : action;
        } finally {
            mutex.unlock();
        }
        if (runNow) {
            action.run();
        }
    }

    @Override
    public void resent() {
        outcomeUnknown = true;
    }

    @Override
    public void lost(LeaseLoss.Cause cause, String detail) {
        LeaseLoss loss = new LeaseLoss(cause, detail);
        HeldLock held;
        mutex.lock();
        try {
            held = heldLock;
            if (held == null && earlyLoss == null) {
                // The hold ended after the server granted it but before the engine read the grant. See beginHold.
                earlyLoss = loss;
            }
        } finally {
            mutex.unlock();
        }
        if (held != null) {
            held.lose(loss);
        }
    }

    /** Tells the backend to stop blocking for this attempt. */
    void cancel() {
        Runnable action;
        mutex.lock();
        try {
            action = cancelAction;
            cancelAction = null;
            cancelled = true;
        } finally {
            mutex.unlock();
        }
        if (action != null) {
            action.run();
        }
    }

    /** Publishes the held lock to other threads, and applies a loss that the backend reported in the meantime. */
    public void beginHold(HeldLock held) {
        LeaseLoss loss;
        mutex.lock();
        try {
            heldLock = held;
            loss = earlyLoss;
        } finally {
            mutex.unlock();
        }
        if (loss != null) {
            held.lose(loss);
        }
    }

    /** Returns the lock that this attempt acquired, even if that hold has ended; null before the grant. */
    public @Nullable HeldLock heldLock() {
        return heldLock;
    }

    public boolean wasGranted() {
        return heldLock != null;
    }

    /** Returns whether the attempt holds the lock now. Has no side effects, so it may be called under a lock. */
    boolean holdsLock() {
        HeldLock held = heldLock;
        return held != null && held.isValid();
    }

    public Caller caller() {
        return caller;
    }

    /** Returns whether the other attempt's caller can inherit this one. The server knows its lease, mode and label. */
    boolean suits(LockAttempt other) {
        return lease.equals(other.lease)
                && shared() == other.shared()
                && caller.request().label().equals(other.caller.request().label());
    }

    /** Transfers this attempt to a caller that inherits its position in the server's queue. */
    public void transferTo(Caller newCaller) {
        caller = newCaller;
    }

    boolean isOlderThan(LockAttempt other) {
        return serial < other.serial;
    }

    /** Records that the first request has ended with a response or a failure. */
    void markFirstRequestEnded() {
        firstRequestEnded = true;
    }

    boolean hasFirstRequestEnded() {
        return firstRequestEnded;
    }

    public HandoffBudget handoffBudget() {
        return handoffBudget;
    }

    /** Records that the lock or the queue position came from the release of another hold of this client. */
    public void recordHandoffFrom(LockAttempt previous) {
        handoffBudget = previous.handoffBudget.afterHandoff();
    }

    /** Records a request whose effect on the server lasts for one lease. */
    public void recordRequest(long sentAt) {
        lastSentAt = sentAt;
    }

    /** Records a request with an unknown outcome, sent no later than {@code now}. */
    public void recordUnknownOutcome(long now) {
        lastSentAt = now;
        outcomeUnknown = true;
    }

    public boolean hasUnknownOutcome() {
        return outcomeUnknown;
    }

    /** Returns whether a request with an unknown outcome may still reach the server and take the lock. */
    public boolean mayStillTakeEffect(long now) {
        return outcomeUnknown && now - expiresOnServerAt() < 0;
    }

    /** Returns when the effects of all requests so far have expired, on a server that expires leases. */
    public long expiresOnServerAt() {
        return lastSentAt + lease.toNanos();
    }

    @Override
    public String toString() {
        return Names.quoted(name()) + " (" + id + ")";
    }
}
