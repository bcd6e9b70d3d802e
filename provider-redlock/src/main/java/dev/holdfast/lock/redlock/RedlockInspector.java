package dev.holdfast.lock.redlock;

import static dev.holdfast.lock.redlock.QuorumAttempt.bytes;

import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.redis.client.KeyScan;
import dev.holdfast.lock.redis.client.RedisNames;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListSet;

/** Implements the operator's commands, inspect, list and revoke, and the permission check at open. */
final class RedlockInspector {
    /** The number of locks that are inspected at once, so that renewals do not wait behind a long listing. */
    private static final int BATCH = 200;

    private final NodeSet nodes;
    private final RedisNames names;
    private final RedlockSettings settings;
    private final TimeSource time;

    RedlockInspector(NodeSet nodes, RedisNames names, RedlockSettings settings, TimeSource time) {
        this.nodes = nodes;
        this.names = names;
        this.settings = settings;
        this.time = time;
    }

    /** Returns the owner that has a quorum of the votes, if there is one. */
    Optional<LockStatus.Holder> holder(String name, long deadline) throws BackendException, InterruptedException {
        QuorumRequest request = nodes.broadcast(RedlockScripts.INSPECT, bytes(names.key(name)));
        requireQuorum(request, deadline);
        return holder(request);
    }

    /** Returns the locks of the namespace that have a holder. */
    List<LockStatus> heldLocks(long deadline) throws BackendException, InterruptedException {
        List<String> keys = scanKeys(deadline);
        List<LockStatus> held = new ArrayList<>();
        for (int from = 0; from < keys.size(); from += BATCH) {
            List<String> batch = keys.subList(from, Math.min(from + BATCH, keys.size()));
            List<QuorumRequest> requests = batch.stream()
                    .map(key -> nodes.broadcast(RedlockScripts.INSPECT, bytes(key)))
                    .toList();
            long nodeDeadline = Deadlines.earlier(time.nanoTime() + settings.nodeTimeout(), deadline);
            for (int i = 0; i < batch.size(); i++) {
                requests.get(i).awaitAll(nodeDeadline);
                requests.get(i).requireQuorum(deadline);
                Optional<LockStatus.Holder> holder = holder(requests.get(i));
                if (holder.isPresent()) {
                    held.add(new LockStatus(names.name(batch.get(i)), holder, Optional.empty()));
                }
            }
        }
        return held;
    }

    /** Scans all nodes until a quorum has finished. Every held lock has a vote on one of those nodes. */
    private List<String> scanKeys(long deadline) throws BackendException, InterruptedException {
        Set<String> keys = new ConcurrentSkipListSet<>();
        QuorumRequest scans = nodes.newRequest();
        try {
            for (int node = 0; node < nodes.size(); node++) {
                scanNextPage(node, new KeyScan(names), scans, keys);
            }
            scans.requireQuorum(deadline);
        } finally {
            scans.close();
        }
        return List.copyOf(keys);
    }

    private void scanNextPage(int node, KeyScan scan, QuorumRequest scans, Set<String> keys) {
        nodes.get(node).run(KeyScan.SCRIPT, scan.arguments(), (response, failure) -> {
            if (response instanceof byte[] page) {
                keys.addAll(scan.read(page));
            }
            if (failure != null || scan.isComplete()) {
                scans.callback(node).completed(response, failure);
            } else if (scans.tally().pending() > 0) {
                scanNextPage(node, scan, scans, keys);
            }
        });
    }

    private Optional<LockStatus.Holder> holder(QuorumRequest request) {
        return request.storedVotes().entrySet().stream()
                .filter(votes -> votes.getValue().size() >= nodes.quorum())
                .map(votes -> new LockStatus.Holder(votes.getKey(), OptionalLong.empty(), remaining(votes.getValue())))
                .findFirst();
    }

    /** Returns the time until fewer than a quorum of these votes are left. */
    private Optional<Duration> remaining(List<Long> votes) {
        long millis = votes.stream().sorted().toList().get(votes.size() - nodes.quorum());
        return millis < 0 ? Optional.empty() : Optional.of(Duration.ofMillis(millis));
    }

    /**
     * Deletes an owner's votes, unless the nodes show that the owner has no quorum.
     *
     * <p>Every node that responds stores a marker and refuses the owner's votes from then on. A result of true means
     * that a quorum has the marker. Every renewal needs one of those nodes, so none can succeed.
     */
    boolean revoke(String name, String ownerId, long deadline) throws BackendException, InterruptedException {
        byte[] key = bytes(names.key(name));
        QuorumRequest check = nodes.broadcast(RedlockScripts.CHECK, key, bytes(ownerId));
        requireQuorum(check, deadline);
        if (check.tally().isRejected()) {
            return false;
        }
        // The holder stops renewing when its lease ends. The second max-lease covers requests that arrive late.
        long markerMillis = 2 * Deadlines.ceilMillis(Duration.ofNanos(settings.maxLease()));
        QuorumRequest revocation = nodes.broadcast(
                RedlockScripts.REVOKE, key, bytes(names.revoked(ownerId)), bytes(ownerId), bytes(markerMillis));
        try {
            requireQuorum(revocation, deadline);
        } catch (BackendException e) {
            Tally tally = revocation.tally();
            if (tally.yes() + tally.no() == 0) {
                throw e;
            }
            throw new BackendException(
                    BackendException.Kind.UNCLEAR,
                    "The revocation reached too few nodes to be final; repeat it. " + e.getMessage(),
                    e,
                    e.nodes());
        }
        return !revocation.tally().isRejected();
    }

    /** Verifies that a quorum responds, and lets this user run scripts on the namespace's keys and publish. */
    void requirePermissions(long deadline) throws BackendException, InterruptedException {
        byte[] probe = bytes(names.probe());
        nodes.broadcast(RedlockScripts.CHECK, probe, probe).requireQuorum(deadline);
        nodes.broadcast(RedlockScripts.PUBLISH, probe).requireQuorum(deadline);
    }

    /** Gives all nodes node-timeout to respond, and then waits only for a quorum. */
    private void requireQuorum(QuorumRequest request, long deadline) throws BackendException, InterruptedException {
        request.awaitAll(Deadlines.earlier(time.nanoTime() + settings.nodeTimeout(), deadline));
        request.requireQuorum(deadline);
    }
}
