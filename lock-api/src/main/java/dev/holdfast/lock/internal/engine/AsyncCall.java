package dev.holdfast.lock.internal.engine;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.internal.BoundedExecutor;
import dev.holdfast.lock.internal.Names;
import dev.holdfast.lock.internal.engine.acquire.Operation.Pause;
import dev.holdfast.lock.internal.engine.acquire.Operation.Step;
import dev.holdfast.lock.internal.engine.request.EngineErrors;
import dev.holdfast.lock.internal.engine.state.LeaseHandle;
import dev.holdfast.lock.internal.engine.task.AsyncPools;
import dev.holdfast.lock.internal.engine.task.Interrupter;
import dev.holdfast.lock.spi.TimeSource;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Runs an {@link AcquireCall} without its caller's thread. The call needs a thread only during a step that blocks.
 *
 * <p>The state of this class is confined to the client's dispatcher, which never blocks. Every other thread reports to
 * it: the caller, the timer, the thread that signals a pause, and the worker that has run a step.
 */
public final class AsyncCall {
    private final LockEngine engine;
    private final AsyncPools pools;
    private final TimeSource time;
    private final AcquireCall call;
    private final CompletableFuture<?> result;
    private final Consumer<@Nullable Lease> onOutcome;

    /** Ends the current pause. */
    private @Nullable CompletableFuture<Void> wakeUp;
    /** The step that is queued or runs on a worker. */
    private @Nullable BlockingStep blocking;

    private TimeSource.@Nullable Timer timer;
    private volatile boolean ended;

    /**
     * Creates a call.
     *
     * @param result receives a failure; completing it from outside withdraws the call
     * @param onOutcome receives the lease, or null if the lock stayed busy, on a thread that may block
     */
    public AsyncCall(
            LockEngine engine, AcquireCall call, CompletableFuture<?> result, Consumer<@Nullable Lease> onOutcome) {
        this.engine = engine;
        this.pools = engine.client().pools();
        this.time = engine.config().time();
        this.call = call;
        this.result = result;
        this.onOutcome = onOutcome;
    }

    public void start() {
        pools.dispatcher.execute(() -> {
            // A call must not overtake those that waited for the connection.
            if (pools.hasConnectingCalls() || !engine.isConnected()) {
                pools.addConnectingCall();
                submit(pools.connecting);
            } else {
                proceed();
            }
        });
        var unused = result.handle((value, failure) -> {
            if (!ended) {
                pools.dispatcher.execute(this::withdraw);
            }
            return true;
        });
    }

    /** Runs the steps that do not block, up to a pause, a step for a worker, or the end. */
    private void proceed() {
        wakeUp = null;
        cancelTimer();
        try {
            Pause pause = null;
            while (pause == null && call.next() == Step.LOCAL && !result.isDone()) {
                pause = call.step();
            }
            continueAfter(pause);
        } catch (Throwable e) {
            end(e);
        }
    }

    private void continueAfter(@Nullable Pause pause) {
        Step next = call.next();
        if (next == null) {
            end(null);
        } else if (result.isDone()) {
            end(new InterruptedException());
        } else if (pause != null) {
            CompletableFuture<Void> woken = new CompletableFuture<>();
            wakeUp = woken;
            timer = time.schedule(() -> woken.complete(null), pause.deadline());
            // The signal may outlive many pauses, and anyOf unregisters from it.
            var unused = CompletableFuture.anyOf(pause.signal(), woken).thenRunAsync(this::proceed, pools.dispatcher);
        } else if (next == Step.LOCAL) {
            proceed();
        } else {
            submit(next == Step.REQUEST ? pools.requests : pools.threads);
        }
    }

    private void submit(Executor executor) {
        BlockingStep step = new BlockingStep(executor);
        blocking = step;
        executor.execute(step);
        if (executor instanceof BoundedExecutor pool && pool.isSaturated()) {
            timer = time.schedule(
                    () -> pools.dispatcher.execute(() -> giveUp(step)),
                    call.newRetryPolicy().firstResponseDeadline());
        }
    }

    /** Keeps the wait limit of a call whose step has found no thread. */
    private void giveUp(BlockingStep step) {
        if (step.tryRemove()) {
            step.ended(null, call.wasBusy() ? null : notSent(step), true);
        }
    }

    private LockUnavailableException notSent(BlockingStep step) {
        return unavailable(
                step.executor == pools.connecting
                        ? "the client has not connected to " + engine.config().options() + " yet"
                        : "the request could not be sent in time, because " + AsyncPools.REQUEST_THREADS
                                + " other asynchronous requests were in flight");
    }

    private LockUnavailableException unavailable(String cause) {
        return new LockUnavailableException(
                "Cannot acquire lock " + Names.quoted(call.name()) + ": " + cause, null, Map.of());
    }

    private void withdraw() {
        if (wakeUp != null) {
            wakeUp.complete(null);
        } else if (blocking != null && blocking.tryRemove()) {
            blocking.ended(null, null, false);
        } else if (blocking != null) {
            blocking.interrupter.interrupt();
        }
    }

    private void cancelTimer() {
        if (timer != null) {
            timer.cancel();
            timer = null;
        }
    }

    private void end(@Nullable Throwable failure) {
        ended = true;
        cancelTimer();
        if (call.leaveLocally()) {
            finish(failure);
        } else {
            pools.threads.execute(() -> finish(failure));
        }
    }

    private void finish(@Nullable Throwable failure) {
        Throwable reported = call.finish(failure);
        pools.callback(() -> {
            if (reported != null) {
                result.completeExceptionally(reported);
            } else {
                deliver(call.lease());
            }
        });
    }

    /** Other callbacks may have blocked since the grant, and no work may begin under a lease that has ended. */
    private void deliver(@Nullable Lease lease) {
        if (lease == null || call.tryDeliver(lease)) {
            onOutcome.accept(lease);
            return;
        }
        LeaseHandle handle = engine.handleOf(lease);
        String reason = handle.lossDetail("it was released");
        handle.rollBackInBackground();
        result.completeExceptionally(
                engine.client().table().isClosed()
                        ? EngineErrors.clientClosed(engine.config())
                        : unavailable("the lease ended before it could be delivered (" + reason
                                + "); use a longer lease, and do not block in bodies or dependent stages"));
    }

    private final class BlockingStep implements Runnable {
        final Executor executor;
        final Interrupter interrupter = new Interrupter(time);

        BlockingStep(Executor executor) {
            this.executor = executor;
        }

        boolean tryRemove() {
            return executor instanceof BoundedExecutor pool && pool.remove(this);
        }

        /** Runs on the worker. */
        @Override
        public void run() {
            try {
                interrupter.begin();
                Pause pause;
                try {
                    pause = call.step();
                } finally {
                    interrupter.end();
                }
                pools.dispatcher.execute(() -> ended(pause, null, false));
            } catch (Throwable e) {
                pools.dispatcher.execute(() -> ended(null, e, true));
            }
        }

        void ended(@Nullable Pause pause, @Nullable Throwable failure, boolean last) {
            blocking = null;
            cancelTimer();
            if (executor == pools.connecting) {
                pools.removeConnectingCall();
            }
            if (last) {
                end(failure);
            } else {
                continueAfter(pause);
            }
        }
    }
}
