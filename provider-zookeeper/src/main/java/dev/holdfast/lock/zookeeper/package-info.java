/**
 * Locks with fencing tokens on a ZooKeeper ensemble.
 *
 * <p><b>Algorithm.</b> Each contender creates an ephemeral sequential znode under the lock's parent, and watches the
 * nearest conflicting znode ahead. A contender holds the lock once no such znode is left. The znode's czxid is the
 * token. A renewal confirms the session and the znode, and a release deletes the znode.
 *
 * <p><b>Safety.</b> The leader orders all znodes, so no contender can appear ahead of an existing one. The servers keep
 * a znode until its session ends. A lease is therefore valid for at most the session timeout, counted from the last
 * activity that the leader is proven to have seen; {@code LeaderContact} has that proof. A znode's name contains the
 * owner ID, so the client finds the znode after a lost response, and never deletes another owner's by a late release.
 *
 * <p><b>Classes.</b> Read {@code LockNodeCreator} first, and then {@code ZooKeeperQueueEntry}, which waits for the
 * grant. {@code ZooKeeperBackend} connects these groups:
 *
 * <ul>
 *   <li>Queue: {@code ZooKeeperNames}, {@code LockQueue}, {@code CreateRequest}, {@code UnresolvedCreates}.
 *   <li>Holding: {@code ZooKeeperHold}, {@code ZooKeeperRenewer}, {@code ZooKeeperReleaser},
 *       {@code TransactionBatcher}.
 *   <li>Parent znodes: {@code ParentPredictor}, {@code ParentCleaner}.
 *   <li>Session: {@code SessionManager}, {@code Session}, {@code SessionWatches}, {@code SessionHeartbeat},
 *       {@code PathBudget}.
 *   <li>Connection: {@code CuratorClient}, which is owned or shared, and {@code ConnectionWatchdog}.
 *   <li>Guarantees: {@code ZooKeeperProbe}, {@code ZooKeeperGuarantees}, {@code EnsembleIdentity},
 *       {@code ServerVersions}.
 *   <li>Inspection and revocation: {@code ZooKeeperInspector}.
 * </ul>
 *
 * <p><b>Threads.</b> A caller starts an asynchronous request and waits for its future. ZooKeeper's event thread
 * delivers all responses and watch events in order, so callbacks must not block. Heartbeats, probes and the cleanup of
 * parents run on the client's {@code TimeSource}. A short-lived thread closes an owned Curator client.
 */
@NullMarked
package dev.holdfast.lock.zookeeper;

import org.jspecify.annotations.NullMarked;
