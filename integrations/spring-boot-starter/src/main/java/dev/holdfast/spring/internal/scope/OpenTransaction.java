package dev.holdfast.spring.internal.scope;

import dev.holdfast.lock.LeaseLostException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.WeakHashMap;
import java.util.concurrent.ConcurrentLinkedDeque;
import org.jspecify.annotations.Nullable;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionManager;
import org.springframework.transaction.support.ResourceTransactionManager;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * A physical transaction and the lock scopes that it keeps until it ends.
 *
 * <p>A thread can write in several transactions at once, one per manager, but Spring's synchronization shows only the
 * innermost. This class therefore lists all transactions of a thread.
 */
public final class OpenTransaction implements TransactionSynchronization {
    private static final ThreadLocal<@Nullable Deque<OpenTransaction>> ON_THREAD = new ThreadLocal<>();

    /** Passes a loss to the manager's listener, because Spring only logs an exception of {@link #afterCompletion}. */
    private static final Map<TransactionExecution, LeaseLostException> LOST_AT_RELEASE =
            Collections.synchronizedMap(new WeakHashMap<>());

    // The deques are concurrent because a JTA transaction can complete on another thread. Both are newest first.
    private final Deque<OpenTransaction> thread =
            Objects.requireNonNullElseGet(ON_THREAD.get(), ConcurrentLinkedDeque::new);
    private final Deque<LockScope> scopes = new ConcurrentLinkedDeque<>();

    /** The guards' checks for the commit. Only the thread of a JDBC or JPA transaction adds any. */
    private final List<Runnable> commitChecks = new ArrayList<>();

    /** Serves the commits of inner transactions, which can be as many as the scopes. */
    private final LeaseWatch watch = new LeaseWatch();

    private final @Nullable TransactionManager manager;
    private final @Nullable TransactionExecution execution;
    private final @Nullable Object resource;
    private final boolean readOnly;
    private final boolean synchronizing = TransactionSynchronizationManager.isSynchronizationActive();
    private final @Nullable Integer declaredIsolation =
            TransactionSynchronizationManager.getCurrentTransactionIsolationLevel();

    private volatile boolean synchronizationSuspended;
    private volatile boolean committed;
    private volatile boolean innerCommittedUnderLock;

    private OpenTransaction(@Nullable TransactionManager manager, @Nullable TransactionExecution execution) {
        this.manager = manager;
        this.execution = execution;
        resource = boundResource(manager);
        readOnly = execution == null
                ? TransactionSynchronizationManager.isCurrentTransactionReadOnly()
                : execution.isReadOnly();
    }

    /** Adds the transaction that has just begun on the current thread. */
    public static OpenTransaction begun(
            @Nullable TransactionManager manager, @Nullable TransactionExecution execution) {
        OpenTransaction transaction = new OpenTransaction(manager, execution);
        transaction.thread.push(transaction);
        ON_THREAD.set(transaction.thread);
        if (transaction.synchronizing) {
            TransactionSynchronizationManager.registerSynchronization(transaction);
        }
        return transaction;
    }

    public static Optional<OpenTransaction> of(TransactionExecution execution) {
        return onThread().stream()
                .filter(transaction -> execution.equals(transaction.execution))
                .findFirst();
    }

    /** Returns the transactions in which the current thread can write. */
    public static List<OpenTransaction> active() {
        if (TransactionSynchronizationManager.isSynchronizationActive()
                && TransactionSynchronizationManager.isActualTransactionActive()
                && onThread().stream().noneMatch(each -> each.synchronizing && !each.synchronizationSuspended)) {
            // No listener has seen this transaction begin, because its manager is not a bean of this context.
            begun(null, null);
        }
        return onThread().stream().filter(OpenTransaction::isActive).toList();
    }

    private static List<OpenTransaction> onThread() {
        Deque<OpenTransaction> transactions = ON_THREAD.get();
        return transactions == null ? List.of() : List.copyOf(transactions);
    }

    /** Returns the connection holder or entity manager holder that the manager has bound to the current thread. */
    public static @Nullable Object boundResource(@Nullable TransactionManager manager) {
        return manager instanceof ResourceTransactionManager local
                ? TransactionSynchronizationManager.getResource(local.getResourceFactory())
                : null;
    }

    /** Another manager's transaction suspends the synchronization too, so only the resource shows a real suspension. */
    private boolean isActive() {
        return !committed && (resource == null ? !synchronizationSuspended : resource.equals(boundResource(manager)));
    }

