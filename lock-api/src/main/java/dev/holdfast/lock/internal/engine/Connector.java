package dev.holdfast.lock.internal.engine;

import dev.holdfast.lock.LockException;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.internal.Log;
import dev.holdfast.lock.internal.engine.request.EngineConfig;
import dev.holdfast.lock.internal.engine.request.EngineErrors;
import dev.holdfast.lock.internal.engine.request.RetryPolicy;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Opens a client's backend once: at once, or for {@code connect=lazy} when a caller needs it. Lazy attempts run in the
 * background, one at a time, so that each caller keeps its own wait limit. This class is thread-safe.
 */
final class Connector {
    /** Opens the backend and checks the requirements. A failure leaves nothing open. */
    interface Opener {
        OpenBackend open() throws BackendException;
    }

    private final EngineConfig config;
    private final TimeSource time;
    private final Opener opener;
    private final CompletableFuture<Void> closed = new CompletableFuture<>();

    // Written under this object's monitor, which is never held while blocking.
    private volatile @Nullable OpenBackend connection;
    /** The latest attempt. It completes with its failure, or with null. */
    private CompletableFuture<@Nullable Throwable> attempt = CompletableFuture.completedFuture(null);

    Connector(EngineConfig config, Opener opener) {
        this.config = config;
        this.time = config.time();
        this.opener = opener;
    }

    /** Connects on the calling thread. */
    void connectNow() throws BackendException {
        OpenBackend opened = opener.open();
        synchronized (this) {
            if (!closed.isDone()) {
                connection = opened;
                return;
            }
        }
        EngineErrors.logIfThrown("Closing the backend", opened.backend()::close);
    }

    /** Returns the attempt in progress, and starts one if there is none and one is needed. */
    CompletableFuture<@Nullable Throwable> connectInBackground() {
        CompletableFuture<@Nullable Throwable> started = new CompletableFuture<>();
        synchronized (this) {
            if (!attempt.isDone() || connection != null || closed.isDone()) {
                return attempt;
            }
            attempt = started;
        }
        try {
            time.execute(() -> {
                try {
                    connectNow();
                    started.complete(null);
                } catch (Throwable e) {
                    started.complete(e);
                }
            });
        } catch (Throwable noThread) {
            started.complete(noThread);
        }
        return started;
    }

    /** Returns a future that completes when the client begins to close. */
    CompletableFuture<Void> whenClosed() {
        return closed;
    }

    /** Returns the connection, or null if there is none yet. */
    @Nullable
    OpenBackend current() {
        return connection;
    }

    /** Returns the connection. If there is none yet, retries by a new policy. */
    OpenBackend await(Supplier<RetryPolicy> retries) throws InterruptedException {
        OpenBackend open = connection;
        return open != null ? open : connect(retries.get());
    }

    @SuppressWarnings("ReferenceEquality") // each attempt has its own future
    private OpenBackend connect(RetryPolicy retries) throws InterruptedException {
        // An attempt that began before this call says little about the servers' present state.
        CompletableFuture<@Nullable Throwable> earlier;
        synchronized (this) {
            earlier = attempt;
        }
        while (true) {
            CompletableFuture<@Nullable Throwable> joined = connectInBackground();
            boolean ended = time.awaitAny(retries.firstResponseDeadline(), joined, closed);
            OpenBackend open = connection;
            if (closed.isDone()) {
                throw EngineErrors.clientClosed(config);
            }
            if (open != null) {
                return open;
            }
            Throwable failure = joined.getNow(null);
            if (failure != null) {
                retries.recordFailure(retryable(failure));
                if (retries.isUnreportedOutage()) {
                    Log.LOGGER.log(
                            System.Logger.Level.WARNING,
                            notConnected(retries.failure()).getMessage() + "; still trying");
                }
                if (joined == earlier) {
                    continue;
                }
                time.await(closed, retries.pauseDeadline(retries.backoff(), time.nanoTime()));
            }
            if (!closed.isDone() && (!ended || Deadlines.hasPassed(time, retries.waitDeadline()))) {
                throw notConnected(retries.failure());
            }
        }
    }

    /** Returns the failure if a retry may succeed, and throws it otherwise. */
    private BackendException retryable(Throwable failure) {
        if (failure instanceof BackendException backend && EngineErrors.isRetryable(backend)) {
            return backend;
        }
        throw EngineErrors.translateLazyOpen("Cannot open " + config.options(), failure, config.password());
    }

    private LockException notConnected(@Nullable BackendException failure) {
        String operation = "Cannot open " + config.options();
        return failure != null
                ? EngineErrors.translate(operation, failure, config.password())
                : new LockUnavailableException(operation + ": no response within the wait limit", null, Map.of());
    }

    /** Ends all waits and prevents a connection from being published. Returns the connection, if there is one. */
    synchronized @Nullable OpenBackend close() {
        closed.complete(null);
        return connection;
    }
}
