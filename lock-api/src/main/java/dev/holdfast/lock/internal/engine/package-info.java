/**
 * The engine behind the public client. A backend sends single requests, and the engine does everything else: queueing,
 * retries, reentrancy, renewal, release and shutdown.
 *
 * <h2>Algorithm</h2>
 *
 * A caller waits in the client's {@code LockTable} for its turn, which is the right to contend at the server. It then
 * sends requests under a new owner ID until the backend grants the lock or the wait ends. A grant becomes a
 * {@code HeldLock}, with one {@code LeaseHandle} for each reentrant lease. The {@code LeaseRenewer} extends the hold
 * until it is released or lost. The {@code Releaser} then frees the lock and passes the turn on.
 *
 * <h2>Why it is safe</h2>
 *
 * <ul>
 *   <li>Only the server grants a lock, even between two callers of one client. The local queue only saves requests.
 *   <li>A lease's validity counts from before the request that the server confirmed, less a margin for clock drift. It
 *       therefore ends before the server can expire the lock, even if no thread of the engine runs.
 *   <li>A hold ends exactly once, and a late renewal cannot revive it.
 *   <li>An owner ID is never reused, so a request with an unknown outcome can be undone without harming another holder.
 *   <li>A grant is released instead of delivered if its token is too low or the servers no longer meet the requirements.
 * </ul>
 *
 * <h2>Where to start</h2>
 *
 * Read {@code acquire.AcquireOperation} first, and then {@code state.HeldLock}. This package opens the backend, wires
 * the components in {@code OpenBackend}, receives calls in {@code LockEngine}, and closes the client in
 * {@code Shutdown}. Each layer uses only the later ones: {@code pattern}, this package, {@code semaphore},
 * {@code acquire}, {@code upkeep}, {@code state}, {@code task}, {@code request}.
 *
 * <h2>Threads</h2>
 *
 * Blocking acquires and releases run on the caller's thread. All other work runs on the client's {@code TimeSource}.
 * One {@code MaintenanceLoop} starts the recurring jobs, and hands their requests to bounded executors, so that a
 * request that hangs delays no other lease. No request is sent and no listener is called under a mutex.
 * docs/architecture.md has the thread limits and the lock order.
 */
@NullMarked
package dev.holdfast.lock.internal.engine;

import org.jspecify.annotations.NullMarked;
