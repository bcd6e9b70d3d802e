package dev.holdfast.spring.internal.transaction;

import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.spi.support.GrantObserver;
import dev.holdfast.spring.internal.StarterLog;
import dev.holdfast.spring.internal.scope.OpenTransaction;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** Warns if a transaction commits after a lock that it took from the client, without the annotation, was released. */
public final class EarlyReleases implements GrantObserver {
    /** Matches the name that {@code @Transactional} gives a transaction, also for the mangled methods of Kotlin. */
    private static final Pattern METHOD_NAME =
            Pattern.compile("\\S+\\.\\p{javaJavaIdentifierStart}[\\p{javaJavaIdentifierPart}-]*");

    /** Bounds the memory of a long transaction. One released lock suffices for the warning. */
    private static final int MAX_WATCHED_GRANTS = 100;

    private final Map<OpenTransaction, Watch> watches = new ConcurrentHashMap<>();
    private final Set<String> warnedMethods = ConcurrentHashMap.newKeySet();

    @Override
    public void granted(String name, BooleanSupplier released) {
        if (TransactionSynchronizationManager.isActualTransactionActive()
                && TransactionSynchronizationManager.isSynchronizationActive()
                && !TransactionSynchronizationManager.isCurrentTransactionReadOnly()) {
            OpenTransaction.active().stream()
                    .findFirst()
                    .ifPresent(innermost ->
                            watches.computeIfAbsent(innermost, this::watch).add(new Grant(name, released)));
        }
    }

    private Watch watch(OpenTransaction transaction) {
        Watch watch = new Watch(transaction);
        TransactionSynchronizationManager.registerSynchronization(watch);
        return watch;
    }

    private record Grant(String name, BooleanSupplier released) {
        boolean isReleased() {
            return released.getAsBoolean();
        }
    }

    /** The locks that were granted in one transaction. */
    private final class Watch implements TransactionSynchronization {
        private final OpenTransaction transaction;
        private final @Nullable String transactionName = TransactionSynchronizationManager.getCurrentTransactionName();
        private final List<Grant> grants = new ArrayList<>();
        private @Nullable String releasedEarly;

        Watch(OpenTransaction transaction) {
            this.transaction = transaction;
        }

        void add(Grant grant) {
            if (grants.size() < MAX_WATCHED_GRANTS) {
                grants.add(grant);
            }
        }

        /** Excuses the held locks, whose work runs in another transaction, as with REQUIRES_NEW. */
        @Override
        public void suspend() {
            grants.removeIf(grant -> !grant.isReleased());
        }

        @Override
        public void beforeCompletion() {
            releasedEarly = grants.stream()
                    .filter(Grant::isReleased)
                    .map(Grant::name)
                    .findFirst()
                    .orElse(null);
        }

        @Override
        public void afterCompletion(int status) {
            watches.remove(transaction);
            if (releasedEarly != null && status == STATUS_COMMITTED) {
                // A lambda's class name, as in a poller's transaction, ends with an address that changes at each start.
                warnOnce(method().replaceFirst("\\$\\$Lambda[^.]*", ""), releasedEarly);
            }
        }

        private String method() {
            return transactionName != null
                            && METHOD_NAME.matcher(transactionName).matches()
                    ? transactionName
                    : committingMethod();
        }
    }

    /** Returns the caller of a {@code TransactionTemplate}, whose transactions have no name. */
    private static String committingMethod() {
        return StackWalker.getInstance()
                .walk(frames -> frames.map(frame -> frame.getClassName() + "." + frame.getMethodName())
                        .filter(method -> !method.startsWith(EarlyReleases.class.getName())
                                && !method.startsWith("org.springframework.transaction."))
                        .findFirst())
                .orElseThrow();
    }

    private void warnOnce(String method, String lock) {
        if (warnedMethods.add(method)) {
            StarterLog.warnOfMethod(
                    "early-release",
                    method,
                    "The transaction of " + method + " committed after " + LockRequest.of(lock) + ", which was acquired"
                            + " inside it, had been released. The next holder does not see the uncommitted writes, and"
                            + " can repeat or overwrite them. Move the lock call outside the transaction; for"
                            + " @SchedulerLock, @EnableSchedulerLock(order = 0) does that. If a framework such as Spring"
                            + " Batch begins the transaction, run it at READ COMMITTED, and replace the calls by one"
                            + " @DistributedLock method that names all of its locks. If the lock protects no write of"
                            + " this transaction");
        }
    }
}
