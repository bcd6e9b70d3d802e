package dev.holdfast.compatibility;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import java.util.concurrent.CountDownLatch;

/** Programs that consult {@code isHeld()} two seconds after a shutdown hook has begun to close their client. */
final class ShutdownMain {
    private ShutdownMain() {}

    public static void main(String[] arguments) throws InterruptedException {
        LockClient locks = LockProviders.open(arguments[0].equals("steps") ? "memory:" : "memory:?close-timeout=5m");
        Runtime.getRuntime().addShutdownHook(new Thread(locks::close));
        Lease lease = locks.acquire(LockRequest.of("job"));
        System.out.println("acquired");
        awaitClosing(locks);
        Thread.sleep(2000);
        switch (arguments[0]) {
            case "write" -> {
                try (lease) {
                    if (lease.isHeld()) {
                        System.out.println("wrote");
                    }
                }
            }
            case "release" -> {
                if (lease.isHeld()) {
                    System.out.println("releasing");
                    lease.release();
                }
            }
            case "loop" -> {
                try (lease) {
                    boolean worked = false;
                    while (lease.isHeld()) {
                        worked = true;
                        Thread.sleep(50);
                    }
                    System.out.println((worked ? "stopped while " : "skipped while ") + lease.state());
                }
            }
            case "steps" -> {
                try (lease) {
                    while (lease.isHeld()) {
                        Thread.sleep(4000);
                    }
                    System.out.println("stopped while " + lease.state());
                }
            }
            default -> throw new IllegalArgumentException(arguments[0]);
        }
        // The thread lives on, like one of a pool, so closing waits for a lease that was not released.
        new CountDownLatch(1).await();
    }

    private static void awaitClosing(LockClient locks) throws InterruptedException {
        try {
            while (true) {
                locks.acquire(LockRequest.of("probe")).close();
                Thread.sleep(10);
            }
        } catch (IllegalStateException closing) {
            // A closing client refuses new calls.
        }
    }
}
