package dev.holdfast.lock.redis.client.redisson;

import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.redis.client.NodeConnector;
import dev.holdfast.lock.redis.client.RedisConnector;
import dev.holdfast.lock.redis.client.RedisErrors;
import dev.holdfast.lock.redis.client.async.AsyncConnector;
import dev.holdfast.lock.redis.client.async.LibraryErrors;
import dev.holdfast.lock.redis.client.topology.RoutedConnector;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import java.net.InetSocketAddress;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionException;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.redisson.Redisson;
import org.redisson.api.NodeType;
import org.redisson.api.RedissonClient;
import org.redisson.client.RedisClient;
import org.redisson.client.RedisException;
import org.redisson.config.Config;
import org.redisson.connection.ConnectionManager;
import org.redisson.connection.MasterSlaveEntry;
import org.redisson.connection.SentinelConnectionManager;
import org.redisson.misc.RedisURI;

/**
 * Creates connectors with the threads and settings of an application's Redisson client, which stays open. Redisson's
 * NameMapper is not applied, so keys and channels are the same with every client library.
 */
public final class RedissonConnectors {
    /** The server's name in messages. */
    public static final String SERVER = "the application's RedissonClient";

    private final ConnectionManager manager;
    private final TimeSource time;
    private final long operationTimeout;

    private RedissonConnectors(ConnectionManager manager, TimeSource time, long operationTimeout) {
        this.manager = manager;
        this.time = time;
        this.operationTimeout = operationTimeout;
    }

    /**
     * Returns a connector to the client's servers. Blocks while a client with lazy initialization connects.
     *
     * @throws LockConfigurationException unless the client is configured for a single server, Sentinel or a Cluster
     */
    public static RedisConnector connect(RedissonClient client, TimeSource time, long operationTimeout)
            throws BackendException {
        if (!(client instanceof Redisson redisson)) {
            throw unusable("the client is a " + client.getClass().getName()
                    + "; pass the object that Redisson.create() returned");
        }
        Config config = client.getConfig();
        if (!config.isSingleConfig() && !config.isSentinelConfig() && !config.isClusterConfig()) {
            throw unusable("the client's mode is not supported; use Config.useSingleServer(), useSentinelServers() or"
                    + " useClusterServers()");
        }
        RedissonConnectors connectors =
                new RedissonConnectors(redisson.getCommandExecutor().getConnectionManager(), time, operationTimeout);
        List<MasterSlaveEntry> primaries = connectors.primaries();
        if (config.isSentinelConfig()) {
            return connectors.sentinel(config.useSentinelServers().getMasterName(), primaries.get(0));
        }
        // Redisson replaces the entry's client when the host name resolves to another address.
        return config.isClusterConfig()
                ? connectors.cluster(primaries)
                : connectors.node(primaries.get(0)::getClient, SERVER);
    }

    private static LockConfigurationException unusable(String problem) {
        return new LockConfigurationException(SERVER + " cannot be used", List.of(problem));
    }

    private List<MasterSlaveEntry> primaries() throws BackendException {
        try {
            List<MasterSlaveEntry> primaries = List.copyOf(manager.getEntrySet());
            if (primaries.isEmpty()) {
                throw RedisErrors.notSent(SERVER, "the client knows no primary", null);
            }
            return primaries;
        } catch (RedisException | CompletionException e) {
            throw LibraryErrors.notConnected(SERVER, RedissonServer::parseError, e);
        }
    }

    /** Asks the Sentinels directly, because Redisson only polls them and so learns of a switch late. */
    private RedisConnector sentinel(String masterName, MasterSlaveEntry primary) throws BackendException {
        Map<InetSocketAddress, RedisClient> sentinels = byAddress(((SentinelConnectionManager) manager).getSentinels());
        if (sentinels.isEmpty()) {
            throw RedisErrors.notSent(SERVER, "the client knows no Sentinel", null);
        }
        RedisURI settings = primary.getClient().getConfig().getAddress();
        return RoutedConnector.sentinel(
                List.copyOf(sentinels.keySet()),
                masterName,
                factory(sentinels, NodeType.SENTINEL, settings, null),
                factory(Map.of(), NodeType.MASTER, settings, null),
                time,
                operationTimeout);
    }

    private RedisConnector cluster(List<MasterSlaveEntry> primaries) {
        List<RedisClient> clients =
                primaries.stream().map(MasterSlaveEntry::getClient).toList();
        Map<InetSocketAddress, RedisClient> seeds = byAddress(clients);
        var settings = clients.get(0).getConfig();
        return RoutedConnector.cluster(
                List.copyOf(seeds.keySet()),
                factory(seeds, NodeType.MASTER, settings.getAddress(), settings.getSslHostname()),
                time,
                operationTimeout);
    }

    private static Map<InetSocketAddress, RedisClient> byAddress(Collection<RedisClient> clients) {
        Map<InetSocketAddress, RedisClient> byAddress = new LinkedHashMap<>();
        for (RedisClient client : clients) {
            RedisURI uri = client.getConfig().getAddress();
            byAddress.put(InetSocketAddress.createUnresolved(RedissonServer.host(uri), uri.getPort()), client);
        }
        return byAddress;
    }

    /**
     * Returns a factory for the addresses that servers announce, to which it applies Redisson's NatMapper.
     *
     * @param known the clients of addresses that Redisson has mapped already
     * @param settings supplies the scheme, and credentials that the application has put into an address
     * @param tlsHostName the name that certificates must have, or null for the announced one
     */
    private NodeConnector.Factory factory(
            Map<InetSocketAddress, RedisClient> known, NodeType type, RedisURI settings, @Nullable String tlsHostName) {
        return address -> {
            RedisClient client = known.containsKey(address)
                    ? known.get(address)
                    : createClient(address, type, settings, tlsHostName);
            return node(() -> client, LockOptions.show(address));
        };
    }

    private RedisClient createClient(
            InetSocketAddress address, NodeType type, RedisURI settings, @Nullable String tlsHostName) {
        RedisURI uri = manager.getServiceManager()
                .toURI(settings.getScheme(), address.getHostString(), Integer.toString(address.getPort()));
        RedisClient client = manager.createClient(type, uri, tlsHostName);
        if (type == NodeType.MASTER && settings.getPassword() != null) {
            client.getConfig().setUsername(settings.getUsername()).setPassword(settings.getPassword());
        }
        return client;
    }

    private NodeConnector node(Supplier<RedisClient> template, String name) {
        return new AsyncConnector(new RedissonServer(template, name), time, operationTimeout);
    }
}
