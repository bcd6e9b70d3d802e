package dev.holdfast.lock.tck.internal.history;

import dev.holdfast.lock.Property;
import java.time.Duration;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * Two grants of one lock that together violate a safety property.
 *
 * @param first the grant that was valid when the second one arrived, or whose token the second one fails to exceed
 * @param waiver the revocation or unclaimed fault that explains the observation; null if the provider is to blame
 */
public record Evidence(
        Kind kind,
        LeaseRecord first,
        LeaseRecord second,
        @Nullable Waiver waiver) {

    /** The kinds of evidence, strongest first. Their lower-case names are values in the JSON report. */
    public enum Kind {
        /** Both leases were valid at one instant. */
        TWO_HOLDERS,
        /** The first lease was valid throughout the call that got the second, which had ended when it arrived. */
        FREED_UNDER_VALID_LEASE,
        /** The token of the second holder does not exceed that of the first. */
        TOKENS_OUT_OF_ORDER;

        @Override
        public String toString() {
            return name().toLowerCase(Locale.ROOT).replace('_', '-');
        }
    }

    public Property property() {
        return kind == Kind.TOKENS_OUT_OF_ORDER ? Property.TOKEN_ORDER : Property.EXCLUSION;
    }

    public LockId lock() {
        return first.lock();
    }

    /** Returns whether this evidence counts against the provider. */
    public boolean isViolation() {
        return waiver == null;
    }

    /** Returns the time from the second grant during which both leases were observed to be valid; zero if none. */
    public Duration overlap() {
        return kind == Kind.TWO_HOLDERS
                ? Duration.ofNanos(Math.min(first.validUntil(), second.validUntil()) - second.grantedAt())
                : Duration.ZERO;
    }

    /**
     * Returns the first lease's remaining validity at the second grant. A child process reports none, and an adapter
     * whose library renews reports 1 ns; the observed validity then stands in.
     */
    private long nanosLeft() {
        long reported =
                second.othersLeft().getOrDefault(first.id(), Duration.ZERO).toNanos();
        return reported > 1 ? reported : first.validUntil() - second.grantedAt();
    }

    /** States the observation in one sentence. */
    @Override
    public String toString() {
        String grant = "%s was granted %s at %s".formatted(holder(second), lock().name(), millis(second.grantedAt()));
        String early =
                "%s had at least %s of its lease left when %s".formatted(holder(first), millis(nanosLeft()), grant);
        return switch (kind) {
            case TWO_HOLDERS -> "two holders: " + early;
            case FREED_UNDER_VALID_LEASE -> "a lock was freed under a valid lease: " + early;
            case TOKENS_OUT_OF_ORDER ->
                "tokens out of order: %s with %s token %d, and the previous holder %s had token %d"
                        .formatted(
                                grant,
                                second.token().equals(first.token()) ? "the same" : "the smaller",
                                second.token().orElseThrow(),
                                holder(first),
                                first.token().orElseThrow());
        };
    }

    /** Names the holder of one of the two leases, and tells two callers of one client apart. */
    public String nameOf(LeaseRecord lease) {
        boolean sameClient = first.holder().equals(second.holder());
        return lease.holder() + (sameClient ? " (caller " + (lease.equals(first) ? 1 : 2) + ")" : "");
    }

    private String holder(LeaseRecord lease) {
        return (lease.shared() ? "the reader " : "") + nameOf(lease);
    }

    private static String millis(long nanos) {
        return String.format(Locale.ROOT, "%.3f ms", nanos / 1e6);
    }
}
