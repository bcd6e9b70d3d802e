package dev.holdfast.lock.tck.internal.history;

import java.time.Duration;
import java.util.Map;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * One grant, and the interval in which its lease was observed to be valid. A stall can only shorten that interval.
 *
 * @param holder the client or process
 * @param id the owner ID
 * @param shared whether the caller requested a shared lease
 * @param token the fencing token; if it changed, which rule F2 forbids, the largest that the valid lease had
 * @param requestedAt a time before the acquire was called
 * @param grantedAt a time after the acquire returned
 * @param validUntil the latest time at which the lease was observed to be valid, or {@code grantedAt} if it never was
 * @param othersLeft the remaining validity of the conflicting leases just after this grant, by owner ID
 * @param end the release or loss, or null if the check saw neither
 */
public record LeaseRecord(
        LockId lock,
        String holder,
        String id,
        boolean shared,
        OptionalLong token,
        long requestedAt,
        long grantedAt,
        long validUntil,
        Map<String, Duration> othersLeft,
        @Nullable End end) {

    /**
     * The end of a lease. The checker ignores it, because a stall can delay it.
     *
     * @param at when the release returned or the loss was reported
     * @param how a description such as {@code released: NOT_HELD} or {@code lost: EXPIRED}
     */
    public record End(long at, String how) {}

    /** Returns the record of an exclusive lease of which only the call and the validity are known. */
    public static LeaseRecord of(
            LockId lock,
            String holder,
            String id,
            OptionalLong token,
            long requestedAt,
            long grantedAt,
            long validUntil) {
        return new LeaseRecord(lock, holder, id, false, token, requestedAt, grantedAt, validUntil, Map.of(), null);
    }

    /** Returns this record for a shared or an exclusive lease. */
    public LeaseRecord inMode(boolean isShared) {
        return new LeaseRecord(lock, holder, id, isShared, token, requestedAt, grantedAt, validUntil, othersLeft, end);
    }

    /** Returns whether the leases must not overlap, because at least one is exclusive. */
    boolean conflictsWith(LeaseRecord other) {
        return !shared || !other.shared;
    }

    /** Returns whether the lease was ever observed to be valid. */
    public boolean wasValid() {
        return validUntil > grantedAt;
    }

    LeaseRecord observedValidAt(long time, OptionalLong currentToken) {
        OptionalLong largest = currentToken.orElse(0) > token.orElse(0) ? currentToken : token;
        return new LeaseRecord(
                lock, holder, id, shared, largest, requestedAt, grantedAt, Math.max(validUntil, time), othersLeft, end);
    }

    public LeaseRecord endedBy(End ending) {
        return new LeaseRecord(lock, holder, id, shared, token, requestedAt, grantedAt, validUntil, othersLeft, ending);
    }
}
