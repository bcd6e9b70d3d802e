package dev.holdfast.lock.zookeeper;

import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Batcher;
import dev.holdfast.lock.spi.support.Batcher.Call;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.Op;

/**
 * Combines the releases of concurrent callers into {@code multi} transactions.
 *
 * <p>If the server rejects one operation, it rolls back the whole transaction. Every caller then receives
 * {@link #NOT_APPLIED} and continues with requests of its own, so that an error reaches only the caller that caused it.
 * This class is thread-safe.
 */
final class TransactionBatcher {
    /** The result of a write that changed nothing, because it was rolled back. */
    static final Code NOT_APPLIED = Code.RUNTIMEINCONSISTENCY;

    /** Up to this number of concurrent callers, no write waits for another. */
    static final int MAX_IN_FLIGHT = 4;

    private static final String OPERATION = "delete";
    private static final int MAX_WRITES = 64;

    /** An allowance for what an operation contains besides its path: headers, data and ACL. */
    private static final int OPERATION_BYTES = 2048;

    /** The operations of one caller, which are applied atomically. */
    record Write(Session session, List<Op> operations) {
        private int bytes() {
            int bytes = 0;
            for (Op operation : operations) {
                bytes += session.budget().cost(operation.getPath()) + OPERATION_BYTES;
            }
            return bytes;
        }
    }

    private final String servers;
    private final ConnectionWatchdog watchdog;
    private final TimeSource time;
    private final int juteMaxBuffer;
    private final Batcher<Write, Code> batcher;
    /** Responses arrive in order, so this one is outstanding if any is. */
    private volatile CompletableFuture<?> lastTransaction = CompletableFuture.completedFuture(true);

    TransactionBatcher(String servers, ConnectionWatchdog watchdog, TimeSource time, int juteMaxBuffer) {
        this.servers = servers;
        this.watchdog = watchdog;
        this.time = time;
        this.juteMaxBuffer = juteMaxBuffer;
        this.batcher = new Batcher<>(time, MAX_IN_FLIGHT, MAX_WRITES, (calls, mayBlock) -> send(calls));
    }

    /** Sends a write and returns its result code. */
    Code execute(Write write, long deadline) throws BackendException, InterruptedException {
        long start = time.nanoTime();
        return batcher.callOrWithdraw(
                write,
                deadline,
                () -> ZooKeeperErrors.unavailable(servers, OPERATION + " could not be sent in time", null),
                () -> {
                    watchdog.watch(lastTransaction, start);
                    return ZooKeeperErrors.timedOut(servers, OPERATION);
                });
    }

    private void send(List<Call<Write, Code>> calls) {
        calls.stream()
                .filter(Call::claim)
                .collect(Collectors.groupingBy(call -> call.request().session()))
                .forEach((session, claimed) -> Session.batches(
                                claimed, call -> call.request().bytes(), juteMaxBuffer)
                        .forEach(batch -> commit(session, batch)));
    }

    private void commit(Session session, List<Call<Write, Code>> calls) {
        List<Op> operations = new ArrayList<>();
        calls.forEach(call -> operations.addAll(call.request().operations()));
        lastTransaction = session.commit(operations).thenAccept(response -> {
            watchdog.responseReceived();
            // Only a rollback has both an error and results. Any other error concerns the connection or the session.
            Code code = response.isOk() || response.value() == null ? response.code() : NOT_APPLIED;
            calls.forEach(call -> call.response().complete(code));
        });
    }
}
