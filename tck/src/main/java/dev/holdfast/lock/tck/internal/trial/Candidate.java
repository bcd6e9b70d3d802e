package dev.holdfast.lock.tck.internal.trial;

import static dev.holdfast.lock.tck.internal.fixture.CheckContext.CLEANUP_LIMIT;

import dev.holdfast.lock.Election;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Task;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;

/** An election whose body runs until it is interrupted, and can linger after that. */
public final class Candidate {
    private static final Duration FOREVER = Duration.ofDays(1);

    private final CheckContext ctx;
    private final TestClient client;
    private final Election election;
    private final List<Lease> terms = new CopyOnWriteArrayList<>();
    private final List<Lease> interrupted = new CopyOnWriteArrayList<>();
    private volatile CompletableFuture<Boolean> mayReturn = CompletableFuture.completedFuture(true);

    /** Starts to campaign, at most until the check ends. */
    public Candidate(CheckContext ctx, TestClient client, LockRequest request) {
        this.ctx = ctx;
        this.client = client;
        Consumer<Lease> recorder = client.beginCall(request);
        election = client.lockClient().elect(request, lease -> {
            recorder.accept(lease);
            terms.add(lease);
            try {
                ctx.sleep(FOREVER);
            } catch (InterruptedException e) {
                interrupted.add(lease);
                ctx.clock().await(mayReturn, FOREVER);
            }
        });
        ctx.onCleanup(() -> {
            letReturn();
            election.close();
        });
    }

    /** Starts a candidate for a busy lock, and returns once it waits. */
    public static Candidate follower(CheckContext ctx, TestClient client, LockRequest request)
            throws InterruptedException {
        return LocalWaiters.untilWaiting(ctx, client, () -> new Candidate(ctx, client, request), c -> c.terms() > 0);
    }

    /** Keeps an interrupted body running until {@link #letReturn()}. */
    public void linger() {
        mayReturn = new CompletableFuture<>();
    }

    public void letReturn() {
        mayReturn.complete(true);
    }

    /** Returns the number of terms that have begun. */
    public int terms() {
        return terms.size();
    }

    public boolean leads() {
        return election.leadership().isPresent();
    }

    /** Waits until the term with this number, counted from 1, has begun, and returns its lease. */
    public Lease awaitTerm(int number, String reason) throws InterruptedException {
        ctx.timing()
                .waitUntil(client + " leads, because " + reason, ctx.harness().recovery(), () -> terms() >= number);
        return terms.get(number - 1);
    }

    public void awaitInterrupt(Lease term, String reason) throws InterruptedException {
        ctx.timing()
                .waitUntil(
                        client + "'s body is interrupted, because " + reason,
                        ctx.serverExpiry().plus(CLEANUP_LIMIT),
                        () -> interrupted.contains(term));
    }

    /** Closes the election on another thread, because closing waits for the body. */
    public Task<?> close() {
        return ctx.startTask(client + " closes its election", () -> {
            election.close();
            return election;
        });
    }
}
