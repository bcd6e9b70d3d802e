package dev.holdfast.lock.etcd;

import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.KeyValue;
import io.etcd.jetcd.kv.GetResponse;
import io.etcd.jetcd.kv.TxnResponse;
import io.etcd.jetcd.op.Cmp;
import io.etcd.jetcd.op.CmpTarget;
import io.etcd.jetcd.op.Op;
import io.etcd.jetcd.options.DeleteOption;
import io.etcd.jetcd.options.GetOption;
import io.etcd.jetcd.options.PutOption;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Sends the reads and transactions that operate on a lock's queue. All are idempotent, and no method blocks. */
final class QueueRequests {
    /** The most contenders in one transaction. etcd's default limit is 128 operations. */
    static final int MAX_BATCH = 64;

    /** The most keys that one read lists per range. A contender with more predecessors reads again later. */
    private static final int MAX_LISTED = 128;

    /** The result has the key and its revisions. etcd 3.7 omits the lease as well as the value. */
    private static final GetOption KEY_ONLY =
            GetOption.builder().withKeysOnly(true).build();

    private QueueRequests() {}

    /**
     * The result of reading one key.
     *
     * @param createRevision 0 if the key does not exist
     */
    record KeyState(long createRevision, long raftTerm) {}

    /**
     * Creates the contender's keys and reads the queue in one transaction. A repeated request finds the existing key.
     *
     * @param markerLease the lease for the contender's marker; null if the contender has no marker
     */
    static CompletableFuture<QueueView> enqueue(
            MemberConnection connection, Contender contender, @Nullable MarkerLease markerLease) {
        // A leftover marker must not get a new queue key: a contender that queued in between would wait for the marker
        // while this contender waits for that one.
        List<Cmp> absent =
                contender.storedKeys().stream().map(key -> createdAt(key, 0)).toList();
        return enqueueIf(connection, absent, null, contender, markerLease);
    }

    /**
     * Deletes the holder's keys and enqueues the next contender in one transaction. Changes nothing if the holder's key
     * or a lease is gone. A repeated request finds the next contender's key.
     */
    static CompletableFuture<QueueView> releaseAndEnqueue(
            MemberConnection connection, Contender holder, Contender next, @Nullable MarkerLease markerLease) {
        List<Cmp> held = List.of(createdAt(holder.key(), holder.token()));
        return enqueueIf(connection, held, holder, next, markerLease);
    }

    private static CompletableFuture<QueueView> enqueueIf(
            MemberConnection connection,
            List<Cmp> conditions,
            @Nullable Contender holder,
            Contender contender,
            @Nullable MarkerLease markerLease) {
        List<Op> operations = new ArrayList<>(holder == null ? List.of() : deletes(holder.storedKeys()));
        // The read comes before the puts, so that etcd does not load and return the new keys.
        operations.addAll(readConflicts(contender.lock(), contender.mode(), options -> options.withLimit(MAX_LISTED)));
        operations.add(put(contender.key(), ByteSequence.EMPTY, contender.leaseId()));
        DelayMarker marker = contender.marker();
        if (marker != null && markerLease != null) {
            operations.add(put(marker.key(), markerLease.markerValue(), markerLease.id()));
        }

        List<Op> findKey = List.of(Op.get(contender.key(), GetOption.DEFAULT));
        return connection
                .transactions()
                .commit(new Transaction(holder == null ? 0 : holder.token(), conditions, operations, findKey))
                .thenCompose(result -> viewAfterEnqueue(connection, contender, result))
                .exceptionally(failure -> {
                    if (EtcdErrors.isLeaseNotFound(failure)) {
                        return QueueView.NO_KEY;
                    }
                    throw new CompletionException(failure);
                });
    }

    private static CompletableFuture<QueueView> viewAfterEnqueue(
            MemberConnection connection, Contender contender, Transaction.Result result) {
        if (result.succeeded()) {
            return CompletableFuture.completedFuture(
                    view(QueueView.Status.CREATED, contender, result.revision(), result.reads(), result));
        }
        GetResponse read = result.reads().get(0);
        long token = createRevision(read);
        // A key on another lease is left from an earlier contender of this attempt, and no renewal would extend it.
        // That happens if the revocation reached another cluster, whose error has no cluster ID.
        return token == 0 || read.getKvs().get(0).getLease() != contender.leaseId()
                ? CompletableFuture.completedFuture(QueueView.NO_KEY)
                : readQueue(connection, contender, token);
    }

