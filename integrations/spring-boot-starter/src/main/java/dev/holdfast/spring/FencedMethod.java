package dev.holdfast.spring;

import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockTimeoutException;
import dev.holdfast.spring.internal.connection.HoldfastProperties;
import java.lang.reflect.Method;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.NoSuchBeanDefinitionException;
import org.springframework.util.function.SingletonSupplier;

/** Finds the database of a method with {@link DistributedLock#fenced}, and claims the fences of its calls. */
final class FencedMethod {
    private static final System.Logger LOG = System.getLogger(FencedMethod.class.getPackageName());

    private final Method method;
    private final Supplier<FencedDatabase> database;
    private final AtomicBoolean warnedAboutNoTransaction = new AtomicBoolean();
    private final AtomicBoolean warnedAboutSnapshot = new AtomicBoolean();

    FencedMethod(Method method, Class<?> targetClass, HoldfastProperties properties, BeanFactory beans) {
        this.method = method;
        database = SingletonSupplier.of(() -> findDatabase(targetClass, properties, beans))::obtain;
    }

    private FencedDatabase findDatabase(Class<?> targetClass, HoldfastProperties properties, BeanFactory beans) {
        try {
            FencedDatabase found = new FencedDatabase(CallerTransactions.managerOf(method, targetClass, beans));
            found.initialize(properties.initializeFenceSchema());
            return found;
        } catch (NoSuchBeanDefinitionException e) {
            throw LockedMethods.refusal(
                    method,
                    "fenced = true needs one transaction manager; define one, make one primary, or name one in"
                            + " @Transactional (" + e.getMessage() + ")");
        } catch (IllegalArgumentException e) {
            throw LockedMethods.refusal(method, String.valueOf(e.getMessage()));
        }
    }

    /** Checks the transaction manager and prepares the table, unless a call has done so already. */
    void prepare() {
        var unused = database.get();
    }

    /** Returns a new owner, or that of the scope to reenter. A late claim would not cover that scope's reads. */
    FencedOwner owner(LockedMethod settings, LockRequest request, @Nullable LockScope holder) {
        if (holder == null) {
            return new FencedOwner(settings, request, database.get());
        }
        if (holder.owner(request.name()) instanceof FencedOwner owner
                && owner.database().isSameAs(database.get())) {
            return owner;
        }
        throw new IllegalStateException(LockedMethod.describe(method) + " has fenced = true, but its caller or its"
                + " transaction holds " + holder.lease(request.name()) + " without a fence on the same database; set"
                + " fenced = true on the method that takes the lock first");
    }

    /** Throws if the caller's finished transaction is on the fenced database, where writes would commit unchecked. */
    void refuseFinishedTransaction() {
        if (database.get().hasBoundConnection()) {
            throw new IllegalStateException(LockedMethod.describe(method) + " has fenced = true, but would join a"
                    + " transaction that has ended, as in an AFTER_COMMIT listener; give the method or the listener"
                    + " @Transactional(propagation = REQUIRES_NEW)");
        }
    }

    /** Claims the scope's fences within the rest of the wait limit. Returns false if the method is to be skipped. */
    boolean claim(LockScope scope, LockedMethod settings, long startedAtNanos) {
        OpenTransaction caller = OpenTransaction.active().stream()
                .filter(transaction ->
                        transaction.keeps(scope) && database.get().runs(transaction))
                .findFirst()
                .orElse(null);
        try {
            for (FencedOwner owner : scope.fencedOwners()) {
                owner.claim(
                        scope, caller, Duration.ofNanos(settings.waitNanos() - (System.nanoTime() - startedAtNanos)));
            }
        } catch (LockTimeoutException busy) {
            // A failed statement can abort the caller's transaction, which a silent skip would hide.
            if (settings.skipIfBusy() && caller == null) {
                return false;
            }
            throw busy;
        }
        if (caller != null && scope.fencedOwners().stream().anyMatch(owner -> owner.isClaimedBy(scope))) {
            warnIfSnapshotCanBeStale();
        }
        scope.ensureHeld();
        return true;
    }

    private void warnIfSnapshotCanBeStale() {
        if (!warnedAboutSnapshot.get() && database.get().readsSnapshot()) {
            warnOnce(
                    warnedAboutSnapshot,
                    "the call joins a transaction at REPEATABLE READ. If that transaction has read"
                            + " anything, the method sees the data from before the lock, and can lose updates despite the"
                            + " fence. Name the lock on the outermost transactional method, or use READ COMMITTED");
        }
    }

    void warnIfNothingWasFenced(LockScope scope) {
        if (!scope.hadFencedTransaction()) {
            warnOnce(
                    warnedAboutNoTransaction,
                    "fenced = true protected nothing, because the call ran no read-write transaction on the fenced"
                            + " database. Add @Transactional");
        }
    }

    private void warnOnce(AtomicBoolean warned, String problem) {
        if (!warned.getAndSet(true)) {
            LOG.log(
                    System.Logger.Level.WARNING,
                    "@DistributedLock on " + LockedMethod.describe(method) + ": " + problem
                            + ". This warning is logged once per method");
        }
    }
}
