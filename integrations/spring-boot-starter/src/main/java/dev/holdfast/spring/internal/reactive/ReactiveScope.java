package dev.holdfast.spring.internal.reactive;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLostException;
import dev.holdfast.lock.LeaseState;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.internal.hooks.ThreadOwner;
import dev.holdfast.spring.internal.OptionalLibraries;
import dev.holdfast.spring.internal.cache.BackgroundWrites;
import dev.holdfast.spring.internal.method.LockedMethod;
import dev.holdfast.spring.internal.scope.ReactiveBinding;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import reactor.core.Disposable;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;
import reactor.util.context.ContextView;

/**
 * The locks of one subscription to an annotated method. Nested calls find the scope in the Reactor context.
 *
 * <p>The locks are released when the last user has left. Besides the subscription, the users are the running method or
 * coroutine, its transaction and nested calls, all of which can outlast a cancellation.
 */
final class ReactiveScope {
    record Key(LockClient client, String name) {}

    /** A lease, the scope that acquired it, and the signal of its loss. */
    record Hold(ReactiveScope owner, Lease lease, int permits, Mono<Void> lost) {}

    private final LockedMethod method;
    private final @Nullable ReactiveScope parent;
    private final boolean inTransaction;
    private final Map<Key, Hold> kept;
    private final Map<Key, Hold> holds = new ConcurrentHashMap<>();
    private final AtomicInteger users = new AtomicInteger(1);
    private final Sinks.Empty<Void> lost = Sinks.empty();
    private final Sinks.Empty<Void> subscriptionEnded = Sinks.empty();
    private final Mono<Void> endAroundTransaction;

    /** The stage of every {@code callAsync} body of this scope. */
    private final CompletableFuture<@Nullable Void> unused = new CompletableFuture<>();

    /** The new exclusive locks for which the caller's transaction has not been checked yet. */
    private final Queue<String> newLocks = new ConcurrentLinkedQueue<>();

    private volatile Mono<Void> released = Mono.empty();

    /** Whether work may have taken effect, so that a retry could repeat it. */
    private volatile boolean committed;

    private volatile boolean joinedWritingTransaction;
    private volatile boolean committing;
    private volatile boolean passedCommitCheck;
    private volatile boolean stoppedByLoss;
    private boolean started;
    private boolean cancelled;
    private boolean ended;
    private boolean runsWithoutTransaction;

    ReactiveScope(LockedMethod method, ContextView context) {
        this.method = method;
        ReactiveScope enclosing = context.getOrDefault(ReactiveScope.class, null);
        parent = enclosing != null && use(enclosing) ? enclosing : null;
        kept = OptionalLibraries.TRANSACTIONS ? ReactiveTransactions.keptLocks(context) : new ConcurrentHashMap<>();
        inTransaction = OptionalLibraries.TRANSACTIONS && ReactiveTransactions.isActive(context);
        if (inTransaction) {
            endAroundTransaction = parent == null ? Mono.never() : parent.endAroundTransaction;
        } else {
            endAroundTransaction = subscriptionEnded.asMono();
        }
    }

    /** Keeps the other scope's locks for as long as this scope has users, unless they have been released. */
    private boolean use(ReactiveScope other) {
        boolean retained = other.retain();
        if (retained) {
            var ignored = unused.thenRun(() -> awaitAtRelease(other.release()));
        }
        return retained;
    }

    private synchronized void awaitAtRelease(Mono<Void> release) {
        released = released.and(release);
    }

