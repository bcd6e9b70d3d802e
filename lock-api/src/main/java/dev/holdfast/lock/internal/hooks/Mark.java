package dev.holdfast.lock.internal.hooks;

import dev.holdfast.lock.LockRequest;
import java.util.regex.Pattern;

/**
 * The {@linkplain LockRequest#owner owner} of a lock that guards no work, and only records for its
 * {@linkplain LockRequest#holdAtLeast minimum hold time} that work has begun. The Spring Boot starter marks a job's ticks
 * with it.
 *
 * <p>The minimum hold time applies only after {@link #keep}, and may exceed the backend's longest lease. Listeners see only
 * a request that fails, as a request for the work's own lock. A closing client leaves the mark to the server for as long as
 * the backend allows, without a warning. This class is thread-safe.
 */
public final class Mark {
    /** Matches the results of {@link #name}. All marks of one job have the same group {@code job}. */
    static final Pattern NAME = Pattern.compile("(?s)(?<job>(?<lock>.*)#tick-[0-9a-f]{12})-\\d+");

    private final String lockName;
    private volatile boolean kept;

    /** Creates the owner of one mark for work under the named lock. */
    public Mark(String lockName) {
        this.lockName = lockName;
    }

    /** Returns the name of a mark, given the job's hexadecimal hash. Servers store the names, so their form is fixed. */
    public static String name(String lock, String jobHash, long slot) {
        return lock + "#tick-" + jobHash.substring(0, 12) + "-" + slot;
    }

    /** Returns the name of the work's own lock. */
    public String lockName() {
        return lockName;
    }

    /** Records that the work begins. A release before this call frees the mark at once. */
    public void keep() {
        kept = true;
    }

    /** Returns whether {@link #keep} was called. */
    public boolean isKept() {
        return kept;
    }
}
