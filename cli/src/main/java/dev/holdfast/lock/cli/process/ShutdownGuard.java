package dev.holdfast.lock.cli.process;

import dev.holdfast.lock.LockClient;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Closes a client before the JVM exits on a signal. A waiter that just exited would stay in the server's queue, and
 * block the lock until its session or lease expires.
 */
public final class ShutdownGuard implements AutoCloseable {
    private final LockClient client;
    private final Thread hook = new Thread(this::onShutdown);
    private final AtomicBoolean waiting = new AtomicBoolean(true);
    private final CompletableFuture<Boolean> closed = new CompletableFuture<>();
    private volatile boolean shuttingDown;

    public ShutdownGuard(LockClient client) {
        this.client = client;
        Runtime.getRuntime().addShutdownHook(hook);
    }

    private void onShutdown() {
        shuttingDown = true;
        if (waiting.compareAndSet(true, false)) {
            client.close();
        } else {
            // The lock must stay held until the Supervisor has stopped the program.
            closed.join();
        }
    }

    /** Ends the waiting phase. Returns false if a shutdown came first, in which case no program may be started. */
    public boolean endWait() {
        return waiting.compareAndSet(true, false);
    }

    public boolean isShuttingDown() {
        return shuttingDown;
    }

    @Override
    public void close() {
        try {
            client.close();
        } finally {
            closed.complete(true);
            try {
                Runtime.getRuntime().removeShutdownHook(hook);
            } catch (IllegalStateException e) {
                // The JVM is already shutting down.
            }
        }
    }
}
