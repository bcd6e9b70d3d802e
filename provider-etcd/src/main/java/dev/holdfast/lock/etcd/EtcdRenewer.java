package dev.holdfast.lock.etcd;

import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Renews held locks in batches. Thread-safe.
 *
 * <p>A renewal sends three requests in parallel: a lease keep-alive, a linearizable read of the queue key, and the
 * extension of the lock-delay marker. It counts only if all three succeed and the first two have the same raft term.
 * The read is needed because etcd can confirm a keep-alive for a lease that is already being revoked.
 *
 * <p>Once the callers' connection has been crowded, renewals use a connection of their own. They then neither queue
 * behind other responses on the I/O thread, nor fail when a caller's timeout makes the client reconnect.
 */
final class EtcdRenewer {
    /** The client gives a repeated renewal at most this many operation timeouts. */
    private static final int SLOW_FACTOR = 4;

    private final RequestRunner shared;
    private final RequestRunner reserved;
    /** Serves repeated renewals, because the other connections end each call at the operation timeout. */
    private final RequestRunner slow;

    private final LockDelay lockDelay;
    private final TimeSource time;

    EtcdRenewer(RequestRunner requests, LockDelay lockDelay, TimeSource time) {
        this.shared = requests;
        this.reserved = withOwnConnections(requests, time, requests.operationTimeout());
        this.slow = withOwnConnections(requests, time, SLOW_FACTOR * requests.operationTimeout());
        this.lockDelay = lockDelay;
        this.time = time;
    }

    private static RequestRunner withOwnConnections(RequestRunner requests, TimeSource time, long timeout) {
        return new RequestRunner(requests.members().withOwnConnections(timeout), time, timeout);
    }

    /** The renewal of one hold, which the first definite result from any member completes. */
    private static final class Renewal {
        final EtcdHold hold;
        final CompletableFuture<HoldState> result = new CompletableFuture<>();
        volatile @Nullable Throwable lastFailure;

        Renewal(EtcdHold hold) {
            this.hold = hold;
        }

        HoldState state() {
            if (result.isDone()) {
                return result.join();
            }
            Throwable failure = lastFailure;
            return new HoldState.Unknown(failure != null ? failure : new TimeoutException(EtcdErrors.NO_RESPONSE));
        }
    }

    /** Returns the state of each hold. Renewals that one member does not confirm in time are sent to the next. */
    List<HoldState> renew(List<EtcdHold> holds, long deadline) throws InterruptedException {
        RequestRunner usual = shared.wasCrowded() ? reserved : shared;
        RequestRunner requests = deadline - time.nanoTime() > shared.operationTimeout() ? slow : usual;
        List<Renewal> renewals = holds.stream().map(Renewal::new).toList();
        CompletableFuture<Void> allDecided = RequestRunner.allDone(
                renewals.stream().map(renewal -> renewal.result).toList());
        List<CompletableFuture<Void>> rounds = new ArrayList<>();
        try {
            for (int membersLeft = requests.members().size();
                    membersLeft > 0 && !allDecided.isDone() && !Deadlines.hasPassed(time, deadline);
                    membersLeft--) {
                MemberConnection connection = requests.members().current();
                long sentAt = time.nanoTime();
                CompletableFuture<Void> round = sendUndecided(connection, renewals, sentAt);
                rounds.add(round);
                if (!time.awaitAny(requests.hedgeAt(sentAt, deadline, membersLeft), allDecided, round)) {
                    requests.onSlowResponse(connection, sentAt, round);
                } else if (!allDecided.isDone() && round.isCompletedExceptionally()) {
                    requests.onFailure(
                            connection,
                            EtcdErrors.classify(round.handle((ok, e) -> e).join()));
                }
            }
            time.awaitAny(deadline, allDecided, RequestRunner.allDone(rounds));
        } catch (BackendException e) {
            renewals.forEach(renewal -> renewal.lastFailure = e);
        }
        return renewals.stream().map(Renewal::state).toList();
    }

    private CompletableFuture<Void> sendUndecided(MemberConnection connection, List<Renewal> renewals, long sentAt) {
        List<CompletableFuture<?>> sent = new ArrayList<>();
        var byLeaseLength = renewals.stream()
                .filter(renewal -> !renewal.result.isDone())
                .collect(Collectors.groupingBy(
                        renewal -> renewal.hold.contender().leaseLength()));
        for (List<Renewal> group : byLeaseLength.values()) {
            for (int from = 0; from < group.size(); from += QueueRequests.MAX_BATCH) {
                int to = Math.min(from + QueueRequests.MAX_BATCH, group.size());
                sendBatch(connection, group.subList(from, to), sentAt, sent);
            }
        }
        return CompletableFuture.allOf(sent.toArray(CompletableFuture<?>[]::new));
    }

    private void sendBatch(
            MemberConnection connection, List<Renewal> batch, long sentAt, List<CompletableFuture<?>> sent) {
        List<Contender> contenders =
                batch.stream().map(renewal -> renewal.hold.contender()).toList();
        var keys = RequestRunner.send(connection.client(), client -> QueueRequests.readKeys(client, contenders));
        var markers = RequestRunner.send(connection.client(), client -> lockDelay.extend(client, contenders, false));
        for (int i = 0; i < batch.size(); i++) {
            int index = i;
            Renewal renewal = batch.get(i);
            Contender contender = contenders.get(i);
            var keepAlive = RequestRunner.send(
                    connection.client(),
                    client -> LeaseRequests.keepAlive(client, contender.leaseId(), contender.key()));
            CompletableFuture<HoldState> state = keys.thenCompose(all -> {
                QueueRequests.KeyState key = all.get(index);
                if (key.createRevision() != contender.token()) {
                    return CompletableFuture.completedFuture(renewal.hold.reportLoss());
                }
                return keepAlive.thenCombine(
                        markers, (lease, extended) -> confirm(contender, key, lease, extended.get(index), sentAt));
            });
            sent.add(state.whenComplete((result, failure) -> {
                if (failure != null) {
                    renewal.lastFailure = failure;
                } else if (result instanceof HoldState.Unknown unknown) {
                    renewal.lastFailure = unknown.cause();
                } else {
                    renewal.result.complete(result);
                }
            }));
        }
    }

    private static HoldState confirm(
            Contender contender,
            QueueRequests.KeyState key,
            LeaseRequests.KeepAlive keepAlive,
            boolean markerExtended,
            long sentAt) {
        if (!keepAlive.leaseExists()) {
            return new HoldState.Unknown(new IllegalStateException("The lock's key exists, but its lease has ended"));
        }
        keepAlive.requireTerm(key.raftTerm());
        contender.confirmLease(sentAt);
        return markerExtended
                ? new HoldState.Held(contender.validFrom())
                : new HoldState.Unknown(new IllegalStateException("The lock-delay marker could not be extended"));
    }

    void close() {
        reserved.close();
        slow.close();
    }
}
