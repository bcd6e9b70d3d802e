package dev.holdfast.compatibility;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import java.time.Duration;
import java.util.UUID;

/** Runs on an application's class path: one client waits for another's lock. Exits with 0 if it is granted. */
final class ContendedLockMain {
    private ContendedLockMain() {}

    public static void main(String[] arguments) throws InterruptedException {
        LockRequest request = LockRequest.of(UUID.randomUUID().toString()).waitUpTo(Duration.ofMinutes(1));
        try (LockClient first = LockProviders.open(arguments[0]);
                LockClient second = LockProviders.open(arguments[0]);
                Lease held = first.acquire(request)) {
            if (second.tryAcquire(request.waitUpTo(Duration.ofMillis(300))).isPresent()) {
                throw new AssertionError("Both clients hold the lock");
            }
            held.close();
            second.run(request, Lease::ensureHeld);
        }
    }
}
