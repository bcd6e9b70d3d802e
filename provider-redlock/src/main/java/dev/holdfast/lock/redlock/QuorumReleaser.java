package dev.holdfast.lock.redlock;

import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.redis.client.jedis.PipelinedRequest.ResponseHandler;
import dev.holdfast.lock.redlock.QuorumRequest.Vote;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import java.time.Duration;

/** Releases votes on all nodes, and has the nodes notify the waiters. */
final class QuorumReleaser {
    private final NodeSet nodes;
    private final RedlockSettings settings;
    private final TimeSource time;

    QuorumReleaser(NodeSet nodes, RedlockSettings settings, TimeSource time) {
        this.nodes = nodes;
        this.settings = settings;
        this.time = time;
    }

    /** Releases a held lock. Every node publishes the release, because the last one may be the one that matters. */
    ReleaseOutcome release(QuorumAttempt attempt, long deadline) throws InterruptedException {
        attempt.markReleased();
        QuorumRequest request = nodes.newRequest();
        byte[][] arguments = attempt.releaseArguments(true);
        for (int node = 0; node < nodes.size(); node++) {
            nodes.get(node).release(attempt, arguments, request.callback(node));
        }
        request.await(Tally::isAcceptedOrRejected, nodeDeadline(deadline));
        request.await(tally -> tally.quorumResponded() || tally.isAcceptedOrRejected(), deadline);
        return outcome(request.tally());
    }

    private static ReleaseOutcome outcome(Tally released) {
        if (released.isRejected()) {
            return ReleaseOutcome.NOT_HELD;
        }
        return released.quorumResponded() ? ReleaseOutcome.RELEASED : ReleaseOutcome.UNKNOWN;
    }

    /**
     * Releases, in the background, the votes of a failed attempt or a lost lock.
     *
     * @param responses the latest responses; nodes that declined are skipped
     * @param publish whether one node should notify the waiters
     */
    void rollBack(QuorumAttempt attempt, QuorumRequest responses, boolean publish) {
        responses.close();
        boolean needsPublisher = publish;
        for (int node = 0; node < nodes.size(); node++) {
            Vote vote = responses.vote(node);
            if (attempt.mayHaveVote(node) && vote != Vote.NO) {
                boolean publishes = needsPublisher && vote == Vote.YES;
                nodes.get(node).release(attempt, attempt.releaseArguments(publishes), ResponseHandler.NONE);
                needsPublisher &= !publishes;
            }
        }
    }

    /**
     * Releases any votes that earlier attempts with the same owner ID may have left on any node.
     *
     * @throws BackendException if no quorum has responded
     */
    void abandon(QuorumAttempt attempt, long deadline) throws BackendException, InterruptedException {
        QuorumRequest request = nodes.broadcast(RedlockScripts.RELEASE, attempt.releaseArguments(true));
        request.awaitAll(nodeDeadline(deadline));
        request.requireQuorum(deadline);
    }

    /** Makes the votes of a held lock expire after this time. */
    void expireAfter(QuorumAttempt attempt, Duration remaining, long deadline)
            throws BackendException, InterruptedException {
        Duration rounded = Duration.ofMillis(Deadlines.ceilMillis(remaining));
        QuorumRequest request = nodes.broadcast(RedlockScripts.EXPIRE, attempt.renewArguments(rounded));
        request.awaitAll(nodeDeadline(deadline));
        request.requireQuorum(deadline);
    }

    private long nodeDeadline(long deadline) {
        return Deadlines.earlier(time.nanoTime() + settings.nodeTimeout(), deadline);
    }
}
