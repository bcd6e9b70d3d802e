package dev.holdfast.spring.internal.reactive;

import dev.holdfast.lock.LeaseLostException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockTimeoutException;
import dev.holdfast.spring.DistributedLock;
import dev.holdfast.spring.internal.method.LockedMethod;
import dev.holdfast.spring.internal.scope.ReactiveBinding;
import dev.holdfast.spring.internal.tick.Tick;
import dev.holdfast.spring.internal.tick.TickMark;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Publisher;
import org.springframework.aop.ProxyMethodInvocation;
import org.springframework.aop.interceptor.ExposeInvocationInterceptor;
import org.springframework.core.KotlinDetector;
import reactor.core.Disposable;
import reactor.core.Disposables;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;
import reactor.util.context.Context;

/**
 * Runs a method that returns a {@code Mono} or {@code Flux} under its locks. Spring's proxies present a suspending
 * function as such a method.
 *
 * <p>{@link #lock} runs outside the method's transaction, and {@link #run} inside it.
 */
public final class ReactiveLocking {
    /** How long cancelled work may go on by default. Work that never ends relies on its cancellation. */
    private static final Duration FINISH_LIMIT = Duration.ofSeconds(30);

    private ReactiveLocking() {}

    /** Returns a publisher that acquires the locks for each subscriber, and then calls the remaining advice. */
    public static Object lock(LockedMethod method, MethodInvocation call) {
        return asDeclared(method, Flux.deferContextual(context -> {
            var requests = method.requests(Objects.requireNonNull(call.getThis()), call.getArguments());
            Tick tick = Objects.requireNonNull(context.getOrDefault(method, Tick.of(call)));
            TickMark mark = tick.markFor(method, requests);
            return mark.isNeeded() ? claimAndLock(method, call, mark) : lock(method, call, requests, mark);
        }));
    }

    /** Gives each subscription to the result of a scheduled method its tick. */
    public static Object withTicks(LockedMethod method, Object result, Supplier<Tick> ticks) {
        return asDeclared(
                method,
                Flux.<Object>from((Publisher<?>) result).contextWrite(context -> context.put(method, ticks.get())));
    }

    /** The claim and the return of a mark block, so they run on other threads than Reactor's own. */
    private static Flux<Object> claimAndLock(LockedMethod method, MethodInvocation call, TickMark mark) {
        Mono<Void> giveBack = Mono.<Void>fromRunnable(mark::giveBack).subscribeOn(Schedulers.boundedElastic());
        Mono<Optional<List<LockRequest>>> claim = Mono.fromCallable(mark::claim)
                .doOnDiscard(Optional.class, claimedAfterCancellation -> mark.giveBack())
                .subscribeOn(Schedulers.boundedElastic());
        return Flux.usingWhen(
                Mono.just(mark),
                ignored -> claim.flatMapMany(claimed -> claimed.isPresent()
                        ? lock(method, call, claimed.get(), mark)
                        : Mono.fromRunnable(mark::skipped)),
                ignored -> giveBack);
    }

    private static Flux<Object> lock(
            LockedMethod method, MethodInvocation call, List<LockRequest> requests, TickMark mark) {
        return Flux.deferContextual(context -> {
            long startedAt = System.nanoTime();
            ReactiveScope scope = new ReactiveScope(method, context);
            Flux<Object> work = Flux.fromIterable(requests)
                    // An upgrade must fail before the wait for any other lock.
                    .doFirst(() -> requests.forEach(request ->
                            method.requireNoUpgrade(request, scope.holdsShared(method.client(), request.name()))))
                    .index((i, request) -> i == 0 ? request : request.waitUpTo(method.remainingWait(startedAt)))
                    .concatMap(scope::acquire, 0)
                    .then(Mono.just(call))
                    .onErrorComplete(failure -> method.skipIfBusy() && failure instanceof LockTimeoutException)
                    .switchIfEmpty(Mono.fromRunnable(mark::skipped))
                    .delayUntil(granted -> scope.start() ? Mono.fromRunnable(mark::begin) : Mono.never())
                    .flatMapMany(granted -> proceed(granted, granted.getArguments()))
                    .takeUntilOther(scope.lost())
                    .concatWith(Mono.fromRunnable(scope::ensureHeldAfterWork))
                    // A subscriber's onErrorContinue would drop a failed acquisition, or a failed check before the
                    // commit.
                    .onErrorStop();
            Flux<Object> locked = Flux.usingWhen(
                            Mono.just(scope),
                            ignored -> work,
                            completed -> scope.end(true),
                            (failed, failure) -> scope.end(!(failure instanceof LeaseLostException)),
                            cancelled -> scope.end(false))
                    .concatWith(Mono.fromRunnable(scope::ensureNotLost))
                    .onErrorMap(LeaseLostException.class, scope::withOutcome)
                    .contextWrite(inner -> inner.put(ReactiveScope.class, scope));
            return method.returns(Flux.class) ? locked : applyOnCancel(method, scope, locked);
        });
    }

