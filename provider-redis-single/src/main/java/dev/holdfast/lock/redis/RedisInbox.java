package dev.holdfast.lock.redis;

import java.util.concurrent.CompletableFuture;

/** Records that a client was notified about a lock, for a waiter in a fair queue. Thread-safe. */
final class RedisInbox {
    /** Complete at first, because notifications before the subscription were missed. */
    private volatile CompletableFuture<Void> notification = CompletableFuture.completedFuture(null);

    void markNotified() {
        notification.complete(null);
    }

    /** Returns a future that is complete if a notification has arrived since {@link #clear}. */
    CompletableFuture<Void> notification() {
        return notification;
    }

    /** Forgets the notifications so far. Call it just before a request is sent. */
    void clear() {
        notification = new CompletableFuture<>();
    }
}
