package dev.holdfast.lock.redis.client;

/**
 * Recognizes virtual threads. A virtual thread can lose its carrier for longer than a lease at any lock inside a socket,
 * a pool or a client library. It therefore leaves those that renewals also use to a background thread.
 */
public final class VirtualThreads {
    private VirtualThreads() {}

    /** Returns whether the current thread is virtual. Java 17 has no method for that. */
    public static boolean isCurrent() {
        return Thread.currentThread().getClass().getName().equals("java.lang.VirtualThread");
    }
}
