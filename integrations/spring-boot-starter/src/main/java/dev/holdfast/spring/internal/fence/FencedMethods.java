package dev.holdfast.spring.internal.fence;

import dev.holdfast.spring.DistributedLock;
import dev.holdfast.spring.internal.OptionalLibraries;
import dev.holdfast.spring.internal.connection.HoldfastProperties;
import dev.holdfast.spring.internal.method.LockedMethod;
import dev.holdfast.spring.internal.method.LockedMethods;
import dev.holdfast.spring.internal.scope.CallGuard;
import dev.holdfast.spring.internal.transaction.CallerTransactions;
import java.lang.reflect.Method;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.NoSuchBeanDefinitionException;
import org.springframework.core.env.Environment;
import org.springframework.util.function.SingletonSupplier;

/** Finds the database of each method with {@link DistributedLock#fenced}, and creates the guards of its calls. */
public final class FencedMethods {
    private final HoldfastProperties properties;
    private final BeanFactory beans;
    private final @Nullable CallerTransactions transactions;

    /** The values are lazy, because finding a database can create beans that have fenced methods. */
    private final Map<LockedMethod, SingletonSupplier<FencedDatabase>> databases = new ConcurrentHashMap<>();

    public FencedMethods(Environment environment, BeanFactory beans) {
        properties = new HoldfastProperties(environment);
        this.beans = beans;
        transactions = OptionalLibraries.TRANSACTIONS ? new CallerTransactions(beans) : null;
    }

    /** Checks a fenced method's transaction manager and prepares the table, unless a call has done so already. */
    public void prepare(LockedMethod method) {
        if (method.isFenced()) {
            var unused = database(method);
        }
    }

    /** Returns the guard for a new call. Refuses a call whose writes would commit unchecked. */
    public CallGuard guard(LockedMethod method) {
        if (!method.isFenced()) {
            return CallGuard.NONE;
        }
        FencedDatabase database = database(method);
        if (transactions != null
                && transactions.joinsFinished(method.method(), method.targetClass())
                && database.hasBoundConnection()) {
            throw new IllegalStateException(
                    LockedMethod.describe(method.method()) + " has fenced = true, but would join a"
                            + " transaction that has ended, as in an AFTER_COMMIT listener; give the method or the listener"
                            + " @Transactional(propagation = REQUIRES_NEW)");
        }
        return new FencedCall(
                method,
                database,
                transactions != null && transactions.declaresWriting(method.method(), method.targetClass()));
    }

    private FencedDatabase database(LockedMethod method) {
        return databases
                .computeIfAbsent(
                        method, key -> SingletonSupplier.of(() -> findDatabase(key.method(), key.targetClass())))
                .obtain();
    }

    private FencedDatabase findDatabase(Method method, Class<?> targetClass) {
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
}
