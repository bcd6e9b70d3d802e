package dev.holdfast.shedlock;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.holdfast.lock.HoldModel;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import java.util.List;
import java.util.Optional;
import java.util.function.UnaryOperator;

/**
 * The two locks that store a task's extensions on the server, because a granted lease cannot be lengthened.
 *
 * <p>A task starts only if both are free after the grant of its main lock. The running task takes one before its earlier
 * leases end, and releases the other only if its main lock has lasted until then. So the next owner of the main lock
 * always finds one of them taken, although it inspects them one after the other.
 */
final class ExtensionLocks {
    /** Leaves room for the suffix in a lock name. */
    private static final int MAX_TASK_NAME_BYTES = 1000;

    private final LockClient client;
    private final List<String> names;

    /** Needs a connected client. There are no such locks on a backend without long leases. */
    ExtensionLocks(LockClient client, String task) {
        this.client = client;
        boolean usable = client.declared().hold() == HoldModel.LEASE
                && client.longestLease().compareTo(LockRequest.MAX_LEASE) >= 0
                && task.getBytes(UTF_8).length <= MAX_TASK_NAME_BYTES;
        this.names = usable ? List.of(task + ":extension-1", task + ":extension-2") : List.of();
    }

    boolean isAnyTaken() throws InterruptedException {
        for (String name : names) {
            if (client.inspect(name).map(status -> status.holder().isPresent()).orElse(false)) {
                return true;
            }
        }
        return false;
    }

    /** Acquires a free one. Returns empty if there is none, or if the backend cannot show it to other instances. */
    Optional<Lease> acquire(UnaryOperator<LockRequest> limits) throws InterruptedException {
        for (String name : names) {
            if (client.inspect(name).map(status -> status.holder().isEmpty()).orElse(false)) {
                Optional<Lease> lease =
                        client.tryAcquire(limits.apply(LockRequest.of(name).ignoreTransactions()));
                if (lease.isPresent()) {
                    return lease;
                }
            }
        }
        return Optional.empty();
    }
}
