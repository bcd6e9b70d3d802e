package dev.holdfast.lock.tck.internal.runner;

import dev.holdfast.lock.tck.internal.fixture.JvmExit;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;

/**
 * Ends a run when the JVM exits, as after SIGTERM. It writes the report at once, because SIGKILL may follow, and then lets
 * a running check end its server fault.
 */
final class ExitHook {
    private static final Duration HEAL_LIMIT = Duration.ofSeconds(30);

    private final Thread thread;

    ExitHook(Runnable writeReport, BooleanSupplier mayHaveServerFault) {
        thread = new Thread(
                () -> {
                    writeReport.run();
                    awaitHealing(mayHaveServerFault);
                },
                "tck-report");
    }

    void install() {
        Runtime.getRuntime().addShutdownHook(thread);
    }

    void remove() {
        if (!JvmExit.hasBegun()) {
            Runtime.getRuntime().removeShutdownHook(thread);
        }
    }

    private static void awaitHealing(BooleanSupplier mayHaveServerFault) {
        long from = System.nanoTime();
        while (mayHaveServerFault.getAsBoolean()) {
            if (System.nanoTime() - from > HEAL_LIMIT.toNanos()) {
                System.err.println("A check did not end in time, so a server may still be killed or paused.");
                return;
            }
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(100));
        }
    }
}
