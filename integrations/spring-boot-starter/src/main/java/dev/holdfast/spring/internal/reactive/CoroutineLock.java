package dev.holdfast.spring.internal.reactive;

import dev.holdfast.spring.internal.scope.ReactiveBinding;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicBoolean;
import kotlin.Unit;
import kotlin.coroutines.AbstractCoroutineContextElement;
import kotlin.coroutines.Continuation;
import kotlin.coroutines.CoroutineContext;
import kotlinx.coroutines.Job;
import kotlinx.coroutines.ThreadContextElement;
import org.jspecify.annotations.Nullable;

/**
 * Binds {@code CurrentLock} on each thread that runs a suspending function, and reports the end of its coroutine.
 *
 * <p>Spring starts that coroutine as a {@code Mono} without a parent job. A cancelled {@code Mono} signals nothing more,
 * although the coroutine still runs its {@code finally} blocks, so this element watches the coroutine's job.
 */
final class CoroutineLock extends AbstractCoroutineContextElement
        implements ThreadContextElement<@Nullable ReactiveBinding> {
    private static final Key<CoroutineLock> KEY = new Key<>() {};

    private final ReactiveBinding binding;
    private final Runnable onEnd;
    private final AtomicBoolean started = new AtomicBoolean();

    private CoroutineLock(ReactiveBinding binding, Runnable onEnd) {
        super(KEY);
        this.binding = binding;
        this.onEnd = onEnd;
    }

    /** Returns the arguments with this element in the continuation's context, which Spring gives to the coroutine. */
    static @Nullable Object[] addTo(@Nullable Object[] arguments, ReactiveBinding binding, Runnable onEnd) {
        @Nullable Object[] copy = arguments.clone();
        @SuppressWarnings("unchecked")
        var caller = (Continuation<Object>) Objects.requireNonNull(copy[copy.length - 1]);
        CoroutineContext context = caller.getContext().plus(new CoroutineLock(binding, onEnd));
        copy[copy.length - 1] = new Continuation<Object>() {
            @Override
            public CoroutineContext getContext() {
                return context;
            }

            @Override
            public void resumeWith(Object result) {
                caller.resumeWith(result);
            }
        };
        return copy;
    }

    @Override
    public @Nullable ReactiveBinding updateThreadContext(CoroutineContext context) {
        if (!started.getAndSet(true)) {
            Objects.requireNonNull(context.get(Job.Key)).invokeOnCompletion(failure -> {
                onEnd.run();
                return Unit.INSTANCE;
            });
        }
        return ReactiveBinding.bind(binding.onThisThread());
    }

    @Override
    public void restoreThreadContext(CoroutineContext context, @Nullable ReactiveBinding previous) {
        ReactiveBinding.bind(previous);
    }
}
