package dev.holdfast.lock.internal;

import java.time.Duration;
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.TimeUnit;

/** Converts, validates and formats durations. */
public final class Durations {
    /** Ends the refusal of a lease or maximum hold time that is not positive. */
    public static final String RENEWAL_HINT =
            ". Omit the setting to have the lease renewed until the release, which a leaseTime of -1 means in Redisson";

    private static final Duration LONGEST = Duration.ofNanos(Long.MAX_VALUE);

    private Durations() {}

    /** Returns the duration in nanoseconds, saturating instead of overflowing. */
    public static long nanos(Duration duration) {
        Objects.requireNonNull(duration, "duration");
        if (duration.compareTo(LONGEST) > 0) {
            return Long.MAX_VALUE;
        }
        return duration.compareTo(LONGEST.negated()) < 0 ? -Long.MAX_VALUE : duration.toNanos();
    }

    /** Returns the lease, or throws IllegalArgumentException if it is not positive or is too long. */
    public static Duration requireLease(Duration lease, Duration longest) {
        if (Objects.requireNonNull(lease, "lease").isNegative() || lease.isZero()) {
            throw new IllegalArgumentException("The lease must be positive, but is " + lease + RENEWAL_HINT);
        }
        if (lease.compareTo(longest) > 0) {
            throw new IllegalArgumentException("The lease must be at most " + longest + ", but is " + lease);
        }
        return lease;
    }

    /** Formats a duration for messages: {@code 250 ms}, {@code 30 s}, {@code 2.5 s}. */
    public static String show(Duration duration) {
        long millis = TimeUnit.NANOSECONDS.toMillis(nanos(duration));
        if (millis < 1000) {
            return millis + " ms";
        }
        return millis % 1000 == 0
                ? millis / 1000 + " s"
                : millis / 1000 + "."
                        + String.format(Locale.ROOT, "%03d", millis % 1000).replaceAll("0+$", "") + " s";
    }
}
