package dev.holdfast.lock.tck.internal.adapter;

import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.LeaseState;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.internal.hooks.LeaseSource;
import dev.holdfast.lock.tck.LockAdapter;
import dev.holdfast.lock.tck.MissingHook;
import dev.holdfast.lock.tck.internal.adapter.Callers.Caller;
import dev.holdfast.lock.tck.internal.catalog.LockKind;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;

/**
 * One call of {@code tryLock}, and the lease that its holder may rely on if the call succeeds.
 *
 * <p>A violation counts only while a lease is valid, so validity must not exceed the lock's promise. If the adapter
 * implements {@code isHeld}, that is the promise. Otherwise a lease counts from before its request, minus the drift of
 * rule L3. A watchdog or session prolongs it only while neither the client nor the server has had a fault or a stall,
 * because the library could not renew the lock otherwise.
 */
final class Acquisition implements LeaseSource {
    /** Detects a loss and starts a renewal. An {@code isHeld} that blocks must not stop the JDK's shared timer. */
    private static final Executor TICK = CompletableFuture.delayedExecutor(
            10, TimeUnit.MILLISECONDS, Executors.newCachedThreadPool(Callers::newThread));

    /** Gives the library time to send an unlock after the lease, whose outcome no caller waits for. */
    private static final Duration STALE_UNLOCK_LIMIT = Duration.ofSeconds(5);

    private final LockAdapter adapter;
    private final Caller caller;
    private final LockKind kind;
    private final AdapterDriver.Settings settings;
    private final String name;
    private final Consumer<Acquisition> onUnlock;

    private final AtomicReference<LeaseState> state = new AtomicReference<>(LeaseState.HELD);
    private final CompletableFuture<LeaseLoss> loss = new CompletableFuture<>();
    private final AtomicBoolean unlocked = new AtomicBoolean();

    private volatile String owner = UUID.randomUUID().toString();
    private final String id = owner;
    private volatile OptionalLong token = OptionalLong.empty();
    private volatile boolean asksAdapter = true;

    /** Never shrinks, and is written after {@code confirmedAt}, so that no mix of the two overstates the validity. */
    private volatile Duration lease;

    /** A time before the latest call that started or extended the lease. */
    private volatile long confirmedAt;

    /** Whether the TCK extends the lease, and no call of {@code extend} is in progress. */
    private volatile boolean renews;

    Acquisition(
            LockAdapter adapter,
            Caller caller,
            LockKind kind,
            AdapterDriver.Settings settings,
            String name,
            Duration lease,
            Consumer<Acquisition> onUnlock) {
        this.adapter = adapter;
        this.caller = caller;
        this.kind = kind;
        this.settings = settings;
        this.name = name;
        this.lease = lease;
        this.onUnlock = onUnlock;
    }

    /** Calls the adapter on the caller's thread, and gives that thread back unless the lock was granted. */
    boolean tryLock(boolean renewed) throws Exception {
        boolean granted = false;
        try {
            confirmedAt = System.nanoTime();
            if (adapter.tryLock(name, owner, lease)) {
                readToken();
                granted = true;
                renews = renewed && !kind.isKeptAlive();
                TICK.execute(this::tick);
            }
            return granted;
        } finally {
            if (!granted) {
                caller.giveBack();
            }
        }
    }

    private void readToken() throws Exception {
        try {
            token = OptionalLong.of(adapter.token(name, owner));
        } catch (MissingHook e) {
            // The lock has no tokens.
        } catch (Exception e) {
            adapter.unlock(name, owner);
            throw e;
        }
    }

    private void tick() {
        if (state() != LeaseState.HELD) {
            return;
        }
        if (renews && System.nanoTime() - confirmedAt > lease.toNanos() / 3) {
            renews = false;
            var unused = caller.submit(() -> renew(lease))
                    .whenComplete((extended, failure) -> renews = !(failure instanceof MissingHook));
        }
        TICK.execute(this::tick);
    }

    /** Extends a valid lease, and returns whether that succeeded. */
    boolean renewNow(Duration length) throws InterruptedException {
        try {
            return succeeds(caller.submit(() -> renew(length)));
        } catch (MissingHook e) {
            return false;
        }
    }

    private static boolean succeeds(CompletableFuture<Boolean> extend) throws InterruptedException {
        try {
            return extend.get(AdapterDriver.CALL_LIMIT.toNanos(), TimeUnit.NANOSECONDS);
        } catch (ExecutionException | TimeoutException e) {
            if (e.getCause() instanceof MissingHook missing) {
                throw missing;
            }
            return false;
        }
    }

    private boolean renew(Duration length) throws Exception {
        long from = System.nanoTime();
        if (state() != LeaseState.HELD) {
            return false;
        }
        boolean extended = adapter.extend(name, owner, length);
        if (!extended) {
            lose(LeaseLoss.Cause.REVOKED, "extend returned false");
        } else if (state() == LeaseState.HELD) {
            confirmedAt = from;
            lease = length;
        }
        return extended;
    }