    /** Passes a cancellation on to the call, unless {@link DistributedLock#onCancel} lets its work finish. */
    private static Publisher<Object> applyOnCancel(LockedMethod method, ReactiveScope scope, Flux<Object> locked) {
        if (method.onCancel().equals("cancel")) {
            return locked.doOnCancel(scope::cancel);
        }
        return Mono.create(caller -> {
            Disposable.Swap limit = Disposables.swap();
            Disposable call = locked.singleOrEmpty()
                    .singleOptional()
                    .doFinally(signal -> limit.dispose())
                    .subscribe(
                            result -> result.ifPresentOrElse(caller::success, caller::success),
                            failure -> {
                                if (scope.isCancelled()) {
                                    method.log().failedAfterCancellation(failure);
                                } else {
                                    caller.error(failure);
                                }
                            },
                            null,
                            Context.of(caller.contextView()));
            caller.onCancel(() -> {
                boolean byDefault = method.onCancel().isEmpty();
                // A caller that retries after a timeout expects a transaction to have rolled back.
                if (!scope.cancel() || (byDefault && !scope.runsWithoutTransaction())) {
                    call.dispose();
                } else if (byDefault) {
                    limit.replace(Mono.delay(FINISH_LIMIT).subscribe(elapsed -> {
                        method.log().didNotFinish(FINISH_LIMIT);
                        call.dispose();
                    }));
                }
            });
        });
    }

    /** Returns a publisher that calls the target method, and keeps the locks while the method or its coroutine runs. */
    public static Object run(LockedMethod method, MethodInvocation call, Predicate<String> ignoredByTransactions) {
        return asDeclared(method, Flux.deferContextual(context -> {
            ReactiveScope scope = context.getOrDefault(ReactiveScope.class, null);
            if (scope == null) {
                // Advice such as @Cacheable(sync = true) subscribes without the context. The locks are held anyway.
                return proceed(call, call.getArguments());
            }
            if (!scope.enter(context, ignoredByTransactions)) {
                return Flux.never(); // The subscription has been cancelled.
            }
            CompletableFuture<@Nullable Void> stopped = new CompletableFuture<>();
            var ignored = stopped.thenRun(scope::release);
            Runnable stop = () -> {
                // A second caller waits for the first, or the subscription could end without awaiting the release.
                synchronized (stopped) {
                    stopped.complete(null);
                }
            };
            boolean suspending = KotlinDetector.isSuspendingFunction(call.getMethod());
            Flux<Object> work = suspending
                    ? proceed(call, CoroutineLock.addTo(call.getArguments(), scope.binding(), stop))
                    : ReactiveBinding.with(scope.binding(), () -> proceed(call, call.getArguments()));
            return subscriber -> {
                try {
                    work.doOnTerminate(stop).subscribe(subscriber);
                } finally {
                    if (!suspending) {
                        stop.run();
                    }
                }
            };
        }));
    }

    /** Proceeds on a copy, because an invocation runs its advice only once. AspectJ advice needs the copy exposed. */
    private static Flux<Object> proceed(MethodInvocation call, @Nullable Object[] arguments) {
        try {
            Object result = ExposeInvocationInterceptor.INSTANCE.invoke(
                    ((ProxyMethodInvocation) call).invocableClone(arguments.clone()));
            return Flux.from(result instanceof Publisher<?> publisher ? publisher : Mono.justOrEmpty(result));
        } catch (Throwable failure) {
            return Flux.error(failure);
        }
    }

    /** A Mono's value is delayed until the completion, so that its subscriber finds the lock released. */
    private static Object asDeclared(LockedMethod method, Flux<Object> result) {
        return method.returns(Flux.class) ? result : result.singleOrEmpty();
    }
}
