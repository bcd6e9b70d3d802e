package dev.holdfast.lock.redis.client.topology;

import static dev.holdfast.lock.redis.client.topology.Queries.command;
import static dev.holdfast.lock.redis.client.topology.Queries.integer;
import static dev.holdfast.lock.redis.client.topology.Queries.list;
import static dev.holdfast.lock.redis.client.topology.Queries.text;

import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.redis.client.NodeConnector;
import dev.holdfast.lock.redis.client.RedisErrors;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import dev.holdfast.lock.spi.support.Mutex;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Reads CLUSTER SLOTS from one member of a Cluster, and turns to the next member if that one fails or is slow. */
final class ClusterDiscovery implements Discovery {
    /** The next member is asked too if a query takes longer. */
    private static final long SLOW = Duration.ofMillis(250).toNanos();

    /** While requests fail, a member is asked for this long, because it may be on the wrong side of a partition. */
    private static final long TURN = Duration.ofSeconds(1).toNanos();

    private final List<InetSocketAddress> seeds;
    private final NodePool nodes;
    private final TimeSource time;
    private final Mutex mutex = new Mutex();
    private final long operationTimeout;
    private final CompletableFuture<Void> oneResponded = new CompletableFuture<>();

    // Guarded by the mutex.
    private Consumer<Routes> listener = routes -> {};
    private List<InetSocketAddress> members;
    private InetSocketAddress source;
    private long sourceSince;
    private CompletableFuture<@Nullable Exception> latestQuery = CompletableFuture.completedFuture(null);
    private long latestStartedAt;
    private long reportedStartedAt;

    ClusterDiscovery(
            List<InetSocketAddress> seeds, NodeConnector.Factory factory, TimeSource time, long operationTimeout) {
        this.seeds = seeds.stream().distinct().toList();
        this.nodes = new NodePool(factory, time, operationTimeout);
        this.time = time;
        this.operationTimeout = operationTimeout;
        members = this.seeds;
        source = members.get(0);
        sourceSince = time.nanoTime();
        reportedStartedAt = sourceSince;
    }

    @Override
    public void open(Consumer<Routes> listener, long deadline) throws BackendException, InterruptedException {
        mutex.run(() -> this.listener = listener);
        Map<String, CompletableFuture<@Nullable Exception>> queries = new LinkedHashMap<>();
        for (InetSocketAddress seed : seeds) {
            if (!oneResponded.isDone()) {
                CompletableFuture<@Nullable Exception> query = mutex.get(() -> startQuery(seed));
                queries.put(LockOptions.show(seed), query);
                long share = Math.min(SLOW, operationTimeout / seeds.size());
                time.awaitAny(Deadlines.earlier(deadline, time.nanoTime() + share), oneResponded, query);
            }
        }
        time.awaitAny(
                deadline, oneResponded, CompletableFuture.allOf(queries.values().toArray(CompletableFuture<?>[]::new)));
        if (!oneResponded.isDone()) {
            throw Queries.noneSucceeded("No member of the Cluster listed its slots", queries);
        }
    }

    @Override
    public void refresh(boolean afterFailure) {
        mutex.run(() -> {
            long now = time.nanoTime();
            if (!latestQuery.isDone() && now - latestStartedAt < SLOW) {
                return;
            }
            boolean responded = latestQuery.isDone() && latestQuery.getNow(null) == null;
            if (!responded || (afterFailure && now - sourceSince > TURN)) {
                source = members.get((members.indexOf(source) + 1) % members.size());
                sourceSince = now;
            }
            nodes.retainOnly(source::equals);
            var unused = startQuery(source);
        });
    }

    private CompletableFuture<@Nullable Exception> startQuery(InetSocketAddress member) {
        long startedAt = time.nanoTime();
        latestStartedAt = startedAt;
        latestQuery = Queries.start(time, () -> query(member, startedAt));
        return latestQuery;
    }

    private void query(InetSocketAddress member, long startedAt) throws BackendException, InterruptedException {
        List<Routes.Range> ranges = new ArrayList<>();
        List<InetSocketAddress> replicas = new ArrayList<>();
        // Each entry has the first slot, the last slot, the primary and the replicas.
        for (Object each : readSlots(member, startedAt + operationTimeout)) {
            List<?> entry = list(each);
            ranges.add(new Routes.Range(integer(entry.get(0)), integer(entry.get(1)), address(entry.get(2), member)));
            entry.subList(3, entry.size()).forEach(replica -> replicas.add(address(replica, member)));
        }
        if (ranges.isEmpty()) {
            throw RedisErrors.notSent(
                    LockOptions.show(member),
                    "no slot is assigned; create the Cluster, or add this server to it",
                    null);
        }
        received(member, new Routes(ranges), replicas, startedAt);
    }

    private List<?> readSlots(InetSocketAddress member, long deadline) throws BackendException, InterruptedException {
        try {
            return list(nodes.get(member)
                    .exchange("CLUSTER SLOTS", List.<byte[][]>of(command("CLUSTER", "SLOTS")), deadline)
                    .get(0));
        } catch (BackendException e) {
            String error = RedisErrors.errorResponse(e);
            if (error.contains("cluster support disabled") || error.startsWith("ERR unknown command")) {
                throw new LockConfigurationException(
                        LockOptions.show(member) + " cannot be used",
                        List.of("the server is not a member of a Redis Cluster; use redis:// for a single server, or"
                                + " redis-sentinel:// for Sentinels"));
            }
            throw e;
        }
    }

    private static InetSocketAddress address(@Nullable Object node, InetSocketAddress respondent) {
        return Redirect.address(text(list(node).get(0)), integer(list(node).get(1)), respondent);
    }

    private void received(InetSocketAddress member, Routes routes, List<InetSocketAddress> replicas, long startedAt) {
        mutex.run(() -> {
            if (startedAt - reportedStartedAt < 0) {
                return;
            }
            reportedStartedAt = startedAt;
            // The seeds remain, because their names may lead to the Cluster after all its addresses have changed.
            members = Stream.of(replicas, routes.primaries(), seeds)
                    .flatMap(List::stream)
                    .distinct()
                    .toList();
            if (!oneResponded.isDone()) {
                // A replica serves no lock requests, and outlives its primary.
                source = replicas.isEmpty() ? member : replicas.get(Math.floorMod(hashCode(), replicas.size()));
            }
            listener.accept(routes);
            oneResponded.complete(null);
        });
    }

    @Override
    public void close() {
        nodes.close();
    }
}
