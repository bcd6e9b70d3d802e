package dev.holdfast.spring.internal.blocking;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseGroup;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockTimeoutException;
import dev.holdfast.spring.internal.method.LockedMethod;
import dev.holdfast.spring.internal.scope.CallGuard;
import dev.holdfast.spring.internal.scope.CallOwner;
import dev.holdfast.spring.internal.scope.LockScope;
import dev.holdfast.spring.internal.scope.SharedPermit;
import dev.holdfast.spring.internal.scope.ThreadScopes;
import dev.holdfast.spring.internal.tick.TickMark;
import java.lang.reflect.Method;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.springframework.util.ReflectionUtils;

/** Acquires or reenters the locks of a blocking call. */
final class ScopeAcquisition {
    private ScopeAcquisition() {}

    /**
     * Acquires the locks and enters their scope. Returns null if the method is to be skipped.
     *
     * @param beforeNewLock can refuse an exclusive lock that the call does not reenter; the call then holds nothing
     */
    static @Nullable LockScope acquire(
            LockedMethod method, TickMark mark, CallGuard guard, Consumer<String> beforeNewLock, Method declared)
            throws InterruptedException {
        LockClient client = method.client();
        try {
            List<LockRequest> requests = mark.claim().orElse(null);
            if (requests == null) {
                return null;
            }
            Map<String, Object> owners = owners(method, requests, guard, beforeNewLock);
            if (owners == null) {
                return null;
            }
            if (method.permits() > 1) {
                return acquirePermit(method, requests.get(0), owners);
            }
            List<LockRequest> owned = requests.stream()
                    .map(request -> request.owner(Objects.requireNonNull(owners.get(request.name()))))
                    .toList();
            Optional<LeaseGroup> group =
                    method.skipIfBusy() ? client.tryAcquireAll(owned) : Optional.of(client.acquireAll(owned));
            return group.map(leases -> LockScope.enter(client, leases, owners, guard))
                    .orElse(null);
        } catch (InterruptedException e) {
            if (ReflectionUtils.declaresException(declared, InterruptedException.class)) {
                throw e;
            }
            Thread.currentThread().interrupt();
            throw new IllegalStateException("Interrupted while waiting for the lock of " + declared.getName(), e);
        }
    }

    private static @Nullable LockScope acquirePermit(
            LockedMethod method, LockRequest request, Map<String, Object> owners) throws InterruptedException {
        LockClient client = method.client();
        if (owners.get(request.name()) instanceof SharedPermit held && held.retain()) {
            return LockScope.enter(client, request.name(), held);
        }
        Optional<Lease> lease = method.skipIfBusy() ? client.tryAcquire(request) : Optional.of(client.acquire(request));
        return lease.map(permit -> LockScope.enter(client, request.name(), new SharedPermit(permit, method.permits())))
                .orElse(null);
    }

    /**
     * Returns an owner for each lock: that of the scope to reenter, or a new one. An exclusive lock that a
     * transaction keeps is reentered only after the scope's future has completed. Returns null if the method is to be skipped.
     */
    private static @Nullable Map<String, Object> owners(
            LockedMethod method, List<LockRequest> requests, CallGuard guard, Consumer<String> beforeNewLock)
            throws InterruptedException {
        ThreadScopes thread = ThreadScopes.current();
        long startedAt = System.nanoTime();
        Map<String, Object> owners = new HashMap<>();
        for (LockRequest request : requests) {
            LockScope holder = thread.holding(method.client(), request.name()).orElse(null);
            if (holder != null) {
                method.requireSamePermits(
                        request, holder.owner(request.name()) instanceof SharedPermit held ? held.permits() : 1);
            }
            while (holder != null
                    && holder.hasPendingFuture()
                    && !holder.lease(request.name()).isShared()) {
                if (!holder.awaitFuture(method.remainingWait(startedAt).toNanos())) {
                    if (method.skipIfBusy()) {
                        return null;
                    }
                    throw new LockTimeoutException("Timed out waiting for " + request + ", which the future of an"
                            + " earlier call in this transaction still needs; wait for that future, or raise waitUpTo");
                }
                // A call that was nested in that one can have a future too.
                holder = thread.holding(method.client(), request.name()).orElse(null);
            }
            if (holder == null && method.isFenced()) {
                // The fence is new even if the call takes over a lock that the transaction has from the client.
                beforeNewLock.accept(request.name());
            }
            Object owner = guard.owner(method, request, holder);
            if (owner instanceof CallOwner call) {
                call.whenGranted(beforeNewLock);
            }
            owners.put(request.name(), owner);
        }
        return owners;
    }
}
