package dev.holdfast.lock.etcd;

import io.etcd.jetcd.ByteSequence;
import java.util.HexFormat;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongConsumer;

/** An etcd lease that lock-delay markers share. It is reference-counted, and revoked when unused. Thread-safe. */
final class MarkerLease {
    /** Sorts after every sequence number, so that a late renewal cannot move a marker that has this value. */
    static final ByteSequence FINAL_MARKER_VALUE = value(-1);

    private final long id;
    private final long sequence;
    private final long sentAt;
    private final LongConsumer revoke;
    private final AtomicInteger references = new AtomicInteger(1);
    private final AtomicInteger releases = new AtomicInteger();

    /**
     * Creates a lease with one reference.
     *
     * @param sequence a number that rises with {@code sentAt}
     * @param sentAt when the grant request was sent; the lease lasts at least its TTL from then
     */
    MarkerLease(long id, long sequence, long sentAt, LongConsumer revoke) {
        this.id = id;
        this.sequence = sequence;
        this.sentAt = sentAt;
        this.revoke = revoke;
    }

    long id() {
        return id;
    }

    long sentAt() {
        return sentAt;
    }

    boolean isOlderThan(MarkerLease other) {
        return sequence < other.sequence;
    }

    /** Returns the value of a marker on this lease: the sequence number in a form that etcd can compare. */
    ByteSequence markerValue() {
        return value(sequence);
    }

    /** Returns the lowest value that a marker on a newer lease can have. */
    ByteSequence nextMarkerValue() {
        return value(sequence + 1);
    }

    private static ByteSequence value(long sequence) {
        return EtcdNames.utf8(HexFormat.of().toHexDigits(sequence));
    }

    /** Adds a reference. Returns false if the lease is already being revoked. */
    boolean retain() {
        return references.getAndUpdate(count -> count == 0 ? 0 : count + 1) > 0;
    }

    /** Returns how many references have been released so far. */
    int releases() {
        return releases.get();
    }

    void release() {
        releases.incrementAndGet();
        if (references.decrementAndGet() == 0) {
            revoke.accept(id);
        }
    }
}
