package dev.holdfast.lock.mysql.internal.named;

import dev.holdfast.lock.mysql.internal.server.MySqlErrors;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Batcher;
import dev.holdfast.lock.spi.support.Batcher.Call;
import dev.holdfast.lock.spi.support.Deadlines;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Runs the requests of concurrent callers together in one session.
 *
 * <p>A JDBC read timeout closes the session, and a suspended caller would keep renewals out of it. A request therefore
 * runs on its caller's thread only if it is alone and a session without other holders is free, and a session with other
 * holders waits for a late response. A caller that leaves early withdraws its request or, if the request was sent,
 * leaves its result to be undone before the session is checked in. This class is thread-safe.
 *
 * @param <Q> the request type
 * @param <R> the result type
 */
final class SessionBatcher<Q, R> {
    /** Keeps a statement below 16 kB. */
    private static final int MAX_BATCH_SIZE = 128;

    /** What a batch does. */
    interface Operation<Q, R> {
        /** Checks out a session for a lone request, if one is free that no other holder depends on. Does not block. */
        @Nullable
        MySqlSession tryCheckOut(Q request);

        /** Checks out the session for these requests, on a background thread. */
        MySqlSession checkOut(List<Q> requests, long deadline) throws BackendException, InterruptedException;

        /** Returns the failure for a caller whose deadline passed before its batch had a session. */
        BackendException noSession();

        /** Returns whether callers other than those of these requests hold locks in the session. */
        boolean hasOtherHolders(MySqlSession session, List<Q> requests);

        /** Returns one result per request. After a failure, each request must be safe to repeat. */
        List<R> run(MySqlSession session, List<Q> requests) throws SQLException;

        /** Undoes results whose callers have left. The session is still checked out. */
        default void undo(MySqlSession session, List<R> results) {}
    }

    /** One caller's request, to be used once. */
    static final class Ticket<Q> {
        private final Q request;
        private final CompletableFuture<Void> ended = new CompletableFuture<>();
        private volatile @Nullable MySqlSession session;
        private volatile boolean sessionMayBeStale;

        Ticket(Q request) {
            this.request = request;
        }

        /** Returns the session that may have received the request. After the call, null means that none ever will. */
        @Nullable
        MySqlSession session() {
            return session;
        }

        /** Returns a future that completes when the session has finished the request, and undone a late result. */
        CompletableFuture<Void> ended() {
            return ended;
        }

        /** Returns whether the session may have ended unnoticed before the request was sent. */
        boolean sessionMayBeStale() {
            return sessionMayBeStale;
        }
    }

    private final MySqlContext context;
    private final TimeSource time;
    private final long operationTimeout;
    private final String name;
    private final Operation<Q, R> operation;
    private final Batcher<Ticket<Q>, R> batcher;

    /** Creates a batcher for an operation that can use this many sessions at once; the name appears in messages. */
    SessionBatcher(MySqlContext context, String name, int sessions, Operation<Q, R> operation) {
        this.context = context;
        this.time = context.time();
        this.operationTimeout = context.settings().operationTimeout();
        this.name = name;
        this.operation = operation;
        this.batcher = new Batcher<>(time, sessions, MAX_BATCH_SIZE, this::send);
    }

    /** Runs a request and waits for its result until the deadline. */
    R call(Ticket<Q> ticket, long deadline) throws BackendException, InterruptedException {
        try {
            return batcher.callOrWithdraw(
                    ticket, deadline, operation::noSession, () -> MySqlErrors.noResponse(context.server(), name));
        } catch (BackendException e) {
            throw MySqlErrors.rethrowIfUnchecked(e);
        }
    }

    private void send(List<Call<Ticket<Q>, R>> batch, boolean mayBlock) {
        MySqlSession free = mayBlock ? operation.tryCheckOut(batch.get(0).request().request) : null;
        if (free != null) {
            runAndCheckIn(free, batch, batch.get(0).deadline());
            return;
        }
        context.pool().inBackground(() -> {
            try {
                checkOutAndRun(batch);
            } catch (BackendException | InterruptedException | RuntimeException | Error e) {
                fail(batch, e);
            }
        });
    }

    private void checkOutAndRun(List<Call<Ticket<Q>, R>> batch) throws BackendException, InterruptedException {
        long startedAt = time.nanoTime();
        long deadline = batch.get(0).deadline();
        List<Q> requests = new ArrayList<>(batch.size());
        for (Call<Ticket<Q>, R> call : batch) {
            deadline = Deadlines.later(deadline, call.deadline());
            requests.add(call.request().request);
        }
        MySqlSession session = operation.checkOut(requests, deadline);
        long now = time.nanoTime();
        // If getting the session used most of the time, a late response is likely and must not close the session.
        boolean late = now - startedAt > deadline - now;
        runAndCheckIn(session, batch, late ? Deadlines.later(deadline, now + operationTimeout) : deadline);
    }

    private void runAndCheckIn(MySqlSession session, List<Call<Ticket<Q>, R>> batch, long deadline) {
        try {
            List<Q> requests = new ArrayList<>(batch.size());
            batch.forEach(call -> requests.add(call.request().request));
            boolean keepOpen = operation.hasOtherHolders(session, requests);
            run(session, batch, keepOpen ? session.longestResponseTime() : deadline - time.nanoTime());
        } finally {
            context.pool().checkIn(session);
            for (int i = 0; i < batch.size(); i++) {
                batch.get(i).request().ended.complete(null);
            }
        }
    }

    private void run(MySqlSession session, List<Call<Ticket<Q>, R>> batch, long timeoutNanos) {
        List<Call<Ticket<Q>, R>> sent = new ArrayList<>(batch.size());
        List<Q> requests = new ArrayList<>(batch.size());
        for (Call<Ticket<Q>, R> call : batch) {
            Ticket<Q> ticket = call.request();
            ticket.sessionMayBeStale = session.mayBeStale();
            // The session is set first, so that the caller of a claimed request always sees it.
            ticket.session = session;
            if (call.claim()) {
                sent.add(call);
                requests.add(ticket.request);
            }
        }
        if (sent.isEmpty()) {
            return;
        }
        try {
            deliver(
                    session,
                    sent,
                    context.runner().run(session, name, timeoutNanos, same -> operation.run(same, requests)));
        } catch (BackendException e) {
            if (sent.size() > 1 && e.kind() == BackendException.Kind.REFUSED && !session.hasFailed()) {
                // The server may have rejected the statement because of a single request.
                sent.forEach(call -> run(session, List.of(call), session.longestResponseTime()));
            } else {
                fail(sent, e);
            }
        } catch (Error e) {
            // The session may hold locks that no caller has received.
            context.pool().failAfterError(session);
            throw e;
        }
    }

    private void deliver(MySqlSession session, List<Call<Ticket<Q>, R>> calls, List<R> results) {
        List<R> unwanted = new ArrayList<>();
        for (int i = 0; i < calls.size(); i++) {
            if (!calls.get(i).response().complete(results.get(i))) {
                unwanted.add(results.get(i));
            }
        }
        if (!unwanted.isEmpty()) {
            operation.undo(session, unwanted);
        }
    }

    private void fail(List<Call<Ticket<Q>, R>> calls, Throwable failure) {
        calls.forEach(call -> call.response().completeExceptionally(failure));
    }
}
