package dev.holdfast.lock.internal.engine.state;

import static dev.holdfast.lock.internal.Log.ACTIVITY;
import static java.lang.System.Logger.Level.DEBUG;
import static java.lang.System.Logger.Level.TRACE;

import dev.holdfast.lock.LockListener;
import dev.holdfast.lock.internal.Durations;
import dev.holdfast.lock.internal.Names;
import dev.holdfast.lock.internal.engine.request.RequestSpec;
import dev.holdfast.lock.spi.TimeSource;
import java.time.Duration;
import java.util.Locale;
import java.util.OptionalLong;
import java.util.function.Supplier;

/**
 * Logs the application's waits, grants, renewals and releases. Lines are written on the current thread, so that they
 * carry its trace ID. Callers must hold no mutex. A handler's exception never reaches them.
 */
public final class ActivityLog {
    private ActivityLog() {}

    public static void waiting(RequestSpec request) {
        write(DEBUG, () -> "Waiting for " + describe(request));
    }

    public static void failed(RequestSpec request, long waitedNanos, LockListener.Failure reason) {
        write(
                DEBUG,
                () -> "Did not acquire " + describe(request) + " after " + show(waitedNanos) + ": "
                        + reason.name().toLowerCase(Locale.ROOT));
    }

    public static void renewed(HeldLock lock, long elapsedNanos) {
        if (lock.logged) {
            write(TRACE, () -> "Renewed " + describe(lock) + " in " + show(elapsedNanos));
        }
    }

    static void acquired(HeldLock lock, long startedAt) {
        lock.logged = true;
        try {
            if (ACTIVITY.isLoggable(DEBUG)) {
                ACTIVITY.log(DEBUG, "Acquired " + describe(lock) + " after " + show(lock.grantedAt() - startedAt));
            }
        } catch (Throwable unloggable) {
            // The lease must reach its caller, even if the heap has no room for a lambda.
        }
    }

    /** Precedes the request, so that the next holder's line comes later. A release that fails logs a warning. */
    public static void releasing(HeldLock lock, TimeSource time) {
        try {
            if (lock.logged && ACTIVITY.isLoggable(DEBUG)) {
                long now = time.nanoTime();
                long left = lock.wasDelivered() ? lock.minimumHoldUntil() - now : 0;
                String deferral = left > 0 ? "; holdAtLeast keeps it for another " + show(left) : "";
                ACTIVITY.log(
                        DEBUG, "Releasing " + describe(lock) + " after " + show(now - lock.grantedAt()) + deferral);
            }
        } catch (Throwable unloggable) {
            // The lock must be freed, even if the heap has no room for a lambda.
        }
    }

    private static void write(System.Logger.Level level, Supplier<String> line) {
        try {
            ACTIVITY.log(level, line);
        } catch (Throwable brokenHandler) {
            // The lock matters more than the line, and a warning would reach the same handler.
        }
    }

    private static String describe(HeldLock lock) {
        LockAttempt attempt = lock.attempt();
        OptionalLong token = lock.hold().token();
        return describe(attempt.caller().request()) + " (owner " + attempt.id()
                + (token.isPresent() ? ", token " + token.getAsLong() : "") + ")";
    }

    /** Also escapes quotes, so that a name cannot imitate the fields after it. */
    private static String describe(RequestSpec request) {
        String name = request.name().replace("\\", "\\\\").replace("\"", "\\\"");
        return (request.shared() ? "shared lock " : "lock ") + Names.quoted(name);
    }

    private static String show(long nanos) {
        return Durations.show(Duration.ofNanos(nanos));
    }
}
