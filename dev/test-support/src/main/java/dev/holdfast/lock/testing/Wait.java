package dev.holdfast.lock.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.holdfast.lock.internal.SystemTime;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.tck.Clock;
import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;

/** Deadlines and condition polling for tests on real time. */
public final class Wait {
    public static final TimeSource TIME = new SystemTime();
    private static final Clock CLOCK = Clock.real();
    private static final Duration TIMEOUT = Duration.ofSeconds(20);

    static {
        // The first assertions load hundreds of classes. Load them now, not while a test is measuring time.
        assertThat(catchThrowableOfType(IllegalStateException.class, () -> {
                    throw new IllegalStateException("first");
                }))
                .hasMessageContaining("first");
        assertThat(Duration.ZERO).isBetween(Duration.ZERO, TIMEOUT);
    }

    private Wait() {}

    /** Returns the deadline that lies the given duration from now. */
    public static long in(Duration duration) {
        return TIME.nanoTime() + duration.toNanos();
    }

    public static long inMillis(long millis) {
        return in(Duration.ofMillis(millis));
    }

    public static Duration since(long from) {
        return Duration.ofNanos(TIME.nanoTime() - from);
    }

    /** Extends a time limit by the stalls of this JVM since {@code from}, which are not the library's fault. */
    public static Duration limit(long from, Duration limit) {
        return limit.plus(CLOCK.stalls(from, TIME.nanoTime()));
    }

    /** Sleeps. Use this only where elapsed time is the subject of the test; otherwise use {@link #until}. */
    public static void pass(Duration duration) throws InterruptedException {
        TIME.await(new CompletableFuture<>(), in(duration));
    }

    /** Polls until the condition is true, and fails with the description after 20 seconds. */
    public static void until(String description, Callable<Boolean> condition) throws Exception {
        long deadline = in(TIMEOUT);
        while (!condition.call()) {
            if (TIME.nanoTime() - deadline > 0) {
                throw new AssertionError("Timed out after " + TIMEOUT.toSeconds() + " s waiting until: " + description);
            }
            pass(Duration.ofMillis(5));
        }
    }

    /**
     * Repeats a call that must never succeed until its failure, or a cause of it, contains the text. A call with a short
     * wait can end with a timeout before the client has seen the cause.
     */
    public static Throwable untilFailureContains(String text, ThrowingCallable call) throws InterruptedException {
        long deadline = in(TIMEOUT);
        while (true) {
            Throwable failure = catchThrowable(call);
            assertThat(failure).as("the failure that contains \"%s\"", text).isNotNull();
            for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
                if (String.valueOf(cause.getMessage()).contains(text)) {
                    return failure;
                }
            }
            if (TIME.nanoTime() - deadline > 0) {
                throw new AssertionError(
                        "No failure contained \"" + text + "\" for " + TIMEOUT.toSeconds() + " s", failure);
            }
            pass(Duration.ofMillis(5));
        }
    }
}
