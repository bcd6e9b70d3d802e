package dev.holdfast.lock.testing;

import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.spi.AcquireAttempt;
import java.time.Duration;
import java.util.UUID;

/** An acquisition attempt for tests that call a backend directly. Losing the lock throws an assertion error. */
public record TestAttempt(String name, String id, Duration lease) implements AcquireAttempt {
    public static TestAttempt of(String name) {
        return of(name, Duration.ofSeconds(30));
    }

    public static TestAttempt of(String name, Duration lease) {
        return new TestAttempt(name, newOwnerId(), lease);
    }

    /** Returns an ID of the form that a client generates: 22 random characters, a dot and a serial number. */
    private static String newOwnerId() {
        return UUID.randomUUID().toString().substring(14) + ".1";
    }

    @Override
    public boolean mayQueue() {
        return true;
    }

    @Override
    public void onCancel(Runnable action) {}

    @Override
    public void lost(LeaseLoss.Cause cause, String detail) {
        throw new AssertionError(name + " is lost: " + detail);
    }
}
