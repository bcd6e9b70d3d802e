/**
 * Locks that a quorum of independent Redis servers grants, without fencing tokens.
 *
 * <p><b>Algorithm.</b> Each node has one vote per lock: a key with the owner ID, whose time to live is the lease. The
 * client asks all nodes at once, and holds the lock if a majority of the configured nodes votes for it. Otherwise the
 * client releases its votes and waits for a notification or the next poll. A renewal needs a quorum too.
 *
 * <p><b>Safety.</b> Any two quorums share a node, and a node votes for one owner at a time. Lease validity counts from
 * before the first request, so it ends before the votes expire unless a node's clock jumps. A node that has restarted, been
 * promoted or evicted keys abstains for {@code max-lease}, until the votes that it may have lost have expired. Attempts are numbered, so a
 * late rollback cannot delete a newer vote. Without tokens, only a fenced transaction can reject a holder that pauses
 * beyond its lease.
 *
 * <p><b>Classes.</b> Read {@code QuorumAcquirer} first, with the resource {@code acquire.lua}. {@code RedlockBackend}
 * connects these groups:
 *
 * <ul>
 *   <li>Voting: {@code QuorumAttempt}, {@code QuorumRequest}, {@code Tally}, {@code RedlockScripts}.
 *   <li>Holding: {@code RedlockHold}, {@code QuorumRenewer}, {@code QuorumReleaser}.
 *   <li>Waiting: {@code ReleaseSubscriptions}.
 *   <li>Nodes: {@code NodeSet}, and for each {@code Node} a {@code RestartGuard}, an {@code EvictionGuard} and
 *       {@code PendingReleases}.
 *   <li>Guarantees: {@code RedlockProbe}, {@code NodeInfo}.
 *   <li>Inspection and revocation: {@code RedlockInspector}.
 * </ul>
 *
 * <p><b>Threads.</b> A caller submits a request to every node and waits for the tally. Each node has one pipelined
 * connection, whose reader thread reconnects and runs the callbacks, so those callbacks must not block. Subscriptions,
 * probes and repeated releases use the workers and timers of the client's {@code TimeSource}.
 */
@NullMarked
package dev.holdfast.lock.redlock;

import org.jspecify.annotations.NullMarked;