    /** Reenters or acquires one lock. */
    Mono<Void> acquire(LockRequest request) {
        Key key = new Key(method.client(), request.name());
        Hold held = parent == null ? null : parent.find(key);
        held = held == null ? takeKept(key) : held;
        if (held != null && use(held.owner())) {
            add(key, held);
            method.requireSamePermits(request, held.permits());
            method.requireNoUpgrade(request, held.lease().isShared());
            return Mono.empty();
        }
        Sinks.Empty<Void> callEnded = Sinks.empty();
        return Mono.create(granted -> {
            CompletableFuture<?> call = key.client().callAsync(refusingBlockingReentry(request, key), lease -> {
                long grantedAtNanos = System.nanoTime();
                awaitAtRelease(callEnded.asMono());
                Sinks.Empty<Void> leaseLost = Sinks.empty();
                Hold hold = new Hold(this, lease, method.permits(), leaseLost.asMono());
                add(key, hold);
                if (inTransaction && lease.isShared()) {
                    // A second lease for this transaction could wait behind a writer that waits for this one.
                    kept.put(key, hold);
                }
                if (inTransaction && !lease.isShared() && method.permits() == 1) {
                    newLocks.add(key.name());
                }
                lease.onLost(loss -> leaseLost.tryEmitEmpty());
                granted.success();
                return BackgroundWrites.after(unused, grantedAtNanos);
            });
            granted.onCancel(() -> call.cancel(false));
            var ignored = call.whenComplete((result, failure) -> {
                if (failure != null && !call.isCancelled() && !holds.containsKey(key)) {
                    granted.error(failure);
                }
                callEnded.tryEmitEmpty();
            });
        });
    }

    /** Makes a thread's reentrant request inside the method fail, instead of waiting for the method's own lock. */
    private LockRequest refusingBlockingReentry(LockRequest request, Key key) {
        ThreadOwner owner = thread -> {
            Hold hold = holds.get(key);
            if (hold != null && ReactiveBinding.isInReactiveCall(hold.lease())) {
                throw new IllegalStateException(
                        "Cannot reenter " + request + " through reentrant() or asLock(), because a"
                                + " reactive method holds it and belongs to no thread; use a nested reactive method with"
                                + " @DistributedLock");
            }
            return false;
        };
        return request.isShared() || method.permits() > 1 ? request : request.owner(owner);
    }

    /** Removes an exclusive lock from the map, so that concurrent calls of one transaction cannot reenter it together. */
    private @Nullable Hold takeKept(Key key) {
        Hold hold = kept.get(key);
        return hold == null || hold.lease().isShared() || kept.remove(key, hold) ? hold : null;
    }

    /** Returns whether this call, an enclosing call or the caller's transaction holds the lock shared. */
    boolean holdsShared(LockClient client, String name) {
        Key key = new Key(client, name);
        Hold hold = find(key);
        hold = hold == null ? kept.get(key) : hold;
        return hold != null && hold.lease().isShared() && hold.owner().users.get() > 0;
    }

    private void add(Key key, Hold hold) {
        holds.put(key, hold);
        Disposable watch = hold.lost().subscribe(null, null, lost::tryEmitEmpty);
        subscriptionEnded.asMono().subscribe(null, null, watch::dispose);
    }

    private @Nullable Hold find(Key key) {
        Hold own = holds.get(key);
        return own != null || parent == null ? own : parent.find(key);
    }

    ReactiveBinding binding() {
        return new ReactiveBinding(holds.keySet().stream().map(Key::name).toList(), this::lease, this::holdsShared);
    }

    private @Nullable Lease lease(String name) {
        Hold own = holds.get(new Key(method.client(), name));
        return own != null ? own.lease() : parent == null ? null : parent.lease(name);
    }

    /**
     * Completes when a lease that this scope has acquired or reentered is lost. Once the commit has begun, its check
     * decides instead, because a cancellation could hide a successful commit from the caller.
     */
    Mono<Void> lost() {
        return lost.asMono()
                .then(Mono.defer(() -> committing ? Mono.never() : Mono.fromRunnable(() -> stoppedByLoss = true)));
    }

    /** Completes at the end of the annotated subscription inside which the transaction began, if there is one. */
    Mono<Void> endAroundTransaction() {
        return endAroundTransaction;
    }

    void ensureHeld() {
        holds.values().forEach(hold -> hold.lease().ensureHeld());
        if (parent != null) {
            parent.ensureHeld();
        }
    }

    /** Returns the holds of this call and the enclosing ones. */
    Stream<Map.Entry<Key, Hold>> allHolds() {
        return Stream.concat(holds.entrySet().stream(), parent == null ? Stream.empty() : parent.allHolds());
    }

