package dev.holdfast.spring.internal.transaction;

import dev.holdfast.lock.LockRequest;
import dev.holdfast.spring.internal.method.LockedMethod;
import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Method;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.core.annotation.MergedAnnotation;
import org.springframework.core.annotation.MergedAnnotations;
import org.springframework.core.annotation.MergedAnnotations.SearchStrategy;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/**
 * Refuses a new lock in a caller's {@code @DSTransactional} of baomidou's dynamic-datasource.
 *
 * <p>Such a transaction cannot keep the lock safely: a callback that throws before its commit prevents the rollback too.
 */
final class DynamicDataSourceTransactions {
    private static final String CONTEXT = "com.baomidou.dynamic.datasource.tx.TransactionContext";
    private static final String ANNOTATION = "com.baomidou.dynamic.datasource.annotation.DSTransactional";
    private static final Set<String> SUSPENDING = Set.of("REQUIRES_NEW", "NOT_SUPPORTED");
    private static final @Nullable Method TRANSACTION_ID = findTransactionId();

    private DynamicDataSourceTransactions() {}

    private static @Nullable Method findTransactionId() {
        ClassLoader loader = LockedMethod.class.getClassLoader();
        return ClassUtils.isPresent(CONTEXT, loader)
                ? ReflectionUtils.findMethod(ClassUtils.resolveClassName(CONTEXT, loader), "getXID")
                : null;
    }

    /** Throws if the method would release the lock before the commit of the thread's transaction. */
    static void requireNone(String lock, LockedMethod method) {
        if (isActive() && !suspends(method)) {
            throw refusal(
                    LockRequest.of(lock) + " for " + LockedMethod.describe(method.method()),
                    "Add this @DistributedLock to the method that begins that transaction");
        }
    }

    /** Throws if the thread, which has taken this lock from a client, is in such a transaction. */
    static void requireNone(String lock) {
        if (isActive()) {
            throw refusal(LockRequest.of(lock).toString(), "Take the lock before that transaction begins");
        }
    }

    private static boolean isActive() {
        return TRANSACTION_ID != null && ReflectionUtils.invokeMethod(TRANSACTION_ID, null) != null;
    }

    private static IllegalStateException refusal(String request, String remedy) {
        return new IllegalStateException(
                "Cannot acquire " + request + " inside a caller's @DSTransactional, because the lock"
                        + " would be released before the commit. " + remedy);
    }

    private static boolean suspends(LockedMethod method) {
        return Stream.<AnnotatedElement>of(method.method(), method.targetClass())
                .map(element -> MergedAnnotations.from(element, SearchStrategy.TYPE_HIERARCHY)
                        .get(ANNOTATION))
                .filter(MergedAnnotation::isPresent)
                .findFirst()
                .flatMap(annotation -> annotation.getValue("propagation"))
                .filter(propagation -> SUSPENDING.contains(propagation.toString()))
                .isPresent();
    }
}
