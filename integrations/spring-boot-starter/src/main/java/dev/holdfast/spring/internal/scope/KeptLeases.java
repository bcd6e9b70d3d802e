package dev.holdfast.spring.internal.scope;

import dev.holdfast.lock.Lease;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

/** The leases by which one transaction keeps the locks that its thread has taken from a client. */
final class KeptLeases {
    /** Limits the wait for many releases on a silent server. They continue in the background. */
    private static final long RELEASE_WAIT_SECONDS = 5;

    private final Map<String, Lease> byOwnerId = new ConcurrentHashMap<>();
    private final LeaseWatch watch = new LeaseWatch();

    boolean isEmpty() {
        return byOwnerId.isEmpty();
    }

    boolean contains(String ownerId) {
        return byOwnerId.containsKey(ownerId);
    }

    void add(Lease lease) {
        byOwnerId.put(lease.id(), lease);
        watch.addAll(List.of(lease));
    }

    void ensureHeld() {
        byOwnerId.values().forEach(Lease::ensureHeld);
    }

    /** Checks the leases for one of many inner transactions. */
    void ensureHeldAgain() {
        if (!isEmpty()) {
            watch.ensureHeld();
        }
    }

    void release() {
        List<Lease> leases = List.copyOf(byOwnerId.values());
        byOwnerId.clear();
        if (leases.size() == 1) {
            leases.get(0).close();
        } else if (!leases.isEmpty()) {
            CompletableFuture.allOf(leases.stream().map(Lease::releaseAsync).toArray(CompletableFuture<?>[]::new))
                    .completeOnTimeout(null, RELEASE_WAIT_SECONDS, TimeUnit.SECONDS)
                    .join();
        }
    }
}
