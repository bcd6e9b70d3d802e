package dev.holdfast.lock.redlock;

import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.Option;
import dev.holdfast.lock.redis.client.jedis.ConnectionSource;
import dev.holdfast.lock.redis.client.jedis.OwnConnectionPool;
import dev.holdfast.lock.redis.client.jedis.SharedConnectionPool;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Backends;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import redis.clients.jedis.RedisClient;

/**
 * Provides locks that a quorum of three, five or more independent Redis servers grants. The URI is {@code
 * redlock://[user[:password]@]host[:port],host[:port],host[:port][/database][?option=value]}.
 * Each host may have its own credentials instead.
 *
 * <p>See {@code docs/backends/redlock.md} for guarantees, options and failure modes.
 */
public final class RedlockLockProvider implements LockProvider {
    private final @Nullable List<RedisClient> clients;

    /** Creates a provider that opens its own connections to the hosts in the options. */
    public RedlockLockProvider() {
        this(null);
    }

    private RedlockLockProvider(@Nullable List<RedisClient> clients) {
        this.clients = clients;
    }

    /**
     * Returns a provider that borrows connections from an application's clients, one client per node. The clients stay
     * open, and the options must have no hosts, credentials or database. A lock client uses one connection of each
     * pool while it is open, and a second one while a caller waits for a lock.
     *
     * <p>The clients connect in the background with their own timeouts; a lock request still ends at its deadline.
     */
    public static RedlockLockProvider on(List<RedisClient> clients) {
        return new RedlockLockProvider(List.copyOf(clients));
    }

    @Override
    public int spiLevel() {
        return SPI_LEVEL;
    }

    @Override
    public String scheme() {
        return "redlock";
    }

    @Override
    public LockOptions normalize(LockOptions options) {
        return RedlockSettings.normalize(options);
    }

    @Override
    public LockGuarantees declared() {
        return RedlockProbe.DECLARED;
    }

    @Override
    public List<Option<?>> options() {
        return clients == null ? RedlockSettings.OPTIONS : RedlockSettings.OPTIONS_ON_CLIENTS;
    }

    @Override
    public LockBackend open(LockOptions options, TimeSource time) throws BackendException {
        if (clients != null) {
            RedlockSettings settings = RedlockSettings.readForClients(options, clients.size());
            List<ConnectionSource> servers = new ArrayList<>();
            for (RedisClient client : clients) {
                servers.add(new SharedConnectionPool(
                        client, time, SharedConnectionPool.SERVER + " for node " + (servers.size() + 1)));
            }
            return RedlockBackend.open(servers, settings, time);
        }
        RedlockSettings settings = RedlockSettings.read(options);
        return Backends.openWithRetries(options, time, () -> {
            List<ConnectionSource> servers = new ArrayList<>();
            settings.nodes().forEach(node -> servers.add(new OwnConnectionPool(node, time)));
            return RedlockBackend.open(servers, settings, time);
        });
    }

    @Override
    public String toString() {
        return "RedlockLockProvider[" + (clients == null ? "own connections" : "an application's clients") + "]";
    }
}
