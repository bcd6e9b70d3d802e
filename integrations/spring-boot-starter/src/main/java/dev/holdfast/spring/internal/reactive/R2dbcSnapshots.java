package dev.holdfast.spring.internal.reactive;

import dev.holdfast.lock.LockRequest;
import io.r2dbc.spi.Connection;
import io.r2dbc.spi.IsolationLevel;
import java.util.Set;
import org.springframework.r2dbc.connection.ConnectionHolder;
import org.springframework.transaction.reactive.TransactionContext;
import org.springframework.transaction.reactive.TransactionSynchronization;
import org.springframework.transaction.reactive.TransactionSynchronizationManager;
import reactor.core.publisher.Mono;
import reactor.util.context.ContextView;

/**
 * Refuses a new lock in a reactive transaction whose snapshot may be older. Loaded only with Spring R2DBC.
 *
 * <p>R2DBC drivers begin a transaction explicitly, so the server's status does not show whether it has read. Spring's
 * holder does count the requests for the connection, and {@code DatabaseClient} returns none before the transaction
 * ends. The drivers know their isolation level without a statement.
 */
final class R2dbcSnapshots {
    /** The drivers of the databases that implement REPEATABLE READ with a snapshot. */
    private static final Set<String> DRIVER_PACKAGES = Set.of("io.r2dbc.postgresql", "io.asyncer.r2dbc.mysql");

    private R2dbcSnapshots() {}

    static void requireNone(String lock, ContextView context) {
        TransactionContext transaction = context.get(TransactionContext.class);
        synchronized (transaction) {
            if (transaction.getResources().values().stream().noneMatch(R2dbcSnapshots::hasSnapshot)) {
                return;
            }
            IllegalStateException refusal = new IllegalStateException("Cannot acquire " + LockRequest.of(lock)
                    + ": the caller's transaction has already run a statement at REPEATABLE READ, so reads under the"
                    + " lock would miss the previous holder's commit. Run that transaction at READ_COMMITTED");
            var manager = new TransactionSynchronizationManager(transaction);
            if (manager.isSynchronizationActive()) {
                manager.registerSynchronization(new FailedCommit(refusal));
            }
            throw refusal;
        }
    }

    private static boolean hasSnapshot(Object resource) {
        if (!(resource instanceof ConnectionHolder holder && holder.isOpen())) {
            return false;
        }
        // A pool wraps the connection, but not its metadata.
        Connection connection = holder.getConnection();
        return DRIVER_PACKAGES.contains(connection.getMetadata().getClass().getPackageName())
                && !connection.isAutoCommit()
                && IsolationLevel.REPEATABLE_READ.equals(connection.getTransactionIsolationLevel());
    }

    /** A loop that catches the refusal would otherwise commit a part of its records. */
    private record FailedCommit(IllegalStateException refusal) implements TransactionSynchronization {
        @Override
        public Mono<Void> beforeCommit(boolean readOnly) {
            return readOnly ? Mono.empty() : Mono.error(refusal);
        }
    }
}