    /**
     * Calls {@code extend} whatever the state of this lease. If the call succeeds, returns the lease that the caller
     * then believes to have, which replaces this one.
     *
     * @throws MissingHook if the adapter cannot extend a lock
     */
    Optional<Acquisition> extendAsNewLease() throws InterruptedException {
        Acquisition next = successor();
        CompletableFuture<Boolean> call = caller.submit(() -> {
            next.confirmedAt = System.nanoTime();
            return adapter.extend(name, owner, lease);
        });
        return succeeds(call) ? Optional.of(replaceBy(next)) : Optional.empty();
    }

    /** Returns the lease that replaces this lost one, if {@code isHeld} tells the holder to rely on the lock again. */
    Optional<Acquisition> regained() {
        return state() == LeaseState.LOST && isValid() && asksAdapter
                ? Optional.of(replaceBy(successor()))
                : Optional.empty();
    }

    private Acquisition successor() {
        Acquisition next = new Acquisition(adapter, caller, kind, settings, name, lease, onUnlock);
        next.owner = owner;
        next.token = token;
        next.confirmedAt = confirmedAt;
        return next;
    }

    private Acquisition replaceBy(Acquisition next) {
        end();
        unlocked.set(true);
        onUnlock.accept(this);
        return next;
    }

    @Override
    public LeaseState state() {
        if (state.get() == LeaseState.HELD && !isValid()) {
            lose(LeaseLoss.Cause.EXPIRED, asksAdapter ? "isHeld returned false" : "the lease has ended");
        }
        return Objects.requireNonNull(state.get());
    }

    private boolean isValid() {
        if (asksAdapter) {
            try {
                return adapter.isHeld(name, owner);
            } catch (MissingHook e) {
                asksAdapter = false;
            } catch (RuntimeException e) {
                return false;
            }
        }
        return nanosLeft() > 0
                || (kind.isKeptAlive() && settings.faultlessSince().test(confirmedAt));
    }

    boolean asksAdapter() {
        isValid();
        return asksAdapter;
    }

    private long nanosLeft() {
        Duration length = lease;
        return confirmedAt + length.minus(length.dividedBy(100)).minusMillis(2).toNanos() - System.nanoTime();
    }

    private void lose(LeaseLoss.Cause cause, String detail) {
        if (state.compareAndSet(LeaseState.HELD, LeaseState.LOST)) {
            loss.complete(new LeaseLoss(cause, detail));
        }
    }

    /** Ends the lease, and returns whether it was valid until now. */
    private boolean end() {
        return state() == LeaseState.HELD && state.compareAndSet(LeaseState.HELD, LeaseState.RELEASED);
    }

    /** Calls {@code unlock} even after the end of the lease, as the {@code finally} block of an application does. */
    @Override
    public ReleaseOutcome release() {
        boolean valid = end();
        Duration limit = valid ? settings.timeout().get() : STALE_UNLOCK_LIMIT;
        try {
            startUnlock().get(limit.toNanos(), TimeUnit.NANOSECONDS);
            return valid ? ReleaseOutcome.RELEASED : ReleaseOutcome.NOT_HELD;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } catch (ExecutionException | TimeoutException e) {
            // The lock may or may not have been freed.
        }
        return valid ? ReleaseOutcome.UNKNOWN : ReleaseOutcome.NOT_HELD;
    }

    /** Ends the lease, and calls {@code unlock} unless that has been done. */
    CompletableFuture<?> startUnlock() {
        end();
        if (unlocked.getAndSet(true)) {
            return CompletableFuture.completedFuture(false);
        }
        onUnlock.accept(this);
        return caller.submit(() -> {
            try {
                adapter.unlock(name, owner);
                return true;
            } finally {
                caller.giveBack();
            }
        });
    }

    /** Unlocks only a valid lease, so that closing a client adds no stale unlock to a check. */
    CompletableFuture<?> close() {
        return end() ? startUnlock() : CompletableFuture.completedFuture(false);
    }

    @Override
    public String name() {
        return name;
    }

    @Override
    public String id() {
        return id;
    }

    @Override
    public OptionalLong token() {
        return token;
    }

    @Override
    public Duration duration() {
        return lease;
    }

    /** Returns the minimum for a lease that the library has prolonged, because its end is unknown. */
    @Override
    public Duration remaining() {
        return state() == LeaseState.HELD ? Duration.ofNanos(Math.max(1, nanosLeft())) : Duration.ZERO;
    }

    @Override
    public String lossDetail(String fallback) {
        return loss.isDone() ? loss.join().detail() : fallback;
    }

    @Override
    public void onLost(Consumer<? super LeaseLoss> listener) {
        var unused = loss.thenAcceptAsync(listener);
    }
}
