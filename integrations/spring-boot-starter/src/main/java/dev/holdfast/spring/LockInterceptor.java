package dev.holdfast.spring;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseGroup;
import dev.holdfast.lock.LeaseLostException;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockTimeoutException;
import java.lang.reflect.Method;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.support.AopUtils;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.util.ReflectionUtils;

/** Runs a {@link DistributedLock} method under its locks. */
final class LockInterceptor implements MethodInterceptor {
    private final LockedMethods methods;
    private final @Nullable CallerTransactions transactions;

    LockInterceptor(LockedMethods methods, BeanFactory beans) {
        this.methods = methods;
        transactions = OptionalLibraries.TRANSACTIONS ? new CallerTransactions(beans) : null;
    }

    @Override
    public @Nullable Object invoke(MethodInvocation call) throws Throwable {
        Object target = Objects.requireNonNull(call.getThis());
        Class<?> targetClass = AopUtils.getTargetClass(target);
        LockedMethod method = methods.get(call.getMethod(), targetClass);
        if (method.isReactive()) {
            return ReactiveLocking.lock(method, call);
        }
        List<LockRequest> requests = method.requests(target, call.getArguments());
        ThreadScopes thread = ThreadScopes.current();
        for (LockRequest request : requests) {
            method.requireNoUpgrade(request, CurrentLock.holdsShared(method.client(), request.name()));
        }
        boolean reenters = requests.stream()
                .allMatch(request ->
                        thread.holding(method.client(), request.name()).isPresent());
        FencedMethod fenced = method.fenced();
        if (fenced != null && transactions != null && transactions.joinsFinished(call.getMethod(), targetClass)) {
            fenced.refuseFinishedTransaction();
        }
        long startedAtNanos = System.nanoTime();
        LockScope scope = acquire(method, requests, call.getMethod());
        if (scope == null) {
            method.logSkipped(requests);
            return method.resultIfSkipped();
        }
        try {
            Object result;
            try {
                if (transactions != null) {
                    List<Object> suspended = transactions.join(scope, call.getMethod(), targetClass);
                    if (OptionalLibraries.HIBERNATE && !reenters && PersistenceContexts.haveEntities(suspended)) {
                        method.warnAboutLoadedEntities();
                    }
                }
                if (fenced != null && !fenced.claim(scope, method, startedAtNanos)) {
                    method.logSkipped(requests);
                    return method.resultIfSkipped();
                }
                result = call.proceed();
                if (fenced != null) {
                    fenced.warnIfNothingWasFenced(scope);
                }
                if (result instanceof CompletionStage<?>) {
                    scope.futureStarted();
                } else {
                    scope.ensureHeldAfterWork();
                }
            } finally {
                scope.methodEnded();
            }
            if (result instanceof CompletionStage<?> stage) {
                CompletableFuture<?> afterRelease = releaseWhenComplete(scope, stage);
                return method.canReturnCompletableFuture() ? afterRelease : result;
            }
            scope.ensureNotLost();
            return result;
        } catch (LeaseLostException loss) {
            throw scope.withOutcome(loss);
        }
    }

    /** Acquires the locks and enters their scope. Returns null if the method is to be skipped. */
    private static @Nullable LockScope acquire(LockedMethod method, List<LockRequest> requests, Method declared)
            throws InterruptedException {
        LockClient client = method.client();
        try {
            Map<String, Object> owners = owners(method, requests);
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
            return group.map(leases -> LockScope.enter(client, leases, owners, method.fenced() != null))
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
    private static @Nullable Map<String, Object> owners(LockedMethod method, List<LockRequest> requests)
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
            if (holder != null
                    && !holder.lease(request.name()).isShared()
                    && !holder.awaitFuture(method.waitNanos() - (System.nanoTime() - startedAt))) {
                if (method.skipIfBusy()) {
                    return null;
                }
                throw new LockTimeoutException("Timed out waiting for " + request + ", which the future of an earlier"
                        + " call in this transaction still needs; wait for that future, or raise waitUpTo");
            }
            FencedMethod fenced = method.fenced();
            if (fenced != null) {
                owners.put(request.name(), fenced.owner(method, request, holder));
            } else {
                owners.put(
                        request.name(), holder == null ? new CallOwner(method, request) : holder.owner(request.name()));
            }
        }
        return owners;
    }

    /** Returns a future that completes after the release. Cancelling it does not free a lock that the work needs. */
    private static <T> CompletableFuture<T> releaseWhenComplete(LockScope scope, CompletionStage<T> work) {
        CompletableFuture<T> result = new CompletableFuture<>();
        var unused = work.whenComplete((value, failure) -> {
                    try {
                        if (failure == null) {
                            scope.ensureHeldAfterWork();
                        }
                    } finally {
                        scope.futureEnded();
                    }
                    if (failure == null) {
                        scope.ensureNotLost();
                    }
                })
                .whenComplete((value, failure) -> {
                    if (failure == null) {
                        result.complete(value);
                    } else if (failure instanceof CompletionException
                            && failure.getCause() instanceof LeaseLostException loss) {
                        result.completeExceptionally(new CompletionException(scope.withOutcome(loss)));
                    } else {
                        result.completeExceptionally(failure);
                    }
                });
        return result;
    }
}
