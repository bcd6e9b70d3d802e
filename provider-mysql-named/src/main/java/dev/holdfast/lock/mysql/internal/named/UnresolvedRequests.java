package dev.holdfast.lock.mysql.internal.named;

import dev.holdfast.lock.mysql.internal.server.MySqlErrors;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.support.Deadlines;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;

/**
 * Tracks the acquire requests whose outcome is unknown, so that none of them leaves a lock behind.
 *
 * <p>A request in a working session resolves itself, because the session releases a late grant. A failed session is
 * killed. An overdue session is neither killed, because other holders depend on it, nor waited for, because it may stay
 * silent for as long as their leases. This class is thread-safe.
 */
final class UnresolvedRequests {
    private record Request(MySqlSession session, CompletableFuture<?> ended) {}

    private final MySqlContext context;
    private final Map<String, List<Request>> byAttempt = new ConcurrentHashMap<>();

    UnresolvedRequests(MySqlContext context) {
        this.context = context;
    }

    /**
     * Records that a session may hold the attempt's lock, now or later.
     *
     * @param ended completes when the session has its response and has released a late grant, or has failed
     */
    void add(AcquireAttempt attempt, MySqlSession session, CompletableFuture<?> ended) {
        byAttempt.merge(
                attempt.id(),
                List.of(new Request(session, ended)),
                (earlier, added) ->
                        Stream.concat(earlier.stream(), added.stream()).toList());
        // The engine may give up on the attempt first.
        var unused = ended.thenRun(() -> {
            if (!session.hasFailed()) {
                remove(attempt, ended);
            }
        });
    }

    /** Records that a failed session may hold the attempt's lock. */
    void addFailed(AcquireAttempt attempt, MySqlSession session) {
        add(attempt, session, CompletableFuture.completedFuture(true));
    }

    int count(AcquireAttempt attempt) {
        return of(attempt).size();
    }

    private List<Request> of(AcquireAttempt attempt) {
        // Attempt IDs are expensive and generated on demand, so avoid asking for one in the common case.
        return byAttempt.isEmpty() ? List.of() : byAttempt.getOrDefault(attempt.id(), List.of());
    }

    /** Forgets the requests of an attempt that has been granted its lock, which none of them can therefore hold. */
    void forget(AcquireAttempt attempt) {
        if (count(attempt) > 0) {
            byAttempt.remove(attempt.id());
        }
    }

    /** Makes sure that the attempt's requests hold no lock, and returns how many remain in overdue sessions. */
    int resolve(AcquireAttempt attempt, long deadline) throws BackendException, InterruptedException {
        for (Request request : of(attempt)) {
            if (resolve(request, deadline)) {
                remove(attempt, request.ended());
            }
        }
        return count(attempt);
    }

    private void remove(AcquireAttempt attempt, CompletableFuture<?> ended) {
        byAttempt.computeIfPresent(attempt.id(), (id, all) -> {
            List<Request> rest =
                    all.stream().filter(other -> other.ended() != ended).toList();
            return rest.isEmpty() ? null : rest;
        });
    }

    private boolean resolve(Request request, long deadline) throws BackendException, InterruptedException {
        MySqlSession session = request.session();
        long overdueAt = session.overdueAt(context.settings().operationTimeout());
        boolean ended =
                session.hasFailed() || context.time().await(request.ended(), Deadlines.earlier(deadline, overdueAt));
        if (session.hasFailed()) {
            context.terminator().terminate(session, deadline);
            return true;
        }
        if (!ended && Deadlines.hasPassed(context.time(), deadline)) {
            throw noResponseYet();
        }
        return ended;
    }

    BackendException noResponseYet() {
        return MySqlErrors.unavailable(context.server(), "an earlier request has no response yet", null);
    }
}