    /** Returns whether the transaction has not completed. It may be suspended. */
    public boolean isOpen() {
        return !committed && thread.contains(this);
    }

    public boolean belongsTo(@Nullable TransactionManager other) {
        return other != null && other.equals(manager);
    }

    public @Nullable TransactionManager manager() {
        return manager;
    }

    public boolean isReadOnly() {
        return readOnly;
    }

    /** Returns the JDBC isolation level that the transaction asked for, or null if it runs at the default level. */
    public @Nullable Integer declaredIsolation() {
        return declaredIsolation;
    }

    public @Nullable Object resource() {
        return resource;
    }

    /** Returns whether this or an enclosing transaction keeps a lock. */
    public boolean isUnderLock() {
        return thread.stream().anyMatch(OpenTransaction::keepsLocks);
    }

    private boolean keepsLocks() {
        return !scopes.isEmpty();
    }

    public boolean keeps(LockScope scope) {
        return scopes.contains(scope);
    }

    public void keep(LockScope scope) {
        scope.transactionJoined(readOnly);
        scope.guard().transactionJoined(this);
        if (innerCommittedUnderLock) {
            scope.transactionCommitted();
        }
        scopes.push(scope);
        watch.addAll(scope.leases());
    }

    /** Checks the leases that this transaction and the enclosing ones keep. */
    public void ensureHeld() {
        reportingOutcome(() -> scopes.forEach(LockScope::ensureHeld));
        for (OpenTransaction enclosing : thread) {
            if (enclosing != this) {
                enclosing.reportingOutcome(enclosing.watch::ensureHeld);
            }
        }
    }

    public void addCommitCheck(Runnable check) {
        commitChecks.add(check);
    }

    /** Runs the guards' checks once, as the last step before the commit. */
    public void runCommitChecks() {
        reportingOutcome(() -> commitChecks.forEach(Runnable::run));
        commitChecks.clear();
    }

    private void reportingOutcome(Runnable check) {
        try {
            check.run();
        } catch (LeaseLostException loss) {
            throw hasCommittedWork() ? loss.asCommitted() : loss;
        }
    }

    private boolean hasCommittedWork() {
        return innerCommittedUnderLock || scopes.stream().anyMatch(LockScope::isCommitted);
    }

    /** Releases the scopes, newest first. Only the first call has an effect. */
    public void end(boolean rolledBack) {
        thread.remove(this);
        Deque<OpenTransaction> current = ON_THREAD.get();
        if (current != null && current.isEmpty()) {
            ON_THREAD.remove();
        }
        if (!rolledBack) {
            markCommitted();
        }
        boolean workCommitted = hasCommittedWork();
        for (LockScope scope = scopes.poll(); scope != null; scope = scopes.poll()) {
            scope.transactionEnded();
            // A method or future that still uses the scope reports the loss itself.
            if (!rolledBack && execution != null && scope.isReleased()) {
                try {
                    scope.ensureNotLost();
                } catch (LeaseLostException loss) {
                    LOST_AT_RELEASE.put(execution, workCommitted ? loss.asCommitted() : loss);
                }
            }
        }
    }

    /** Throws if a lease that the committed transaction has released was lost. */
    public static void ensureNotLost(TransactionExecution execution) {
        LeaseLostException loss = LOST_AT_RELEASE.remove(execution);
        if (loss != null) {
            throw loss;
        }
    }

    private void markCommitted() {
        committed = true;
        if (!readOnly) {
            scopes.forEach(LockScope::transactionCommitted);
            for (OpenTransaction enclosing : thread) {
                if (enclosing != this && enclosing.keepsLocks()) {
                    enclosing.innerCommittedUnderLock = true;
                }
            }
        }
    }

    @Override
    public void suspend() {
        synchronizationSuspended = true;
    }

    @Override
    public void resume() {
        synchronizationSuspended = false;
    }

    /** Checks the leases. This is the only check of a transaction whose manager has no listener. */
    @Override
    public void beforeCommit(boolean readOnly) {
        ensureHeld();
    }

    @Override
    public void afterCommit() {
        markCommitted();
    }

    /** Counts an unknown outcome as a commit, because a retry could repeat the work. */
    @Override
    public void afterCompletion(int status) {
        end(status == STATUS_ROLLED_BACK);
    }
}
