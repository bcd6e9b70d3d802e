package dev.holdfast.lock.tck.internal.trial;

import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.LeaseState;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.internal.hooks.LeaseSource;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.TimeSource;
import java.time.Duration;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.UUID;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** One acquisition of a {@link BackendDriver}: the attempt that the backend sees, and the lease that a check sees. */
final class BackendLease implements AcquireAttempt, LeaseSource {
    private static final Duration TIMEOUT = Duration.ofSeconds(5);

    private final LockBackend backend;
    private final TimeSource time;
    private final LockRequest request;
    private final String id;
    private final Duration length;

    private volatile @Nullable Hold hold;
    private volatile long confirmedAt;
    private volatile LeaseState state = LeaseState.HELD;

    BackendLease(LockBackend backend, TimeSource time, LockRequest request) {
        this(backend, time, request, UUID.randomUUID().toString(), backend.effectiveLease(request.lease(), false));
    }

    private BackendLease(LockBackend backend, TimeSource time, LockRequest request, String id, Duration length) {
        this.backend = backend;
        this.time = time;
        this.request = request;
        this.id = id;
        this.length = length;
    }

    void start(AcquireResult.Granted grant) {
        confirmedAt = grant.confirmedAt();
        hold = grant.hold();
    }

    /** Returns a lease on the same hold, because a lease that has ended must never become valid again. */
    BackendLease copy() {
        BackendLease copy = new BackendLease(backend, time, request, id, length);
        copy.start(new AcquireResult.Granted(hold(), confirmedAt));
        copy.state = state;
        return copy;
    }

    /** Sends a renewal unless the backend has reported a loss, and returns whether it made the lease valid. */
    boolean renew() throws InterruptedException {
        try {
            if (state == LeaseState.HELD && hold().renew(length, deadline()) instanceof HoldState.Held held) {
                confirmedAt = held.confirmedAt();
                return state() == LeaseState.HELD;
            }
            return false;
        } catch (BackendException e) {
            return false;
        }
    }

    /** Sends a check unless the backend has reported a loss, and returns whether the servers confirmed the hold. */
    boolean check(long deadline) throws InterruptedException {
        try {
            return state == LeaseState.HELD && hold().check(deadline) instanceof HoldState.Held;
        } catch (BackendException e) {
            return false;
        }
    }

    long deadline() {
        return time.nanoTime() + TIMEOUT.toNanos();
    }

    @Override
    public String name() {
        return request.name();
    }

    @Override
    public boolean shared() {
        return request.isShared();
    }

    @Override
    public boolean isShared() {
        return shared();
    }

    @Override
    public String id() {
        return id;
    }

    @Override
    public Duration lease() {
        return length;
    }

    @Override
    public boolean mayQueue() {
        return false;
    }

    @Override
    public void onCancel(Runnable action) {
        // The driver never cancels an attempt.
    }

    @Override
    public void lost(LeaseLoss.Cause cause, String detail) {
        state = LeaseState.LOST;
    }

    @Override
    public OptionalLong token() {
        return hold().token();
    }

    @Override
    public Duration duration() {
        return length;
    }

    @Override
    public LeaseState state() {
        return state == LeaseState.HELD && remaining().isZero() ? LeaseState.LOST : state;
    }

    /** Follows rule L3. */
    @Override
    public Duration remaining() {
        Duration certain = backend.certain(length);
        Duration left = certain.minus(certain.dividedBy(100)).minusMillis(2).minusNanos(time.nanoTime() - confirmedAt);
        return left.isNegative() || state != LeaseState.HELD ? Duration.ZERO : left;
    }

    @Override
    public String lossDetail(String fallback) {
        return fallback;
    }

    @Override
    public void onLost(Consumer<? super LeaseLoss> listener) {
        // Only a client notifies holders.
    }

    @Override
    public ReleaseOutcome release() {
        state = LeaseState.RELEASED;
        try {
            return hold().release(deadline());
        } catch (BackendException e) {
            return ReleaseOutcome.UNKNOWN;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return ReleaseOutcome.UNKNOWN;
        }
    }

    private Hold hold() {
        return Objects.requireNonNull(hold);
    }
}
