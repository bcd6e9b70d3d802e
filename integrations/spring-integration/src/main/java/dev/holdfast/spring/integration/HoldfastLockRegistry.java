package dev.holdfast.spring.integration;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLostException;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.internal.hooks.ViewLease;
import java.time.Duration;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.locks.Lock;
import java.util.function.UnaryOperator;
import org.springframework.integration.support.locks.LockRegistry;
import org.springframework.integration.support.locks.RenewableLockRegistry;

/**
 * Implements Spring Integration's {@link LockRegistry} with a Holdfast client, which the application closes. The locks
 * behave as {@link LockClient#asLock} describes. The registry caches nothing, so it needs no expiry, and is thread-safe.
 */
public final class HoldfastLockRegistry implements LockRegistry<Lock>, RenewableLockRegistry<Lock> {
    private final LockClient client;
    private final UnaryOperator<LockRequest> settings;

    /** Creates a registry whose locks have the default lease. */
    public HoldfastLockRegistry(LockClient client) {
        this(client, UnaryOperator.identity());
    }

    /** Creates a registry that adjusts each request, as in {@code request -> request.lease(Duration.ofSeconds(10))}. */
    public HoldfastLockRegistry(LockClient client, UnaryOperator<LockRequest> settings) {
        this.client = Objects.requireNonNull(client, "client");
        this.settings = Objects.requireNonNull(settings, "settings");
    }

    /** Returns the lock for a {@code String} or {@code UUID} key. Other types may not print alike in all processes. */
    @Override
    public Lock obtain(Object key) {
        if (!(key instanceof String || key instanceof UUID)) {
            throw new IllegalArgumentException("A lock key must be a String or a UUID, but is a "
                    + key.getClass().getName());
        }
        return client.asLock(settings.apply(LockRequest.of(key.toString())));
    }

    /**
     * Checks that a thread of this client still holds the lock, so a heartbeat can run on another. Sends no request,
     * because the client renews the lease in the background, and notices a revocation at its next renewal. Extends
     * neither a fixed lease nor {@code maxHold}.
     *
     * @throws IllegalStateException if no thread holds the lock, or if the lock is lost
     */
    @Override
    public void renewLock(Object key) {
        Lock lock = obtain(key);
        Lease lease = ((ViewLease) lock).lease();
        if (lease == null) {
            throw new IllegalStateException("Cannot renew " + lock + ", because this client does not hold it");
        }
        try {
            lease.ensureHeld();
        } catch (LeaseLostException e) {
            throw new IllegalStateException(e.getMessage(), e);
        }
    }

    /** Behaves like {@link #renewLock(Object)}, and ignores {@code ttl}, because the request sets the lease. */
    @Override
    public void renewLock(Object key, Duration ttl) {
        renewLock(key);
    }
}
