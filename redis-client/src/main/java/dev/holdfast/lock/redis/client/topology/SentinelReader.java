package dev.holdfast.lock.redis.client.topology;

import static dev.holdfast.lock.redis.client.topology.Queries.command;
import static dev.holdfast.lock.redis.client.topology.Queries.integer;
import static dev.holdfast.lock.redis.client.topology.Queries.list;
import static dev.holdfast.lock.redis.client.topology.Queries.text;

import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.redis.client.NodeConnector;
import dev.holdfast.lock.redis.client.RedisErrors;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import java.net.InetSocketAddress;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Reads the view of one Sentinel, and explains its errors. This class is thread-safe. */
final class SentinelReader {
    private static final int REQUIRED_COMMANDS = 2;

    private final NodeConnector connector;
    private final String name;
    private final String masterName;
    private final TimeSource time;
    private final List<byte[][]> commands;
    /** How many of the commands the Sentinel runs. An ACL may deny the optional ones, and Redis 6.0 lacks MYID. */
    private volatile int supported;

    SentinelReader(NodeConnector connector, String name, String masterName, TimeSource time) {
        this.connector = connector;
        this.name = name;
        this.masterName = masterName;
        this.time = time;
        // In this order the address is never older than the epoch. The first response may have an outdated one:
        // the leader of a failover keeps the old address there until all replicas are reconfigured.
        commands = List.of(
                command("SENTINEL", "MASTER", masterName),
                command("SENTINEL", "GET-MASTER-ADDR-BY-NAME", masterName),
                command("SENTINEL", "SENTINELS", masterName),
                command("SENTINEL", "MYID"));
        supported = commands.size();
        connector.onConnectionChange(() -> supported = commands.size());
    }

    /**
     * Asks the Sentinel.
     *
     * @throws LockConfigurationException if the server is no Sentinel, or does not know the master name
     */
    SentinelView read(long deadline) throws BackendException, InterruptedException {
        List<?> responses = exchange(deadline);
        List<?> primary = list(responses.get(1));
        Map<InetSocketAddress, String> peers = new HashMap<>();
        for (Object peer : list(responses.size() > 2 ? responses.get(2) : null)) {
            int port = integer(field(peer, "port"));
            // A Sentinel sets the port of a peer to 0 when another one takes over its address.
            if (port != 0) {
                peers.put(InetSocketAddress.createUnresolved(field(peer, "ip"), port), field(peer, "runid"));
            }
        }
        return new SentinelView(
                InetSocketAddress.createUnresolved(text(primary.get(0)), integer(primary.get(1))),
                outgoing(responses.get(0)),
                Long.parseLong(field(responses.get(0), "config-epoch")),
                responses.size() > 3 ? text(responses.get(3)) : "",
                peers,
                time.nanoTime());
    }

    private static @Nullable InetSocketAddress outgoing(@Nullable Object master) {
        return field(master, "flags").contains("failover_in_progress")
                ? InetSocketAddress.createUnresolved(field(master, "ip"), integer(field(master, "port")))
                : null;
    }

    private List<?> exchange(long deadline) throws BackendException, InterruptedException {
        for (int count = supported; ; count--) {
            try {
                List<?> responses = connector.exchange("SENTINEL", commands.subList(0, count), deadline);
                supported = count;
                return responses;
            } catch (BackendException e) {
                if (count == REQUIRED_COMMANDS
                        || !RedisErrors.errorResponse(e).matches("(?s)NOPERM.*|ERR .*subcommand.*")) {
                    throw explain(e, deadline);
                }
            }
        }
    }

    /** Returns a field of a response that lists names and values alternately. */
    private static String field(@Nullable Object response, String name) {
        List<?> fields = list(response);
        for (int i = 0; i + 1 < fields.size(); i += 2) {
            if (text(fields.get(i)).equals(name)) {
                return text(fields.get(i + 1));
            }
        }
        return "";
    }

    private BackendException explain(BackendException failure, long deadline)
            throws BackendException, InterruptedException {
        String error = RedisErrors.errorResponse(failure);
        if (error.startsWith("ERR unknown command")) {
            throw unusable("the server is not a Sentinel; use the addresses of the Sentinels (usually port 26379),"
                    + " redis:// for a single server, or redis-cluster:// for a Cluster");
        }
        if (error.startsWith("ERR No such master")) {
            List<String> known = list(connector
                            .exchange("SENTINEL", List.<byte[][]>of(command("SENTINEL", "MASTERS")), deadline)
                            .get(0))
                    .stream()
                    .map(master -> field(master, "name"))
                    .toList();
            throw unusable("the Sentinel monitors no master named \"" + masterName + "\"; use one of the names that"
                    + " it knows: " + known);
        }
        if (error.startsWith("NOAUTH") || error.startsWith("WRONGPASS") || error.startsWith("ERR AUTH")) {
            return new BackendException(
                    BackendException.Kind.REFUSED,
                    "the Sentinel " + name + " rejected the login (" + error.split("[ ;]", 2)[0]
                            + "); Sentinels have their own credentials, which a URI gives as sentinel-user and"
                            + " sentinel-password. Outer white space in sentinel-password-file is part of the password",
                    failure);
        }
        return failure;
    }

    private LockConfigurationException unusable(String problem) {
        return new LockConfigurationException(name + " cannot be used", List.of(problem));
    }
}