    /** Reads the contender's own key and its predecessors. */
    static CompletableFuture<QueueView> readQueue(MemberConnection connection, Contender contender, long token) {
        List<Op> reads = new ArrayList<>(List.of(Op.get(contender.key(), KEY_ONLY)));
        reads.addAll(readConflicts(
                contender.lock(),
                contender.mode(),
                options -> options.withLimit(MAX_LISTED).withMaxCreateRevision(token - 1)));
        return read(connection, reads)
                .thenApply(result -> createRevision(result.reads().get(0)) == token
                        ? view(
                                QueueView.Status.FOUND,
                                contender,
                                token,
                                result.reads().subList(1, reads.size()),
                                result)
                        : QueueView.NO_KEY);
    }

    private static QueueView view(
            QueueView.Status status,
            Contender contender,
            long token,
            List<GetResponse> ranges,
            Transaction.Result result) {
        List<ByteSequence> ownKeys = contender.storedKeys();
        List<ByteSequence> predecessors = keys(ranges)
                .map(KeyValue::getKey)
                .filter(key -> !ownKeys.contains(key))
                .toList();
        boolean complete = ranges.stream().noneMatch(GetResponse::isMore);
        return new QueueView(status, token, predecessors, complete, result.revision(), result.raftTerm());
    }

    /** Reads whether the lock has a queue key or marker that conflicts with this mode. */
    static CompletableFuture<Boolean> isBusy(MemberConnection connection, LockKeys lock, LockMode mode) {
        return read(connection, readConflicts(lock, mode, options -> options.withLimit(1)))
                .thenApply(result -> keys(result.reads()).findAny().isPresent());
    }

    /**
     * Reads the create revision of the oldest key that conflicts with this mode, or 0 if there is none. Unlike {@link
     * #isBusy}, this sorts.
     */
    static CompletableFuture<Long> blockerToken(MemberConnection connection, LockKeys lock, LockMode mode) {
        UnaryOperator<GetOption.Builder> oldest = options -> options.withLimit(1)
                .withSortField(GetOption.SortTarget.CREATE)
                .withSortOrder(GetOption.SortOrder.ASCEND);
        return read(connection, readConflicts(lock, mode, oldest))
                .thenApply(result -> keys(result.reads())
                        .mapToLong(KeyValue::getCreateRevision)
                        .min()
                        .orElse(0));
    }

    /** Returns one read for each range of keys that conflict with this mode. */
    private static List<Op> readConflicts(LockKeys lock, LockMode mode, UnaryOperator<GetOption.Builder> options) {
        return lock.conflictingRanges(mode).stream()
                .<Op>map(range -> Op.get(
                        range.start(),
                        options.apply(GetOption.builder().withRange(range.end()).withKeysOnly(true))
                                .build()))
                .toList();
    }

    private static CompletableFuture<Transaction.Result> read(MemberConnection connection, List<Op> reads) {
        return connection.transactions().commit(new Transaction(0, List.of(), reads, List.of()));
    }

    /** Reads the queue keys of up to {@link #MAX_BATCH} contenders. */
    static CompletableFuture<List<KeyState>> readKeys(MemberClient client, List<Contender> contenders) {
        return splitIfTooLarge(
                contenders,
                batch -> client.send(etcd -> etcd.getKVClient()
                                .txn()
                                .Then(batch.stream()
                                        .map(contender -> Op.get(contender.key(), KEY_ONLY))
                                        .toArray(Op[]::new))
                                .commit())
                        .thenApply(response -> response.getGetResponses().stream()
                                .map(read -> new KeyState(
                                        createRevision(read),
                                        response.getHeader().getRaftTerm()))
                                .toList()));
    }

    /**
     * Attaches the markers of up to {@link #MAX_BATCH} contenders to another lease. The result for a contender is false
     * if its queue key or marker is gone, or if the marker is on a newer lease: a late request must not move it back.
     */
    static CompletableFuture<List<Boolean>> moveMarkers(
            MemberClient client, List<Contender> contenders, MarkerLease lease) {
        return splitIfTooLarge(contenders, batch -> {
            if (batch.size() == 1) {
                return client.send(etcd -> etcd.getKVClient()
                                .txn()
                                .If(mayMove(batch.get(0), lease))
                                .Then(move(batch.get(0), lease))
                                .commit())
                        .thenApply(response -> List.of(response.isSucceeded()));
            }
            return client.send(etcd -> etcd.getKVClient()
                            .txn()
                            .Then(batch.stream()
                                    .map(contender ->
                                            Op.txn(mayMove(contender, lease), move(contender, lease), new Op[0]))
                                    .toArray(Op[]::new))
                            .commit())
                    .thenApply(response -> response.getTxnResponses().stream()
                            .map(TxnResponse::isSucceeded)
                            .toList());
        });
    }

