package dev.holdfast.lock;

import dev.holdfast.lock.internal.Labels;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;

/**
 * A snapshot of the holder and waiters of a lock, for operators and tools. Do not use it for locking decisions, because
 * it may already be out of date.
 *
 * @param name the lock name
 * @param holder the holder, or empty if the lock is free. Of several {@linkplain LockClient#sharedHolders readers} it is
 *     the one with the lowest token
 * @param waiters the waiters that the servers know, in queue order if there is a queue, or empty if the backend cannot
 *     list them. Depending on the backend, an entry identifies an acquisition, a client or a connection. The servers
 *     know only the first of a client's waiting callers, or its first readers
 */
public record LockStatus(String name, Optional<Holder> holder, Optional<List<String>> waiters) {
    /** Copies the list. */
    public LockStatus {
        waiters = waiters.map(List::copyOf);
    }

    /**
     * The holder of a lock.
     *
     * @param id the owner ID to pass to {@link LockClient#revoke}. It is usually the {@link Lease#id()} of the current
     *     lease. For MySQL's named locks it identifies a connection, and for a lock shared with Redisson
     *     it is Redisson's owner ID
     * @param token the fencing token, if the servers store it
     * @param remaining the time until the servers expire the lock unless it is renewed, if they track that time
     */
    public record Holder(String id, OptionalLong token, Optional<Duration> remaining) {
        /**
         * Returns the holder's {@linkplain LockRequest#label label}, which is part of its owner ID. MySQL's named locks
         * have no owner ID, so there the result is the address of the holder's client, if the server reveals it.
         */
        public Optional<String> label() {
            return Labels.in(id);
        }

        /**
         * Returns when the holder's client asked for the lock, by that client's clock. The grant came later if the client
         * had to wait. The time is part of the owner ID, so it is empty for MySQL's named locks, for a Redisson holder, and
         * for a client that predates this method.
         */
        public Optional<Instant> askedAt() {
            return Labels.askedAt(id);
        }

        /** Returns whether the holder is a {@linkplain LockRequest#shared() reader}, which its owner ID shows. */
        public boolean isShared() {
            return Labels.isReader(id);
        }
    }
}
