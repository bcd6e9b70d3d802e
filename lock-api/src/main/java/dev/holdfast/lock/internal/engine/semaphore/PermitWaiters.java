package dev.holdfast.lock.internal.engine.semaphore;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.internal.engine.request.RequestSpec;
import dev.holdfast.lock.spi.support.Mutex;
import java.util.LinkedHashSet;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.jspecify.annotations.Nullable;

/**
 * One client's calls that may wait for a semaphore, in call order, and the request for the queue lock that they share.
 * The client keeps its position in the queue for as long as it has such a call. This class is thread-safe, and completes
 * no future under its mutex.
 */
final class PermitWaiters {
    private static final int NONE = -1;

    /** One call. The mutex guards its fields. */
    static final class Member {
        private CompletableFuture<Void> signal = new CompletableFuture<>();
        private boolean waiting;
        private int reusedPermit = NONE;
    }

    private final Semaphores.Engine engine;
    private final int permits;
    private final Mutex mutex = new Mutex();
    private final Set<Member> members = new LinkedHashSet<>();
    private int waiting;
    private @Nullable CompletableFuture<Lease> queueLock;

    PermitWaiters(Semaphores.Engine engine, int permits) {
        this.engine = engine;
        this.permits = permits;
    }

    /** Adds a call. Returns false if earlier calls are waiting or need all permits, so that it must not scan. */
    boolean add(Member member) {
        return mutex.get(() -> {
            members.add(member);
            return waiting == 0 && members.size() <= permits;
        });
    }

    /** Marks the call as waiting, and returns the signal of the next change that concerns it. */
    CompletableFuture<Void> beginWait(Member member) {
        return mutex.get(() -> {
            waiting += member.waiting ? 0 : 1;
            member.waiting = true;
            member.reusedPermit = NONE;
            if (member.signal.isDone()) {
                member.signal = new CompletableFuture<>();
            }
            return member.signal;
        });
    }

    /** Lets the next call go ahead while this one requests a permit that is almost certainly free. */
    void beginReuse(Member member, int permit) {
        mutex.run(() -> member.reusedPermit = permit);
        wakeFirst();
    }

    /** Returns whether the call can request the permit without overtaking: all earlier calls are reusing other permits. */
    boolean mayRequest(Member member, int permit) {
        return mutex.get(() -> members.stream()
                .takeWhile(earlier -> earlier != member)
                .allMatch(earlier -> earlier.reusedPermit != NONE && earlier.reusedPermit != permit));
    }

    boolean isFirst(Member member) {
        return mutex.get(() -> first().orElse(null) == member);
    }

    private Optional<Member> first() {
        return members.stream().filter(member -> member.reusedPermit == NONE).findFirst();
    }

    void wakeFirst() {
        mutex.get(() -> first().map(member -> member.signal)).ifPresent(signal -> signal.complete(null));
    }

    void wakeAll() {
        mutex.get(() -> members.stream().map(member -> member.signal).toList())
                .forEach(signal -> signal.complete(null));
    }

    /** Queues the client unless it is queued, and returns whether it has the queue lock. Throws if that was refused. */
    boolean requestTurn(RequestSpec request) {
        CompletableFuture<Lease> turn = mutex.get(() -> queueLock);
        if (turn == null) {
            CompletableFuture<Lease> requested = engine.acquireInBackground(request);
            replaceTurn(requested);
            var unused = requested.whenComplete((lease, failure) -> wakeFirst());
            return false;
        }
        try {
            return turn.getNow(null) != null;
        } catch (CancellationException e) {
            // Another call has just ended the turn, and wakes the first one when it leaves.
            return false;
        } catch (CompletionException e) {
            endTurn();
            if (e.getCause() instanceof LockUnavailableException) {
                // The lease ended before it was delivered.
                return requestTurn(request);
            }
            throw e.getCause() instanceof RuntimeException cause ? cause : e;
        }
    }

    void endTurn() {
        replaceTurn(null);
    }

    private void replaceTurn(@Nullable CompletableFuture<Lease> next) {
        giveBack(mutex.get(() -> swapTurn(next)));
    }

    /** Removes a call, and with the last one takes the client out of the queue. */
    void remove(Member member) {
        giveBack(mutex.get(() -> {
            waiting -= members.remove(member) && member.waiting ? 1 : 0;
            return waiting == 0 ? swapTurn(null) : null;
        }));
        wakeFirst();
    }

    private @Nullable CompletableFuture<Lease> swapTurn(@Nullable CompletableFuture<Lease> next) {
        CompletableFuture<Lease> previous = queueLock;
        queueLock = next;
        return previous;
    }

    private void giveBack(@Nullable CompletableFuture<Lease> turn) {
        if (turn != null && !turn.cancel(false)) {
            var unused = turn.thenAccept(lease -> engine.handleOf(lease).rollBackInBackground());
        }
    }
}
