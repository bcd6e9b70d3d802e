/**
 * Locks in a PostgreSQL lease table, with fencing tokens from a sequence.
 *
 * <p><b>Algorithm.</b> A lock is a row with an owner ID, a token, an expiry time and a queue of waiting clients. Each
 * operation is one short transaction, so a held lock needs no connection. A release notifies the first waiter,
 * and waiters also poll. Readers have rows of their own, and appear to writers as one holder.
 *
 * <p><b>Safety.</b> A stored function serializes the operations on a name with a transaction-level advisory lock, and only
 * then reads the server's clock or draws a token. Tokens therefore follow the order of grants. Renewals and releases
 * compare the owner ID in the same transaction. Lease validity counts from before the request, so it ends before the
 * row expires unless the server's clock jumps. Grants and renewals override {@code synchronous_commit=off}, so they
 * survive a crash.
 *
 * <p><b>Classes.</b> Read the resource {@code schema.sql} first, which defines every operation, and then
 * {@code PostgresBackend}, which connects these groups:
 *
 * <ul>
 *   <li>Operations: {@code PostgresHold}, {@code PostgresLockTable}, {@code LockFunction}, {@code SingleStatement}.
 *   <li>Waiting: {@code PostgresWaiters}, {@code QueueEntry}.
 *   <li>Requests: {@code JdbcWorkerPool} runs each batch in a {@code PostgresSession}, on a connection from a
 *       {@code ConnectionSource}.
 *   <li>Schema: {@code PostgresSchema}, {@code SharedFunctionSetup}, {@code PostgresMaintenance}.
 *   <li>Guarantees: {@code PostgresMonitor}, {@code PostgresProbe}, {@code Replication}, {@code PostgresGuarantees}.
 * </ul>
 *
 * <p><b>Threads.</b> Callers only queue requests and wait for the results. Up to {@code connections} workers of the
 * client's {@code TimeSource} run the blocking JDBC calls, renewals first. One more worker listens for notifications
 * while callers wait. At close, short-lived threads cancel the running statements.
 */
@NullMarked
package dev.holdfast.lock.postgresql;

import org.jspecify.annotations.NullMarked;
