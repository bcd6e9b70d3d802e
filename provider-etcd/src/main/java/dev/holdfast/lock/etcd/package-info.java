/**
 * Locks with fencing tokens on an etcd cluster.
 *
 * <p><b>Algorithm.</b> Each contender creates a key under the lock's prefix, on an etcd lease of its own, and watches
 * for the deletion of older keys. A contender holds the lock once no conflicting key is older than its own. The key's
 * create revision is the token. A renewal extends the etcd lease and reads the key, and a release deletes the key.
 *
 * <p><b>Safety.</b> Raft orders all keys, so no contender can appear ahead of an existing one. A release compares the
 * create revision, so a late or repeated request cannot free another owner's lock. A keep-alive counts only if a
 * linearizable request succeeds in the same Raft term. A resumed leader can still revoke a lease early, so by default a
 * second key, the lock-delay marker, keeps the lock taken until the holder's lease validity has ended.
 *
 * <p><b>Classes.</b> Read {@code ContenderQueue} first, and then {@code QueueRequests}, which builds the transactions.
 * {@code EtcdBackend} connects these groups:
 *
 * <ul>
 *   <li>Keys: {@code EtcdNames}, {@code LockKeys}, {@code Contender}, {@code ContenderRegistry}.
 *   <li>Waiting: {@code EtcdQueueEntry}, {@code Predecessors}, {@code DeleteWatcher}, {@code UnqueuedWaiter}.
 *   <li>Holding: {@code EtcdHold}, {@code EtcdRenewer}, {@code LeasePool}, {@code GrantThrottle}.
 *   <li>Lock delay: {@code LockDelay}, {@code DelayMarker}, {@code MarkerLeaseCache}.
 *   <li>Requests: {@code RequestRunner} repeats a slow request at the next member of a {@code MemberSelector}, and
 *       {@code TransactionBatcher} merges concurrent reads and releases.
 *   <li>Guarantees: {@code EtcdProbe}, {@code EtcdGuarantees}, {@code ClusterIdentity}.
 *   <li>Inspection and revocation: {@code EtcdInspector}, {@code StoredQueue}.
 * </ul>
 *
 * <p><b>Threads.</b> A caller starts an asynchronous request and waits for its future. Each {@code MemberChannel} has
 * one I/O thread, which runs the callbacks of responses and watches, so those callbacks must not block. An
 * application's jetcd client uses its own threads instead. Probes and timers run on the client's {@code TimeSource}.
 */
@NullMarked
package dev.holdfast.lock.etcd;

import org.jspecify.annotations.NullMarked;
