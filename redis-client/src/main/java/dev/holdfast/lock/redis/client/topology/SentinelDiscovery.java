package dev.holdfast.lock.redis.client.topology;

import static dev.holdfast.lock.redis.client.topology.Queries.command;
import static dev.holdfast.lock.redis.client.topology.Queries.integer;
import static dev.holdfast.lock.redis.client.topology.Queries.list;
import static dev.holdfast.lock.redis.client.topology.Queries.text;

import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.redis.client.NodeConnector;
import dev.holdfast.lock.redis.client.RedisErrors;
import dev.holdfast.lock.redis.client.SerialTask;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Mutex;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Asks all Sentinels for the primary, and believes the one with the highest configuration epoch. A Sentinel that is
 * partitioned or behind therefore cannot lead the client back to a former primary, which may still accept writes.
 */
final class SentinelDiscovery implements Discovery {
    /** The Sentinel that leads a failover publishes the first event at the promotion, and the second only at the end. */
    private static final List<String> EVENTS = List.of("+promoted-slave", "+switch-master");

    /** How long a silent Sentinel's response counts. Not forever, because rebuilt Sentinels start at epoch 0. */
    private static final long MEMORY = Duration.ofMinutes(1).toNanos();

    private record View(InetSocketAddress primary, long epoch, long receivedAt) {}

    private final String masterName;
    private final TimeSource time;
    private final Mutex mutex = new Mutex();
    private final long operationTimeout;
    private final List<Sentinel> sentinels;
    private final CompletableFuture<Void> majorityResponded = new CompletableFuture<>();
    private final CompletableFuture<Void> oneResponded = new CompletableFuture<>();

    // Guarded by the mutex.
    private final Map<Sentinel, View> views = new HashMap<>();
    private @Nullable InetSocketAddress primary;
    private Consumer<Routes> listener = routes -> {};

    SentinelDiscovery(
            List<InetSocketAddress> addresses,
            String masterName,
            NodeConnector.Factory factory,
            TimeSource time,
            long operationTimeout) {
        this.masterName = masterName;
        this.time = time;
        this.operationTimeout = operationTimeout;
        sentinels = addresses.stream()
                .distinct()
                .map(address -> new Sentinel(LockOptions.show(address), factory.create(address)))
                .toList();
    }

    @Override
    public void open(Consumer<Routes> listener, long deadline) throws BackendException, InterruptedException {
        Map<String, CompletableFuture<@Nullable Exception>> queries = new LinkedHashMap<>();
        sentinels.forEach(sentinel -> queries.put(sentinel.name, Queries.start(time, sentinel::query)));
        CompletableFuture<Void> all = CompletableFuture.allOf(queries.values().toArray(CompletableFuture<?>[]::new));
        // A single response may be outdated, but is better than none.
        time.awaitAny(deadline - (deadline - time.nanoTime()) / 2, majorityResponded, all);
        time.awaitAny(deadline, oneResponded, all);
        if (!oneResponded.isDone()) {
            throw Queries.noneSucceeded("No Sentinel named the primary of \"" + masterName + "\"", queries);
        }
        mutex.run(() -> {
            this.listener = listener;
            listener.accept(Routes.to(Objects.requireNonNull(primary)));
        });
        // Subscribes, and catches a switch that happened meanwhile.
        refresh(false);
    }

    @Override
    public void refresh(boolean afterFailure) {
        sentinels.forEach(Sentinel::refresh);
    }

    private void received(Sentinel from, View view) {
        mutex.run(() -> {
            views.put(from, view);
            views.values().removeIf(each -> view.receivedAt - each.receivedAt > MEMORY);
            InetSocketAddress newest = views.values().stream()
                    .max(Comparator.comparingLong(View::epoch).thenComparing(each -> each.primary.equals(primary)))
                    .orElseThrow()
                    .primary;
            primary = newest;
            listener.accept(Routes.to(newest));
            oneResponded.complete(null);
            if (views.size() > sentinels.size() / 2) {
                majorityResponded.complete(null);
            }
        });
    }

    @Override
    public void close() {
        sentinels.forEach(sentinel -> sentinel.connector.close());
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

    /** One Sentinel. It is queried on its own, so that a silent one delays no other. */
    private final class Sentinel {
        private final String name;
        private final NodeConnector connector;
        private final SerialTask refresher = new SerialTask(time, () -> Queries.run(this::queryAndSubscribe));

        Sentinel(String name, NodeConnector connector) {
            this.name = name;
            this.connector = connector;
        }

        void refresh() {
            refresher.request();
        }

        private void queryAndSubscribe() throws BackendException, InterruptedException {
            query();
            for (String event : EVENTS) {
                if (!connector.isSubscribed(event)) {
                    // The connector keeps the subscription until it is closed.
                    var unused = connector.subscribe(event, this::refresh, time.nanoTime() + operationTimeout);
                    refresh();
                }
            }
        }

        private void query() throws BackendException, InterruptedException {
            long deadline = time.nanoTime() + operationTimeout;
            List<?> responses;
            try {
                // In this order the address is never older than the epoch. The address in the first response is of no
                // use: the leader of a failover keeps the old one there until all replicas are reconfigured.
                responses = connector.exchange(
                        "SENTINEL",
                        List.of(
                                command("SENTINEL", "MASTER", masterName),
                                command("SENTINEL", "GET-MASTER-ADDR-BY-NAME", masterName)),
                        deadline);
            } catch (BackendException e) {
                throw explain(e, deadline);
            }
            List<?> address = list(responses.get(1));
            received(
                    this,
                    new View(
                            InetSocketAddress.createUnresolved(text(address.get(0)), integer(address.get(1))),
                            Long.parseLong(field(responses.get(0), "config-epoch")),
                            time.nanoTime()));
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
                                + "); Sentinels have"
                                + " their own credentials, which a URI gives as sentinel-user and sentinel-password",
                        failure);
            }
            return failure;
        }

        private LockConfigurationException unusable(String problem) {
            return new LockConfigurationException(name + " cannot be used", List.of(problem));
        }
    }
}
