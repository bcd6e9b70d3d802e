package dev.holdfast.lock.testing.redis;

import dev.holdfast.lock.tck.internal.catalog.Profile;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;

/** Time limits that are exact in the full run. Otherwise they only tell a late result from one that never comes. */
public final class TimeLimits {
    private static final Duration ALLOWANCE = Duration.ofSeconds(5);

    private TimeLimits() {}

    /** Returns the limit for something that began at this instant of {@link Wait#TIME}. */
    public static Duration since(long from, Duration limit) {
        return Wait.limit(from, Profile.current() == Profile.FULL ? limit : limit.plus(ALLOWANCE));
    }
}
