package dev.holdfast.lock.internal.engine.pattern;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLostException;
import dev.holdfast.lock.LeaseState;
import dev.holdfast.lock.internal.Names;
import dev.holdfast.lock.internal.engine.AcquireCall;
import dev.holdfast.lock.internal.engine.AsyncCall;
import dev.holdfast.lock.internal.engine.LockEngine;
import dev.holdfast.lock.internal.engine.request.EngineErrors;
import dev.holdfast.lock.internal.engine.request.RequestSpec;
import dev.holdfast.lock.internal.engine.state.LeaseHandle;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Starts asynchronous calls and completes their futures. No method blocks. This class is thread-safe. */
public final class AsyncAcquirer {
    private final LockEngine engine;

    /** Creates an acquirer. */
    public AsyncAcquirer(LockEngine engine) {
        this.engine = engine;
    }

    /** Acquires a lock, by default without waiting. */
    public CompletableFuture<Optional<Lease>> tryAcquire(RequestSpec request) {
        return tryAcquire(request, request.waitNanosOr(0), AcquireCall.Style.ASYNC);
    }

    CompletableFuture<Optional<Lease>> tryAcquire(RequestSpec request, long waitNanos, AcquireCall.Style style) {
        CompletableFuture<Optional<Lease>> result = new CompletableFuture<>();
        start(request, waitNanos, style, result, lease -> {
            if (!result.complete(Optional.ofNullable(lease)) && lease != null) {
                engine.handleOf(lease).rollBackInBackground();
            }
        });
        return result;
    }

    /** Acquires a lock, by default waiting for 10 seconds. */
    public CompletableFuture<Lease> acquire(RequestSpec request) {
        CompletableFuture<Lease> result = new CompletableFuture<>();
        startWaiting(request, result, lease -> {
            if (!result.complete(lease)) {
                engine.handleOf(lease).rollBackInBackground();
            }
        });
        return result;
    }

    /** Acquires a lock, starts the body, and releases the lock when the body's stage has completed. */
    public <T extends @Nullable Object> CompletableFuture<T> call(
            RequestSpec request, Function<? super Lease, ? extends CompletionStage<T>> body) {
        CompletableFuture<T> result = new CompletableFuture<>();
        startWaiting(request.withAwaitOnClose(), result, lease -> {
            if (result.isDone()) {
                engine.handleOf(lease).rollBackInBackground();
                return;
            }
            engine.client()
                    .pools()
                    .onClose(
                            result,
                            () -> result.completeExceptionally(
                                    new LeaseLostException("Lock " + Names.quoted(request.name())
                                            + " was lost while the body ran: the client was closed")));
            try {
                var unused = Objects.requireNonNull(body.apply(lease), "The body returned null instead of a stage")
                        .whenComplete((value, failure) -> endBody(lease, result, value, failure));
            } catch (Throwable e) {
                endBody(lease, result, null, e);
            }
        });
        return result;
    }

    @SuppressWarnings("NullAway") // the value is a T unless there is a failure
    private <T extends @Nullable Object> void endBody(
            Lease lease, CompletableFuture<T> result, @Nullable T value, @Nullable Throwable thrown) {
        Throwable failure =
                thrown instanceof CompletionException && thrown.getCause() != null ? thrown.getCause() : thrown;
        LeaseHandle handle = engine.handleOf(lease);
        LeaseState before = handle.wasClosedWithClient() ? LeaseState.LOST : handle.state();
        var unused = lease.releaseAsync().thenAccept(outcome -> {
            LeaseLostException lost = handle.lossUnderBody(before, outcome);
            if (failure != null && lost != null) {
                failure.addSuppressed(lost);
            }
            if (failure == null && lost == null) {
                result.complete(value);
            } else {
                result.completeExceptionally(failure != null ? failure : lost);
            }
        });
    }

    private void startWaiting(RequestSpec request, CompletableFuture<?> result, Consumer<Lease> onGrant) {
        long waitNanos = request.waitNanosOr(LockEngine.DEFAULT_WAIT);
        start(request, waitNanos, AcquireCall.Style.ASYNC, result, lease -> {
            if (lease == null) {
                result.completeExceptionally(engine.timedOut(request, waitNanos, false));
            } else {
                onGrant.accept(lease);
            }
        });
    }

    private void start(
            RequestSpec request,
            long waitNanos,
            AcquireCall.Style style,
            CompletableFuture<?> result,
            Consumer<@Nullable Lease> onOutcome) {
        request.requireConsistent();
        request.requireWaitCoversRetries(waitNanos);
        if (style == AcquireCall.Style.ASYNC && request.reentrant() && request.explicitOwner() == null) {
            throw request.contradiction(
                    "reentrant()", "an asynchronous call", "no thread owns such a call, so use owner()");
        }
        Runnable failAsClosed = () -> result.completeExceptionally(EngineErrors.clientClosed(engine.config()));
        if (engine.isClosedFor(request, null)) {
            failAsClosed.run();
            return;
        }
        engine.client().pools().track(result, failAsClosed);
        new AsyncCall(engine, new AcquireCall(engine, request, waitNanos, style), result, onOutcome).start();
    }
}
