package dev.holdfast.lock.internal.engine.pattern;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLostException;
import dev.holdfast.lock.LeaseState;
import dev.holdfast.lock.internal.Log;
import dev.holdfast.lock.internal.Names;
import dev.holdfast.lock.internal.engine.LockEngine;
import dev.holdfast.lock.internal.engine.request.RequestSpec;
import dev.holdfast.lock.internal.engine.task.Interrupter;
import dev.holdfast.lock.internal.engine.task.Waits;
import dev.holdfast.lock.spi.TimeSource;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * One candidate of an election. A single thread acquires the lock, runs the body, releases the lock and pauses, so a
 * term can neither begin nor give up its lock before the previous body has returned. This class is thread-safe.
 */
public final class Campaign {
    /** Lets another candidate win after a resignation, and limits the rate at which a failing body is repeated. */
    private static final long PAUSE = Duration.ofSeconds(1).toNanos();

    /** The work of a leader. */
    public interface Term {
        /** Leads until the method returns. */
        void run(Lease lease) throws Exception;
    }

    private final LockEngine engine;
    private final TimeSource time;
    private final RequestSpec request;
    private final Term body;
    private final CompletableFuture<Void> stopped = new CompletableFuture<>();
    private final CompletableFuture<Void> finished = new CompletableFuture<>();

    /** Each round has its own, so that the loss of one term cannot interrupt the next. */
    private volatile @Nullable Interrupter round;

    private volatile @Nullable Lease term;
    private volatile @Nullable Thread thread;
    /** Used only by the campaign's thread. */
    private String lastFailure = "";

    private Campaign(LockEngine engine, RequestSpec request, Term body) {
        this.engine = engine;
        this.time = engine.config().time();
        this.request = request.withWait(RequestSpec.UNLIMITED);
        this.body = body;
    }

    /** Validates the request and starts to campaign in the background. */
    public static Campaign start(LockEngine engine, RequestSpec request, Term body) {
        if (request.explicitOwner() != null) {
            throw request.contradiction("owner()", "elect()", "two elections of one owner would lead together");
        }
        request.requireExclusive("elect()", "every candidate would lead; use permits() for several leaders");
        engine.validate(request);
        Campaign campaign = new Campaign(engine, request, body);
        engine.client().pools().threads.execute(campaign::run);
        var unused =
                CompletableFuture.anyOf(campaign.stopped, engine.whenClosed()).thenRun(campaign::stop);
        return campaign;
    }

    private void run() {
        thread = Thread.currentThread();
        try {
            while (!stopped.isDone()) {
                Log.runAndLogFailure(this::runRound);
                Log.runAndLogFailure(() -> Waits.awaitUninterruptibly(time, stopped, time.nanoTime() + PAUSE));
            }
        } finally {
            thread = null;
            finished.complete(null);
        }
    }

    private void runRound() {
        Interrupter interrupter = new Interrupter(time);
        round = interrupter;
        Lease lease = null;
        try {
            interrupter.begin();
            // Either stop() sees this round, or this round sees the stop.
            if (!stopped.isDone()) {
                engine.client().quickPolls().expectLongWait(request.name(), time.nanoTime());
                lease = engine.acquireForBody(request);
                lead(lease, interrupter);
            }
        } catch (Throwable e) {
            report(e, lease != null, interrupter.wasInterrupted());
        } finally {
            interrupter.end();
            Lease ended = term;
            term = null;
            if (ended != null) {
                ended.close();
            }
            if (lease != null) {
                lease.close();
            }
        }
    }

    private void lead(Lease lease, Interrupter interrupter) throws Exception {
        lastFailure = "";
        engine.handleOf(lease).lock().events().elected();
        lease.onLost(loss -> interrupter.interrupt());
        if (stopped.isDone() || !lease.isHeld()) {
            engine.handleOf(lease).withhold();
        } else {
            // The application steps down by releasing its own lease. The campaign's lease outlasts the body.
            Lease nested = engine.leaseOf(engine.handleOf(lease).nested(() -> {
                if (!interrupter.wasInterrupted()) {
                    interrupter.interrupt();
                }
            }));
            term = nested;
            body.run(nested);
        }
    }

    /** Logs a failure, unless it is the expected end of the round or repeats that of the previous campaign. */
    private void report(Throwable failure, boolean fromBody, boolean interrupted) {
        boolean expected = fromBody
                ? interrupted && (failure instanceof InterruptedException || failure instanceof LeaseLostException)
                : stopped.isDone() || engine.isClosed() || failure.toString().equals(lastFailure);
        lastFailure = failure.toString();
        if (!expected) {
            Log.LOGGER.log(
                    System.Logger.Level.WARNING,
                    (fromBody ? "The leader of " : "The campaign for ") + Names.quoted(request.name()) + " failed"
                            + (stopped.isDone() ? "" : "; campaigning again"),
                    failure);
        }
    }

    /** Returns the lease of the current term while it is valid. */
    public Optional<Lease> leadership() {
        return Optional.ofNullable(term).filter(Lease::isHeld);
    }

    /** Returns whether the application has released the lease of a body that still runs. */
    private boolean hasSteppedDown() {
        Lease current = term;
        return current != null && current.state() == LeaseState.RELEASED;
    }

    private void stop() {
        // A second interrupt would cut the body's cleanup short.
        Interrupter current = stopped.complete(null) ? round : null;
        if (current != null && !hasSteppedDown()) {
            current.interrupt();
        }
    }

    /** Stops the campaign, and waits for its end for at most the close timeout. */
    public void close() {
        stop();
        if (thread == Thread.currentThread()) {
            return;
        }
        boolean interrupted = Waits.awaitUninterruptibly(
                time, finished, time.nanoTime() + engine.config().closeTimeout());
        if (leadership().isPresent() || hasSteppedDown()) {
            Log.warnDuringShutdown("The leader of " + Names.quoted(request.name())
                    + " has not returned within the close timeout, and keeps the lock until it does. Its body must end"
                    + " when its thread is interrupted");
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }
}
