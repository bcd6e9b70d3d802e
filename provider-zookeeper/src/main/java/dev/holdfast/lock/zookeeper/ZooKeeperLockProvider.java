package dev.holdfast.lock.zookeeper;

import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.Option;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.CredentialsCache;
import java.util.List;
import java.util.Objects;
import org.apache.curator.framework.CuratorFramework;
import org.jspecify.annotations.Nullable;

/**
 * Provides locks on a ZooKeeper ensemble, with URIs of the form
 * {@code zookeeper://[user:password@]host[:port][,host…][/path][?option=value]}.
 *
 * <p>{@code docs/backends/zookeeper.md} describes the guarantees, options and failure modes.
 */
public final class ZooKeeperLockProvider implements LockProvider {
    private final @Nullable CuratorFramework client;

    /** Creates a provider that opens a new session for each lock client. */
    public ZooKeeperLockProvider() {
        this(null);
    }

    private ZooKeeperLockProvider(@Nullable CuratorFramework client) {
        this.client = client;
    }

    /**
     * Returns a provider that shares the session of an application's Curator client. That client must be started, and
     * stays open when a lock client is closed. The options must not contain a host, credentials or a path: locks are
     * created below the Curator client's namespace, with its ACLs.
     *
     * <p>A call ends at its deadline even if the Curator client's retry policy repeats a request in the background.
     *
     * <p>On an ensemble, exclusion under a client pause, node loss or node partition is claimed only from a quarter of
     * the session timeout after opening. Opening waits that long if the application requires one of these claims.
     */
    public static ZooKeeperLockProvider on(CuratorFramework client) {
        return new ZooKeeperLockProvider(Objects.requireNonNull(client, "client"));
    }

    @Override
    public int spiLevel() {
        return SPI_LEVEL;
    }

    @Override
    public String scheme() {
        return "zookeeper";
    }

    @Override
    public List<String> aliases() {
        return List.of("zk");
    }

    @Override
    public LockOptions normalize(LockOptions options) {
        if (options.credentials().isPresent()
                || options.option(CredentialsCache.PASSWORD_FILE.name()).isPresent()) {
            throw new LockConfigurationException(
                    "Cannot open " + options,
                    List.of("ZooKeeper cannot use password-file or a credentials supplier: a digest identity includes"
                            + " the password, and the znodes' ACLs name that identity, so a new password would lock"
                            + " the client out. Set a fixed password, or share a CuratorFramework that uses SASL"));
        }
        return options.withLoginFromOptions();
    }

    @Override
    public LockGuarantees declared() {
        return ZooKeeperGuarantees.DECLARED;
    }

    @Override
    public List<Option<?>> options() {
        return client == null ? ZooKeeperSettings.OPTIONS : ZooKeeperSettings.SHARED_CLIENT_OPTIONS;
    }

    @Override
    public LockBackend open(LockOptions options, TimeSource time) throws BackendException {
        if (client == null) {
            ZooKeeperSettings settings = ZooKeeperSettings.read(options);
            return ZooKeeperBackend.open(new OwnedCuratorClient(settings, time), settings, time);
        }
        ZooKeeperSettings settings = ZooKeeperSettings.readForSharedClient(options, client);
        return ZooKeeperBackend.open(
                new SharedCuratorClient(client, new LeaderContact(time.nanoTime())), settings, time);
    }

    @Override
    public String toString() {
        return "ZooKeeperLockProvider[" + (client == null ? "own session" : "shared Curator client") + "]";
    }
}
