package dev.holdfast.spring.internal.reactive;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLostException;
import dev.holdfast.lock.LockClient;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import org.springframework.core.Ordered;
import org.springframework.transaction.reactive.TransactionContext;
import org.springframework.transaction.reactive.TransactionSynchronization;
import org.springframework.transaction.reactive.TransactionSynchronizationManager;
import reactor.core.Disposable;
import reactor.core.Disposables;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;
import reactor.util.context.ContextView;

/**
 * Makes a reactive transaction keep a scope's locks until it completes, and roll back if a lease is lost.
 *
 * <p>A {@link TransactionContext} is not thread-safe, and concurrent calls are granted their locks on different threads.
 *
 * <p>Spring does not always call {@link #afterCompletion}, so {@link #afterCommit} and {@link #suspend} release too.
 */
final class ReactiveTransactions implements TransactionSynchronization, Ordered {
    private final ReactiveScope scope;
    private final TransactionSynchronizationManager manager;
    private final AtomicBoolean released = new AtomicBoolean();
    private volatile boolean committing;
    private volatile Disposable suspension = Disposables.disposed();

    private ReactiveTransactions(ReactiveScope scope, TransactionSynchronizationManager manager) {
        this.scope = scope;
        this.manager = manager;
    }

    static boolean isActive(ContextView context) {
        TransactionContext transaction = context.getOrDefault(TransactionContext.class, null);
        return transaction != null && transaction.isActualTransactionActive();
    }

    /** Joins the transaction in which the method runs. Returns whether a rollback can undo the method's writes. */
    static boolean join(ReactiveScope scope, ContextView context) {
        TransactionContext transaction = context.getOrDefault(TransactionContext.class, null);
        if (transaction == null) {
            return false;
        }
        synchronized (transaction) {
            var manager = new TransactionSynchronizationManager(transaction);
            if (!manager.isSynchronizationActive() || !manager.isActualTransactionActive()) {
                return false;
            }
            manager.registerSynchronization(new ReactiveTransactions(scope, manager));
            return scope.retain() && !manager.isCurrentTransactionReadOnly();
        }
    }

    /** Returns the locks that earlier calls have left to the caller's transaction. Some may have been released since. */
    @SuppressWarnings("unchecked")
    static Map<ReactiveScope.Key, ReactiveScope.Hold> keptLocks(ContextView context) {
        TransactionContext transaction = context.getOrDefault(TransactionContext.class, null);
        if (transaction == null) {
            return new ConcurrentHashMap<>();
        }
        synchronized (transaction) {
            return (Map<ReactiveScope.Key, ReactiveScope.Hold>)
                    transaction.getResources().computeIfAbsent(ReactiveScope.class, key -> new ConcurrentHashMap<>());
        }
    }

    @Override
    public int getOrder() {
        return HIGHEST_PRECEDENCE;
    }

    /** A transaction that is cancelled while it is suspended can roll back without calling its synchronizations. */
    @Override
    public Mono<Void> suspend() {
        if (!committing) {
            // The work that runs meanwhile can commit unseen.
            scope.markCommitted();
            suspension = scope.endAroundTransaction().subscribe(null, null, () -> {
                var unused = release();
            });
        }
        return Mono.empty();
    }

    @Override
    public Mono<Void> resume() {
        suspension.dispose();
        return Mono.empty();
    }

    /** The first synchronization of a read-write transaction checks all its scopes, so that they share one wait. */
    @Override
    public Mono<Void> beforeCommit(boolean readOnly) {
        if (readOnly) {
            committing = true;
            return Mono.<Void>fromRunnable(scope::ensureHeldAfterWork)
                    .onErrorMap(LeaseLostException.class, scope::withOutcome);
        }
        return Mono.defer(() -> {
            if (committing) {
                return Mono.empty();
            }
            List<ReactiveScope> scopes = manager.getSynchronizations().stream()
                    .filter(ReactiveTransactions.class::isInstance)
                    .map(each -> ((ReactiveTransactions) each).beginCommit())
                    .toList();
            return Mono.<Void>fromRunnable(() -> confirm(scopes)).subscribeOn(Schedulers.boundedElastic());
        });
    }

    private ReactiveScope beginCommit() {
        committing = true;
        scope.beginCommit();
        return scope;
    }

    /** Asks the servers for the leases, which blocks, and then checks them. */
    private static void confirm(List<ReactiveScope> scopes) {
        Map<LockClient, Set<Lease>> leases = new HashMap<>();
        scopes.stream()
                .flatMap(ReactiveScope::allHolds)
                .forEach(hold -> leases.computeIfAbsent(hold.getKey().client(), client -> new HashSet<>())
                        .add(hold.getValue().lease()));
        leases.forEach(LockClient::confirm);
        try {
            scopes.forEach(ReactiveScope::ensureHeld);
        } catch (LeaseLostException loss) {
            throw scopes.stream().anyMatch(ReactiveScope::isCommitted) ? loss.asCommitted() : loss.asRolledBack();
        }
        scopes.forEach(ReactiveScope::passCommitCheck);
    }

    /** Runs before the other synchronizations, because Spring skips all remaining callbacks if one of them fails. */
    @Override
    public Mono<Void> afterCommit() {
        return Mono.defer(this::release);
    }

    @Override
    public Mono<Void> afterCompletion(int status) {
        return Mono.defer(this::release);
    }

    private Mono<Void> release() {
        return released.getAndSet(true) ? Mono.empty() : scope.release();
    }
}