    /** A commit has had its own check, so an exception after finished work could only cause a repetition. */
    private boolean reportsLoss() {
        return !passedCommitCheck || stoppedByLoss;
    }

    void ensureHeldAfterWork() {
        if (reportsLoss()) {
            ensureHeld();
        }
    }

    /** Throws for a lost lease, but not for a released one. Only the release finds a loss since the last renewal. */
    void ensureNotLost() {
        for (Hold hold : holds.values()) {
            if (reportsLoss() && hold.lease().state() == LeaseState.LOST) {
                hold.lease().ensureHeld();
            }
        }
    }

    /** Records that all locks are granted. Returns whether the work may start. */
    synchronized boolean start() {
        started = !cancelled;
        return started;
    }

    /**
     * Records a cancellation, and returns whether running work could still finish. It cannot without an enclosing call's
     * lock, nor in a caller's transaction, which the cancellation rolls back.
     */
    synchronized boolean cancel() {
        cancelled = true;
        return started && !ended && !inTransaction && isHeld();
    }

    /** Returns whether the method has begun, and no transaction of its own or of its caller can undo its work. */
    synchronized boolean runsWithoutTransaction() {
        return runsWithoutTransaction;
    }

    synchronized boolean isCancelled() {
        return cancelled;
    }

    private boolean isHeld() {
        return holds.values().stream().allMatch(hold -> hold.lease().isHeld()) && (parent == null || parent.isHeld());
    }

    /**
     * Adds the method as a user, unless the subscription has ended. A caller's transaction completes only after that
     * end, so the monitor keeps the scope from joining a transaction that would never release it.
     */
    synchronized boolean enter(ContextView context, Predicate<String> ignoredByTransactions) {
        if (ended) {
            return false;
        }
        committing = false;
        runsWithoutTransaction = !(OptionalLibraries.TRANSACTIONS && ReactiveTransactions.isActive(context));
        ensureHeld();
        if (OptionalLibraries.R2DBC) {
            newLocks.stream()
                    .filter(ignoredByTransactions.negate())
                    .findFirst()
                    .ifPresent(name -> R2dbcSnapshots.requireNone(name, context));
            newLocks.clear();
        }
        if (OptionalLibraries.TRANSACTIONS && ReactiveTransactions.join(this, context)) {
            joinedWritingTransaction = true;
        } else {
            markCommitted();
        }
        return retain();
    }

    /** Records that a rollback may not undo all work under the locks. */
    void markCommitted() {
        committed = true;
        if (parent != null) {
            parent.markCommitted();
        }
    }

    boolean isCommitted() {
        return committed;
    }

    void beginCommit() {
        committing = true;
    }

    /** Records that a read-write transaction has passed its check, and is about to commit. */
    void passCommitCheck() {
        committed = true;
        passedCommitCheck = true;
        if (parent != null) {
            parent.passCommitCheck();
        }
    }

    /** Returns the loss, marked with what is known about the work in this scope. */
    synchronized LeaseLostException withOutcome(LeaseLostException loss) {
        if (committed) {
            return loss.asCommitted();
        }
        // A caller's transaction is still open, but cannot commit with a lost lease.
        boolean rolledBack = !started || (joinedWritingTransaction && (!inTransaction || !isHeld()));
        return rolledBack ? loss.asRolledBack() : loss;
    }

    /** Ends the subscription. The later calls of a transaction may reenter the locks that no running work needs. */
    Mono<Void> end(boolean workStopped) {
        synchronized (this) {
            ended = true;
        }
        subscriptionEnded.tryEmitEmpty();
        Mono<Void> release = release();
        holds.forEach((key, hold) -> {
            if (workStopped && hold.owner().users.get() > 0 && (parent == null || parent.find(key) == null)) {
                kept.put(key, hold);
            }
        });
        return release;
    }

    boolean retain() {
        return users.getAndUpdate(count -> count == 0 ? 0 : count + 1) > 0;
    }

    /** Removes a user at once. For the last user, the result completes after the release. */
    Mono<Void> release() {
        if (users.decrementAndGet() > 0) {
            return Mono.empty();
        }
        unused.complete(null);
        return released;
    }
}
