package dev.holdfast.lock.redlock;

import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.Lookout;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import java.time.Duration;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.NavigableSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;

/**
 * Acquires a lock with the Redlock algorithm.
 *
 * <p>Each node has one vote per lock, which it gives to one owner for the duration of a lease. An owner with the votes
 * of a quorum holds the lock, and its lease counts from before the first request. A failed attempt releases its votes,
 * including those on nodes that did not respond.
 *
 * @see <a href="https://redis.io/docs/latest/develop/clients/patterns/distributed-locks/">Distributed Locks</a>
 */
final class QuorumAcquirer {
    private static final long MILLI = 1_000_000;

    /** The retry delay for a key that never expires, which another application must have written. */
    private static final long NO_EXPIRY_RETRY_MILLIS = 1000;

    /** The owner ID that acquire.lua reports for a reservation. */
    private static final String RESERVED = "reserved";

    /** The result of an attempt to which enough nodes responded. */
    sealed interface Outcome {}

    /**
     * A quorum has voted for the attempt.
     *
     * @param confirmedAt the instant before the first request
     */
    record Granted(long confirmedAt) implements Outcome {}

    /**
     * Too many votes belong to other owners or are reserved for other clients.
     *
     * @param retryAfter when enough votes may be free
     * @param ticket the highest ticket with which a node has queued the client, or 0
     * @param reservedMillis the rest of the reservation if the lock may be free without it, otherwise -1
     * @param split whether the responses show no owner with a quorum, so that all contenders may have failed
     */
    record Busy(Duration retryAfter, long ticket, long reservedMillis, boolean split) implements Outcome {}

    private final NodeSet nodes;
    private final QuorumReleaser releaser;
    private final Lookout lookout;
    private final RedlockSettings settings;
    private final TimeSource time;

    QuorumAcquirer(NodeSet nodes, QuorumReleaser releaser, Lookout lookout, RedlockSettings settings, TimeSource time) {
        this.nodes = nodes;
        this.releaser = releaser;
        this.lookout = lookout;
        this.settings = settings;
        this.time = time;
    }

    /**
     * Requests the votes.
     *
     * @param callerRetries whether the caller tries again if the lock is busy
     * @throws BackendException if no quorum has responded
     */
    Outcome acquire(QuorumAttempt attempt, boolean callerRetries, long deadline)
            throws BackendException, InterruptedException {
        long start = time.nanoTime();
        QuorumRequest votes = nodes.newRequest();
        boolean granted = false;
        boolean publish = true;
        try {
            byte[][] arguments = attempt.acquireArguments(attempt.lease());
            for (int node = 0; node < nodes.size(); node++) {
                votes.track(
                        node,
                        nodes.get(node).requestVote(RedlockScripts.ACQUIRE, attempt, arguments, votes.callback(node)));
            }
            Tally tally = awaitDecision(votes, attempt.lease(), callerRetries, deadline);
            if (tally.isAccepted()) {
                requireCurrentGuarantees(deadline);
                granted = true;
                attempt.setQueueEntry(QuorumAttempt.QueueEntry.HOLDER);
                return new Granted(start);
            }
            // While another owner holds the lock, notifying the waiters would only make them retry in vain.
            publish = mostVotes(votes.storedVotes().values()) < nodes.quorum();
            if (tally.quorumResponded()) {
                NavigableSet<Long> tickets = votes.tickets();
                // The nodes order their queues differently until the next attempt gives them all the highest ticket.
                Duration retryAfter = tickets.size() > 1 ? Duration.ZERO : retryAfter(votes, start);
                return new Busy(
                        retryAfter, tickets.isEmpty() ? 0 : tickets.last(), reservedMillis(votes), isSplit(votes));
            }
            throw votes.failure();
        } finally {
            if (!granted) {
                releaser.rollBack(attempt, votes, publish);
            }
        }
    }

    /**
     * Waits for node-timeout, and longer while no quorum has responded. Giving up earlier than that gains nothing,
     * and would turn a short pause of this process or the network into an outage.
     *
     * <p>A caller that does not retry also waits while connected nodes could complete its quorum. The lock may be free
     * although a node has declined, because a release returns before it has reached every node.
     */
    private Tally awaitDecision(QuorumRequest votes, Duration lease, boolean callerRetries, long deadline)
            throws InterruptedException {
        long now = time.nanoTime();
        votes.await(Tally::isAcquireDecided, Deadlines.earlier(now + settings.nodeTimeout(), deadline));
        votes.await(
                tally -> tally.isAcquireDecided()
                        || (tally.quorumResponded() && (callerRetries || !votes.mayReachQuorum())),
                Deadlines.earlier(now + lease.toNanos() / 4, deadline));
        return votes.close();
    }

    /** Makes sure that the reported guarantees cover every server process that has voted. */
    private void requireCurrentGuarantees(long deadline) throws BackendException, InterruptedException {
        if (!lookout.awaitProbe(deadline)) {
            throw new BackendException(
                    BackendException.Kind.UNAVAILABLE,
                    "A node has changed, and the guarantees were not reevaluated in time",
                    null);
        }
    }

    /**
     * Returns the time until enough votes have expired, if one other owner may have a quorum. If the votes are split,
     * returns a short random delay, so that one contender retries alone.
     */
    private Duration retryAfter(QuorumRequest votes, long start) {
        Tally tally = votes.tally();
        Collection<List<Long>> byOwner = votes.storedVotes().values();
        if (byOwner.isEmpty() || mostVotes(byOwner) + tally.failed() < nodes.quorum()) {
            return Duration.ofNanos(randomDelay(time.nanoTime() - start));
        }
        List<Long> expiries = byOwner.stream()
                .flatMap(List::stream)
                .map(millis -> millis < 0 ? NO_EXPIRY_RETRY_MILLIS : millis)
                .sorted()
                .toList();
        int missing = Math.max(1, nodes.quorum() - tally.yes());
        return Duration.ofMillis(expiries.get(Math.min(missing, expiries.size()) - 1) + 1);
    }

    /** With an even number of nodes, half of them decide an attempt before a holder's quorum can show. */
    private boolean isSplit(QuorumRequest votes) {
        int most = mostVotes(votes.storedVotes().values());
        return most <= Tally.tolerated(nodes.size())
                || (most < nodes.quorum() && votes.tally().yes() > 0);
    }

    /**
     * Pauses for a random time after a split vote, so that one contender retries alone. Returns false at once if the
     * deadline leaves no ample time for another attempt.
     */
    boolean pauseAfterSplit(long start, long deadline) throws InterruptedException {
        long now = time.nanoTime();
        long until = now + randomDelay(Math.min(now - start, settings.nodeTimeout()));
        if (deadline - until < 2 * (now - start)) {
            return false;
        }
        time.await(new CompletableFuture<>(), until);
        return true;
    }

    private static long randomDelay(long attemptNanos) {
        return MILLI + ThreadLocalRandom.current().nextLong(4 * MILLI + 4 * attemptNanos);
    }

    private static long reservedMillis(QuorumRequest votes) {
        Tally tally = votes.tally();
        List<Long> reserved = votes.storedVotes().getOrDefault(RESERVED, List.of());
        boolean held = tally.no() - reserved.size() > Tally.tolerated(tally.nodes());
        return held || reserved.isEmpty() ? -1 : Collections.max(reserved);
    }

    private static int mostVotes(Collection<List<Long>> byOwner) {
        return byOwner.stream().mapToInt(List::size).max().orElse(0);
    }
}
