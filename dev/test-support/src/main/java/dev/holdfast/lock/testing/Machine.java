package dev.holdfast.lock.testing;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.holdfast.lock.Fault;
import org.junit.jupiter.api.condition.OS;

/** Skips the tests that this machine cannot run, with the reasons that {@code ./verify} recognizes. */
public final class Machine {
    private Machine() {}

    /** Skips the test unless the fault can be injected into a container. A partition must spare the node's clients. */
    public static void assumeInjectable(Fault fault) {
        if (fault == Fault.POWER_LOSS || fault == Fault.NODE_PARTITION) {
            assumeTrue(OS.LINUX.isCurrentOs() && "root".equals(System.getProperty("user.name")), "needs root on Linux");
        }
    }
}
