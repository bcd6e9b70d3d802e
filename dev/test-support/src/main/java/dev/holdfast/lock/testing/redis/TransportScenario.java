package dev.holdfast.lock.testing.redis;

import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.TimeSource;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;

/** Trouble in the client's own process that no Redis transport may turn into a missed renewal. */
public enum TransportScenario {
    /** Tasks are refused or end with an error, while connections break. Afterwards everything works again. */
    FAILING_TASKS,
    /** Callers are suspended wherever they block or start a task, and renewals go on. */
    SUSPENDED_CALLERS,
    /** A renewal overtakes the acquires that wait for the connection. */
    QUEUED_ACQUIRES;

    /** Opens the backend under test. */
    public interface Opener {
        /** Opens a backend that replaces a silent connection after the timeout. */
        LockBackend open(List<InetSocketAddress> servers, Duration timeout, TimeSource time) throws Exception;
    }

    /** Runs the scenario against empty servers that need no password. */
    public void assertSurvived(List<InetSocketAddress> servers, Opener opener) throws Exception {
        Duration timeout = Duration.ofSeconds(this == QUEUED_ACQUIRES ? 60 : 1);
        try (TransportRun run = new TransportRun(servers, opener, timeout)) {
            switch (this) {
                case FAILING_TASKS -> run.failingTasks();
                case SUSPENDED_CALLERS -> run.suspendedCallers();
                case QUEUED_ACQUIRES -> run.queuedAcquires();
            }
        }
    }
}
