package dev.holdfast.lock.jdbc.internal;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.jdbc.TransactionFence;
import java.lang.reflect.Method;
import java.sql.Connection;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import javax.sql.DataSource;
import org.springframework.util.ReflectionUtils;

/** Claims one fence for the leases of different locks. It rejects a transaction if any of them has another claim. */
public final class GroupFences {
    private static final Method CLAIM = find("claimAll", DataSource.class);
    private static final Method CLAIM_IN_TRANSACTION = find("claimAllInTransaction", Connection.class);

    private GroupFences() {}

    /** Claims like {@link TransactionFence#claim}. */
    public static TransactionFence claim(LockClient locks, List<Lease> leases, DataSource source, Duration wait) {
        return invoke(CLAIM, locks, leases, source, wait);
    }

    /** Claims like {@link TransactionFence#claimInTransaction}. */
    public static TransactionFence claimInTransaction(
            LockClient locks, List<Lease> leases, Connection transaction, Duration wait) {
        return invoke(CLAIM_IN_TRANSACTION, locks, leases, transaction, wait);
    }

    private static TransactionFence invoke(Method method, Object... arguments) {
        return (TransactionFence) Objects.requireNonNull(ReflectionUtils.invokeMethod(method, null, arguments));
    }

    /** The methods are package-private, because public ones would be part of the API. */
    private static Method find(String name, Class<?> target) {
        Method method = Objects.requireNonNull(ReflectionUtils.findMethod(
                TransactionFence.class, name, LockClient.class, List.class, target, Duration.class));
        method.setAccessible(true);
        return method;
    }
}
