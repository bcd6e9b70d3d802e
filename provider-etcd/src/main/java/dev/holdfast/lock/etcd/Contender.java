package dev.holdfast.lock.etcd;

import dev.holdfast.lock.spi.support.Deadlines;
import io.etcd.jetcd.ByteSequence;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/** The server-side state of one acquisition: its queue key, that key's lease and its lock-delay marker. Thread-safe. */
final class Contender {

    private final LockKeys lock;
    private final String ownerId;
    private final LockMode mode;
    private final ByteSequence key;
    private final long clusterId;
    private final long leaseId;
    private final Duration leaseLength;
    private final @Nullable DelayMarker marker;
    private final AtomicLong leaseConfirmedAt;
    private final AtomicBoolean leaseRecycled = new AtomicBoolean();

    private volatile long token;
    private volatile boolean enqueueResponded;
    private volatile boolean enqueueInFlight;
    private volatile boolean leaseRevoked;
    private volatile @Nullable CompletableFuture<Void> idleEnded;

    Contender(
            LockKeys lock,
            String ownerId,
            LockMode mode,
            LeasePool.IdleLease lease,
            @Nullable DelayMarker marker,
            long clusterId) {
        this.lock = lock;
        this.ownerId = ownerId;
        this.mode = mode;
        this.key = lock.queueKey(ownerId, mode);
        this.leaseId = lease.id();
        this.leaseLength = lease.length();
        this.leaseConfirmedAt = new AtomicLong(lease.confirmedAt());
        this.marker = marker;
        this.clusterId = clusterId;
    }

    LockKeys lock() {
        return lock;
    }

    String ownerId() {
        return ownerId;
    }

    LockMode mode() {
        return mode;
    }

    /** Returns the queue key. */
    ByteSequence key() {
        return key;
    }

    /** Returns the queue key and the marker key, if there is a marker. */
    List<ByteSequence> storedKeys() {
        return marker == null ? List.of(key) : List.of(key, marker.key());
    }

    /** Returns the ID of the client's cluster at the time when this contender was created. */
    long clusterId() {
        return clusterId;
    }

    long leaseId() {
        return leaseId;
    }

    Duration leaseLength() {
        return leaseLength;
    }

    /** Returns the marker, or null if the lock delay is off. */
    @Nullable
    DelayMarker marker() {
        return marker;
    }

    DelayMarker requireMarker() {
        return Objects.requireNonNull(marker, "marker");
    }

    /** Returns the create revision of the queue key, or 0 if it is unknown. */
    long token() {
        return token;
    }

    /** Returns when the request that last granted or extended the queue key's lease was sent. */
    long leaseConfirmedAt() {
        return leaseConfirmedAt.get();
    }

    void confirmLease(long sentAt) {
        leaseConfirmedAt.accumulateAndGet(sentAt, Deadlines::later);
    }

    /** Returns the instant from which the queue key and the marker both last one lease length. */
    long validFrom() {
        long lease = leaseConfirmedAt();
        return marker == null
                ? lease
                : Deadlines.earlier(lease, marker.confirmedAt().orElseThrow());
    }

    /** Returns whether the queue key's lease has had no confirmed extension in the last {@code maxAge} nanoseconds. */
    boolean isLeaseOlderThan(long maxAge, long now) {
        return now - leaseConfirmedAt() > maxAge;
    }

    /** Returns whether there is a marker that has had no confirmed write in the last {@code maxAge} nanoseconds. */
    boolean isMarkerOlderThan(long maxAge, long now) {
        if (marker == null) {
            return false;
        }
        OptionalLong confirmedAt = marker.confirmedAt();
        return confirmedAt.isEmpty() || now - confirmedAt.getAsLong() > maxAge;
    }

    /** Returns whether the servers keep both keys for at least this long from now without a renewal. */
    boolean lastsAtLeast(Duration duration, long now) {
        long maxAge = leaseLength.toNanos() - duration.toNanos();
        return !isLeaseOlderThan(maxAge, now) && !isMarkerOlderThan(maxAge, now);
    }

    /** Records the response to an enqueue request. */
    void enqueued(long createRevision) {
        token = createRevision;
        enqueueResponded = true;
    }

    /** Records that an enqueue request with an unknown outcome may still reach the servers. */
    void enqueueOutcomeUnknown() {
        enqueueInFlight = true;
    }

    boolean mayHaveEnqueueInFlight() {
        return enqueueInFlight;
    }

    boolean mayHaveKeys() {
        return enqueueResponded || enqueueInFlight;
    }

    /** Records that a revocation of the lease may be in flight, which would delete the key of its next user. */
    void markLeaseRevoked() {
        leaseRevoked = true;
    }

    /**
     * Gives up the lease for reuse, after which this contender must not revoke it. Returns false if the lease has already
     * been recycled or revoked.
     */
    boolean recycleLease() {
        return !leaseRevoked && leaseRecycled.compareAndSet(false, true);
    }

    boolean isLeaseRecycled() {
        return leaseRecycled.get();
    }

    /** Records that no caller waits with this contender. Another caller soon takes it over, or it leaves the queue. */
    void markIdle() {
        if (idleEnded == null) {
            idleEnded = new CompletableFuture<>();
        }
    }

    /** Records that another caller has taken over, or that this contender is no longer waiting in the queue. */
    void endIdle() {
        CompletableFuture<Void> pending = idleEnded;
        idleEnded = null;
        if (pending != null) {
            pending.complete(null);
        }
    }

    /** Returns a future that {@link #endIdle} completes, or null if a caller is using this contender. */
    @Nullable
    CompletableFuture<Void> idleEnded() {
        return idleEnded;
    }

    @Override
    public String toString() {
        return key + " on lease " + Long.toHexString(leaseId);
    }
}