    private static Cmp[] mayMove(Contender contender, MarkerLease lease) {
        return new Cmp[] {
            createdAt(contender.key(), contender.token()),
            // etcd evaluates a value comparison as false if the key does not exist.
            new Cmp(contender.requireMarker().key(), Cmp.Op.LESS, CmpTarget.value(lease.nextMarkerValue()))
        };
    }

    private static Op[] move(Contender contender, MarkerLease lease) {
        return new Op[] {put(contender.requireMarker().key(), lease.markerValue(), lease.id())};
    }

    /**
     * Attaches a holder's keys to a final lease, which no renewal extends. The create revision stays. The result is
     * false, and nothing changes, if the queue key is gone.
     */
    static CompletableFuture<Boolean> attachToFinalLease(MemberClient client, Contender holder, long leaseId) {
        List<Op> puts = new ArrayList<>(List.of(put(holder.key(), ByteSequence.EMPTY, leaseId)));
        DelayMarker marker = holder.marker();
        if (marker != null) {
            puts.add(put(marker.key(), MarkerLease.FINAL_MARKER_VALUE, leaseId));
        }
        return client.send(etcd -> etcd.getKVClient()
                        .txn()
                        .If(createdAt(holder.key(), holder.token()))
                        .Then(puts.toArray(Op[]::new))
                        .commit())
                .thenApply(TxnResponse::isSucceeded);
    }

    /** Sends a batch, and halves it for as long as it exceeds the servers' {@code --max-txn-ops}. */
    private static <T> CompletableFuture<List<T>> splitIfTooLarge(
            List<Contender> batch, Function<List<Contender>, CompletableFuture<List<T>>> request) {
        return request.apply(batch).exceptionallyCompose(failure -> {
            if (batch.size() == 1 || !EtcdErrors.hasTooManyOperations(failure)) {
                return CompletableFuture.failedFuture(failure);
            }
            int half = batch.size() / 2;
            return splitIfTooLarge(batch.subList(0, half), request)
                    .thenCombine(
                            splitIfTooLarge(batch.subList(half, batch.size()), request),
                            (first, second) -> Stream.concat(first.stream(), second.stream())
                                    .toList());
        });
    }

    /**
     * Deletes {@code ifTrue} if the key has this create revision, and {@code ifFalse} otherwise. The result is the
     * outcome of the comparison.
     */
    static CompletableFuture<Boolean> deleteIfCreatedAt(
            MemberConnection connection,
            ByteSequence key,
            long revision,
            List<ByteSequence> ifTrue,
            List<ByteSequence> ifFalse) {
        return connection
                .transactions()
                .commit(new Transaction(revision, List.of(createdAt(key, revision)), deletes(ifTrue), deletes(ifFalse)))
                .thenApply(Transaction.Result::succeeded);
    }

    /**
     * Checks read and write permission without a change: etcd authorizes both branches before it runs either. The write
     * is a delete, because a full database rejects every transaction that contains a put.
     */
    static CompletableFuture<TxnResponse> checkPermission(MemberClient client, ByteSequence key) {
        return client.send(etcd -> etcd.getKVClient()
                .txn()
                .If(new Cmp(key, Cmp.Op.GREATER, CmpTarget.createRevision(Long.MAX_VALUE)))
                .Then(
                        Op.delete(key, DeleteOption.DEFAULT),
                        Op.get(
                                key,
                                GetOption.builder().isPrefix(true).withLimit(1).build()))
                .commit());
    }

    private static Stream<KeyValue> keys(List<GetResponse> reads) {
        return reads.stream().flatMap(read -> read.getKvs().stream());
    }

    private static Cmp createdAt(ByteSequence key, long revision) {
        return new Cmp(key, Cmp.Op.EQUAL, CmpTarget.createRevision(revision));
    }

    private static Op put(ByteSequence key, ByteSequence value, long leaseId) {
        return Op.put(key, value, PutOption.builder().withLeaseId(leaseId).build());
    }

    private static List<Op> deletes(List<ByteSequence> keys) {
        return keys.stream()
                .<Op>map(key -> Op.delete(key, DeleteOption.DEFAULT))
                .toList();
    }

    private static long createRevision(GetResponse read) {
        return read.getKvs().isEmpty() ? 0 : read.getKvs().get(0).getCreateRevision();
    }
}
