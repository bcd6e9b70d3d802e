/**
 * Semaphores. Each permit is an ordinary lock that is requested without a wait, so only the servers limit the number of
 * holders. Everything in this package merely decides who asks for which permit, and when (rule K2).
 *
 * <ol>
 *   <li>A new caller scans the permits, and takes the first free one. With time to queue, it tries only a few.
 *   <li>If it finds none, the caller joins its client's {@code PermitWaiters}, and the client waits for the semaphore's
 *       queue lock. Only the client with that lock polls the permits. It gives the lock up when it has got one.
 *   <li>A turn at the queue takes several round trips, which is too slow to keep many permits in use. The client may
 *       therefore reuse the permit for a time slice, without another turn.
 *   <li>After the slice, a caller that comes straight back would always win the permit that it has just released. It
 *       therefore queues if another client waits.
 *   <li>If the client with the queue lock leaves a permit free, for example because it has died, the {@code QueueWatch}
 *       of the other clients lets them poll too.
 * </ol>
 *
 * <p>Nobody waits in the server's queue of a permit, where a dead waiter would block that permit.
 */
@NullMarked
package dev.holdfast.lock.internal.engine.semaphore;

import org.jspecify.annotations.NullMarked;
