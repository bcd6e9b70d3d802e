package dev.holdfast.lock.redlock;

import dev.holdfast.lock.redis.client.RedisNames;
import dev.holdfast.lock.redis.client.jedis.PipelinedRequest;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicReferenceArray;
import org.jspecify.annotations.Nullable;

/**
 * One attempt to acquire a lock. Builds the script arguments and tracks which nodes may have voted for it.
 *
 * <p>Attempts are numbered, so that the late rollback of one cannot delete the votes of the same owner's next one.
 */
final class QuorumAttempt {
    private static final int MIN_UPTIME_INDEX = 7;
    private static final int EVICTIONS_INDEX = 11;

    private final RedisNames names;
    private final String name;
    private final String ownerId;
    private final byte[] key;
    private final long number;
    private final Duration lease;
    /** The latest vote request for each node, or null. */
    private final AtomicReferenceArray<@Nullable PipelinedRequest> voteRequests;

    private volatile QueueEntry queueEntry = QueueEntry.NONE;
    private volatile boolean released;

    /**
     * How an attempt relates to the lock's wait queue; acquire.lua describes the values.
     *
     * @param ticket the position, which is the same on all nodes
     */
    record QueueEntry(String clientId, long ticket, long reservationMillis) {
        /** Stays behind all waiters, and does not join them. */
        static final QueueEntry NONE = new QueueEntry("", 0, 0);

        /** Ignores the waiters, to restore a missing vote of a held lock. */
        static final QueueEntry HOLDER = new QueueEntry("*", 0, 0);
    }

    /** @param number greater than the numbers of all earlier attempts with the same owner ID */
    QuorumAttempt(int nodes, RedisNames names, String name, String ownerId, long number, Duration lease) {
        this.names = names;
        this.name = name;
        this.ownerId = ownerId;
        this.key = bytes(names.key(name));
        this.number = number;
        this.lease = lease;
        this.voteRequests = new AtomicReferenceArray<>(nodes);
    }

    Duration lease() {
        return lease;
    }

    void setQueueEntry(QueueEntry entry) {
        queueEntry = entry;
    }

    /** Records that the release of the held lock has begun. */
    void markReleased() {
        released = true;
    }

    boolean isReleased() {
        return released;
    }

    void setVoteRequest(int node, PipelinedRequest request) {
        voteRequests.set(node, request);
    }

    @Nullable
    PipelinedRequest voteRequest(int node) {
        return voteRequests.get(node);
    }

    /** Returns whether the node has received a vote request, or may have. */
    boolean mayHaveVote(int node) {
        PipelinedRequest request = voteRequests.get(node);
        return request != null && request.mayHaveRun();
    }

    /** Returns whether a vote request that was sent on a failed connection may still reach the node. */
    boolean mayVoteLate(int node) {
        PipelinedRequest request = voteRequests.get(node);
        return request != null && request.isOutcomeUnknown();
    }

    /** Returns the arguments for a node that needs no guard. */
    byte[][] acquireArguments(Duration duration) {
        QueueEntry entry = queueEntry;
        return new byte[][] {
            key,
            bytes(names.revoked(ownerId)),
            bytes(names.promoted()),
            bytes(names.queue(name)),
            bytes(ownerId),
            bytes(number),
            bytes(duration.toMillis()),
            bytes(0),
            bytes(entry.clientId()),
            bytes(entry.ticket()),
            bytes(entry.reservationMillis()),
            bytes("")
        };
    }

    /** Returns the acquire arguments with a node's guards. The original is shared by all nodes and stays unchanged. */
    static byte[][] withGuards(byte[][] acquireArguments, long seconds, String evictions) {
        if (seconds == 0 && evictions.isEmpty()) {
            return acquireArguments;
        }
        byte[][] copy = acquireArguments.clone();
        copy[MIN_UPTIME_INDEX] = bytes(seconds);
        copy[EVICTIONS_INDEX] = bytes(evictions);
        return copy;
    }

    byte[][] renewArguments(Duration duration) {
        return new byte[][] {key, bytes(ownerId), bytes(duration.toMillis())};
    }

    byte[][] checkArguments() {
        return new byte[][] {key, bytes(ownerId)};
    }

    /** @param publish whether the node should notify the waiters, on the channel that has the name of the key */
    byte[][] releaseArguments(boolean publish) {
        QueueEntry entry = queueEntry;
        return new byte[][] {
            key,
            bytes(names.queue(name)),
            bytes(ownerId),
            bytes(number),
            publish ? key : new byte[0],
            bytes(entry.equals(QueueEntry.HOLDER) ? "" : entry.clientId())
        };
    }

    /** Encodes a string or a number as a script argument. */
    static byte[] bytes(Object value) {
        return value.toString().getBytes(StandardCharsets.UTF_8);
    }

    @Override
    public String toString() {
        return names.key(name) + ", " + ownerId;
    }
}
