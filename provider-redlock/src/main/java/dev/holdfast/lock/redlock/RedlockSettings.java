package dev.holdfast.lock.redlock;

import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.Option;
import dev.holdfast.lock.redis.client.RedisEndpoint;
import dev.holdfast.lock.spi.Tls;
import dev.holdfast.lock.spi.support.CredentialsCache;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The validated options of one client. All durations are in nanoseconds.
 *
 * @param nodes the servers; empty if the application supplies the clients
 * @param namespace the key prefix
 * @param operationTimeout the limit of one request to all nodes
 * @param nodeTimeout how long a request waits for the other nodes once a quorum has responded
 * @param maxLease the longest lease
 * @param acceptsEviction whether a node that evicts keys may vote
 */
record RedlockSettings(
        List<RedisEndpoint> nodes,
        String namespace,
        long operationTimeout,
        long nodeTimeout,
        long maxLease,
        boolean acceptsEviction) {
    /** A property of the nodes that the user vouches for. */
    enum Assumption {
        NOEVICTION
    }

    static final Option<Set<Assumption>> ASSUME = Option.anyOf("assume", Assumption.class);

    /** How long a request waits for the other nodes once a quorum has responded. */
    static final Option<Duration> NODE_TIMEOUT =
            Option.duration("node-timeout", Duration.ofMillis(50), Duration.ofMillis(5), Duration.ofSeconds(10));

    /** The longest lease, and the time for which a restarted node does not vote. Must be equal on all clients. */
    static final Option<Duration> MAX_LEASE =
            Option.duration("max-lease", Duration.ofSeconds(30), Duration.ofMillis(100), Duration.ofHours(1));

    static final List<Option<?>> OPTIONS_ON_CLIENTS = List.of(NODE_TIMEOUT, MAX_LEASE, ASSUME);
    static final List<Option<?>> OPTIONS = Stream.of(
                    OPTIONS_ON_CLIENTS, Tls.OPTIONS, List.of(CredentialsCache.PASSWORD_FILE))
            .<Option<?>>flatMap(List::stream)
            .toList();

    private static final int LEASE_PER_NODE_TIMEOUT = 10;
    private static final Duration MIN_OPEN_TIMEOUT = Duration.ofSeconds(2);

    /**
     * Permits colons in the namespace, and credentials for each node. A URI that is valid with one password keeps that
     * meaning, even if the password contains commas and at signs.
     */
    static LockOptions normalize(LockOptions options) {
        int hosts = options.hosts(0).size();
        LockOptions read = hosts < 3 || hosts % 2 == 0 ? options.withCredentialsPerHost() : options;
        return read.withLoginFromOptions().toBuilder().allowColonsInNamespace().build();
    }

    /**
     * Reads the options of a client that opens its own connections.
     *
     * @throws LockConfigurationException with all problems
     */
    static RedlockSettings read(LockOptions options) {
        LockOptions.Reader in = options.reader(OPTIONS);
        // Sorted, so that messages and guarantees do not depend on the order in the URI.
        List<InetSocketAddress> hosts = options.hosts(RedisEndpoint.DEFAULT_PORT).stream()
                .sorted(Comparator.comparing(LockOptions::show))
                .toList();
        requireNodeCount(in, hosts.size(), "host", "as in redlock://a,b,c (use scheme redis for a single server)");
        Set<InetSocketAddress> seen = new HashSet<>();
        for (InetSocketAddress host : hosts) {
            in.require(seen.add(host), LockOptions.show(host) + " is listed twice; each node has one vote");
        }
        return finish(in, RedisEndpoint.read(options, in, hosts, 1));
    }

    /** Reads the options for this many application-supplied clients, which define their own connections. */
    static RedlockSettings readForClients(LockOptions options, int clients) {
        LockOptions.Reader in = options.reader(OPTIONS_ON_CLIENTS);
        in.requireNoServer();
        requireNodeCount(in, clients, "client", "one for each node");
        return finish(in, List.of());
    }

    private static void requireNodeCount(LockOptions.Reader in, int count, String noun, String example) {
        in.require(
                count >= 3,
                "there " + (count == 1 ? "is 1 " + noun : "are " + count + " " + noun + "s")
                        + "; a quorum that survives the loss of one node needs at least 3, " + example);
        in.require(
                count < 3 || count % 2 == 1,
                "there are " + count + " " + noun
                        + "s; use an odd number, because an even number tolerates no more failures than " + (count - 1)
                        + " and can split in half");
    }

    private static RedlockSettings finish(LockOptions.Reader in, List<RedisEndpoint> nodes) {
        String namespace = in.get(LockOptions.NAMESPACE);
        long operationTimeout = in.get(LockOptions.OPERATION_TIMEOUT).toNanos();
        long nodeTimeout = in.get(NODE_TIMEOUT).toNanos();
        long maxLease = in.get(MAX_LEASE).toNanos();
        in.require(
                nodeTimeout <= operationTimeout,
                NODE_TIMEOUT + " is longer than " + LockOptions.OPERATION_TIMEOUT
                        + "; lower the first or raise the second");
        in.require(
                LEASE_PER_NODE_TIMEOUT * nodeTimeout <= maxLease,
                MAX_LEASE + " is shorter than the shortest lease, which is " + LEASE_PER_NODE_TIMEOUT + " times "
                        + NODE_TIMEOUT);
        in.finish();
        return new RedlockSettings(
                nodes,
                namespace,
                operationTimeout,
                nodeTimeout,
                maxLease,
                in.get(ASSUME).contains(Assumption.NOEVICTION));
    }

    /** Returns the shortest lease, which is long enough that acquiring uses only a small part of it. */
    long shortestLease() {
        return LEASE_PER_NODE_TIMEOUT * nodeTimeout;
    }

    /** Returns how long opening waits for silent nodes. The guarantees depend on a probe of every node. */
    long openTimeout() {
        return Math.max(MIN_OPEN_TIMEOUT.toNanos(), operationTimeout);
    }

    /** Returns how long a connection waits for its oldest response. */
    long responseTimeout() {
        return shortestLease();
    }

    /** Returns a description without the credentials. */
    @Override
    public String toString() {
        return "RedlockSettings["
                + nodes.stream().map(RedisEndpoint::toString).collect(Collectors.joining(", ")) + ", namespace "
                + namespace + "]";
    }
}
