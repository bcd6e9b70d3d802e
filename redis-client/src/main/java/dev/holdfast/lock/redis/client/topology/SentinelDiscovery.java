package dev.holdfast.lock.redis.client.topology;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.redis.client.NodeConnector;
import dev.holdfast.lock.redis.client.SerialTask;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import dev.holdfast.lock.spi.support.Mutex;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Asks all Sentinels for the primary, and believes the one with the highest configuration epoch. A Sentinel that is
 * partitioned or behind therefore cannot lead the client back to a former primary, which may still accept writes.
 *
 * <p>The Sentinels name their peers, which are asked too. A Sentinel of another deployment with the same master name can
 * take over any address, so a view counts only if it has a known Sentinel or the current primary. The client changes its
 * deployment only if no known Sentinel responds, and only to one at the configured addresses. It returns to a
 * deployment that it has left once most configured addresses lead there.
 */
final class SentinelDiscovery implements Discovery {
    private static final System.Logger LOG = System.getLogger(SentinelDiscovery.class.getPackageName());

    /** The Sentinel that leads a failover publishes the first event at the promotion, and the second only at the end. */
    private static final List<String> EVENTS = List.of("+promoted-slave", "+switch-master");

    /** How long a silent Sentinel's response counts. Not forever, because rebuilt Sentinels start at epoch 0. */
    private static final long MEMORY = Duration.ofMinutes(1).toNanos();

    /** How long only another deployment must have responded before the client changes to it. */
    private static final long PATIENCE = Duration.ofSeconds(3).toNanos();

    /** The pause between queries of a peer that was never of use. Sentinels list their dead peers until a reset. */
    private static final long RETRY_PEER = Duration.ofSeconds(5).toNanos();

    private final List<InetSocketAddress> seeds;
    private final List<InetSocketAddress> configured;
    private final String masterName;
    private final NodePool nodes;
    private final TimeSource time;
    private final Mutex mutex = new Mutex();
    private final long operationTimeout;
    private final CompletableFuture<Void> majorityResponded = new CompletableFuture<>();
    private final CompletableFuture<Void> oneResponded = new CompletableFuture<>();

    // Guarded by the mutex.
    private final Map<InetSocketAddress, Sentinel> sentinels = new LinkedHashMap<>();
    private final Set<String> knownIds = new HashSet<>();
    /** The Sentinels of the deployments that the client has left because they did not respond. */
    private final Set<String> formerIds = new HashSet<>();
    /** The primaries of those deployments. A Sentinel that restarts without its file has a new ID. */
    private final Set<InetSocketAddress> formerPrimaries = new HashSet<>();

    private @Nullable InetSocketAddress primary;
    private Consumer<Routes> listener = routes -> {};
    /** When another deployment first responded after the latest view that counted. */
    private @Nullable Long onlyOtherSince;

    /**
     * Creates a discovery.
     *
     * @param configured the addresses in the configuration, which are never forgotten
     * @param discovered further addresses that a client library has learned
     */
    SentinelDiscovery(
            List<InetSocketAddress> configured,
            List<InetSocketAddress> discovered,
            String masterName,
            NodeConnector.Factory factory,
            TimeSource time,
            long operationTimeout) {
        this.configured = List.copyOf(configured);
        this.masterName = masterName;
        this.time = time;
        this.operationTimeout = operationTimeout;
        nodes = new NodePool(factory, time, 0);
        seeds = Stream.concat(configured.stream(), discovered.stream())
                .distinct()
                .toList();
        seeds.forEach(address -> sentinels.put(address, new Sentinel(address)));
    }

    @Override
    public void open(Consumer<Routes> listener, long deadline) throws BackendException, InterruptedException {
        Map<String, CompletableFuture<@Nullable Exception>> queries = new LinkedHashMap<>();
        all().forEach(each -> queries.put(each.toString(), Queries.start(time, each::query)));
        CompletableFuture<Void> all = CompletableFuture.allOf(queries.values().toArray(CompletableFuture<?>[]::new));
        // A single response may be outdated, but is better than none.
        time.awaitAny(deadline - (deadline - time.nanoTime()) / 2, majorityResponded, all);
        time.awaitAny(deadline, oneResponded, all);
        if (!oneResponded.isDone()) {
            throw Queries.noneSucceeded("No Sentinel named the primary of \"" + masterName + "\"", queries);
        }
        mutex.lock();
        try {
            this.listener = listener;
            if (!adopt(majorityAt(seeds))) {
                throw Majority.missing(
                        seeds.stream().filter(address -> candidateAt(address) != null),
                        "deployments with the master name \"" + masterName + "\"");
            }
        } finally {
            mutex.unlock();
        }
        // The Sentinels that responded first may be a minority.
        queries.values().forEach(query -> {
            var unused = query.thenRun(() -> warn(mutex.get(() -> followMajorityAt(seeds))));
        });
        // Subscribes, and catches a switch that happened meanwhile.
        refresh(false);
    }

    private List<Sentinel> all() {
        return mutex.get(() -> List.copyOf(sentinels.values()));
    }

    @Override
    public void refresh(boolean afterFailure) {
        all().forEach(Sentinel::refresh);
    }

    @Override
    public boolean hasVoters() {
        return mutex.get(() -> !knownIds.isEmpty());
    }

    /** Counts IDs, because a Sentinel can have two addresses. A Sentinel that tells its ID also tells its peers. */
    @Override
    public boolean isConfirmed(InetSocketAddress server, long deadline) throws InterruptedException {
        return survey(views -> {
                    List<SentinelView> confirming = views.stream()
                            .filter(view ->
                                    view.primary().equals(server) && !view.id().isEmpty())
                            .toList();
                    int voters = confirming.stream()
                            .mapToInt(view -> view.ids().size())
                            .max()
                            .orElse(0);
                    return confirming.stream().map(SentinelView::id).distinct().count() > voters / 2;
                })
                .sufficesBy(deadline);
    }

    /** Only the leader knows of a failover at first, and it reports the failover before it promotes a replica. */
    @Override
    public boolean isBeingReplaced(InetSocketAddress server, long deadline) throws InterruptedException {
        List<SentinelView> known = mutex.get(() -> sentinels.values().stream()
                .filter(each -> each.responding)
                .flatMap(each -> Stream.ofNullable(each.view))
                .toList());
        long epoch = known.stream().mapToLong(SentinelView::epoch).max().orElse(0);
        Predicate<SentinelView> replaces = view -> server.equals(view.outgoing())
                || (view.epoch() > epoch && !view.primary().equals(server));
        return known.stream().anyMatch(replaces)
                || survey(views -> views.stream().anyMatch(replaces)).sufficesBy(deadline);
    }

    /** Asks the Sentinels of this deployment. Their views are not recorded, because they could overtake earlier ones. */
    private Survey<SentinelView> survey(Predicate<List<SentinelView>> suffice) {
        Map<InetSocketAddress, Sentinel> own = mutex.get(() -> sentinels.values().stream()
                .filter(each -> each.view != null)
                .collect(Collectors.toMap(each -> each.address, each -> each)));
        return new Survey<>(
                time,
                own.keySet(),
                address -> Objects.requireNonNull(own.get(address)).read(),
                suffice);
    }

    @Override
    public void close() {
        nodes.close();
    }

    private static void warn(String warning) {
        if (!warning.isEmpty()) {
            LOG.log(System.Logger.Level.WARNING, warning);
        }
    }

    // The caller of the following methods holds the mutex.

    /** Processes a response, and returns a warning or an empty string. */
    private String received(Sentinel from, SentinelView view) {
        if (primary != null
                && (view.primary().equals(primary)
                        || knownIds.isEmpty()
                        || !Collections.disjoint(knownIds, view.ids()))) {
            record(from, view);
            report();
            return "";
        }
        boolean isNews = from.candidate == null;
        from.miss();
        from.candidate = view;
        from.view = null;
        if (primary == null) {
            oneResponded.complete(null);
            if (majorityAt(seeds).size() > seeds.size() / 2) {
                majorityResponded.complete(null);
            }
            return "";
        }
        boolean isFormer = formerPrimaries.contains(view.primary()) || !Collections.disjoint(formerIds, view.ids());
        if (isFormer && majorityAt(configured).contains(from)) {
            String warning = followMajorityAt(configured);
            if (!warning.isEmpty()) {
                return warning;
            }
        }
        if (onlyOtherSince == null) {
            onlyOtherSince = view.receivedAt();
        } else if (view.receivedAt() - onlyOtherSince > PATIENCE
                && sentinels.values().stream().allMatch(each -> each.missed || !each.useful)
                && majorityAt(configured).contains(from)) {
            formerIds.addAll(knownIds);
            formerPrimaries.add(primary);
            adopt(majorityAt(configured));
            return "No known Sentinel of \"" + masterName + "\" responds, so the client now uses another deployment at "
                    + from + ". Its leases end, and clients that still reach the former primary are not excluded";
        }
        return isNews
                ? "The Sentinel " + from
                        + " is ignored, because it belongs to another deployment with the master name \"" + masterName
                        + "\"; give each deployment its own name"
                : "";
    }

    /** Changes to another deployment if it responds at more than half of these addresses, and returns a warning. */
    private String followMajorityAt(List<InetSocketAddress> addresses) {
        List<Sentinel> group = majorityAt(addresses);
        if (group.size() <= addresses.size() / 2) {
            return "";
        }
        adopt(group);
        return "Most configured Sentinels of \"" + masterName + "\" belong to another deployment than the client used,"
                + " so it now uses the one at " + group.get(0) + ". Its leases end";
    }

    private @Nullable SentinelView candidateAt(InetSocketAddress address) {
        Sentinel sentinel = sentinels.get(address);
        return sentinel == null ? null : sentinel.candidate;
    }

    /** Returns the Sentinels of the deployment that most candidates at these addresses describe, or an empty list. */
    private List<Sentinel> majorityAt(List<InetSocketAddress> addresses) {
        return Majority.of(
                sentinels.values().stream()
                        .filter(each -> each.candidate != null && addresses.contains(each.address))
                        .toList(),
                (one, other) -> one.requireCandidate().isSameDeployment(other.requireCandidate()));
    }

    /** Makes the deployment of these Sentinels the client's own. Returns false if there are none. */
    private boolean adopt(List<Sentinel> group) {
        if (group.isEmpty()) {
            return false;
        }
        knownIds.clear();
        sentinels.values().forEach(each -> each.view = null);
        group.forEach(each -> record(each, each.requireCandidate()));
        report();
        return true;
    }

    private void record(Sentinel from, SentinelView view) {
        for (Sentinel each : sentinels.values()) {
            each.missed = false;
            if (each.view != null && view.receivedAt() - each.view.receivedAt() > MEMORY) {
                each.view = null;
            }
        }
        from.view = view;
        from.candidate = null;
        from.responding = true;
        from.useful = true;
        knownIds.addAll(view.ids());
        onlyOtherSince = null;
    }

    /**
     * Returns whether most configured Sentinels have another primary than this peer, and no longer list it. Only an
     * operator makes a Sentinel forget a peer. New clients would not find the peer, so its epoch must not decide.
     */
    private boolean isDisowned(Sentinel peer) {
        SentinelView own = peer.view;
        if (own == null || configured.contains(peer.address)) {
            return false;
        }
        long against = sentinels.values().stream()
                .filter(each -> each.responding && configured.contains(each.address))
                .flatMap(each -> Stream.ofNullable(each.view))
                .filter(view -> !view.primary().equals(own.primary())
                        && !view.peers().containsKey(peer.address)
                        && !view.ids().contains(own.id()))
                .count();
        return against > configured.size() / 2;
    }

    private void report() {
        sentinels.values().stream().filter(this::isDisowned).forEach(each -> each.view = null);
        List<SentinelView> views = sentinels.values().stream()
                .flatMap(each -> Stream.ofNullable(each.view))
                .toList();
        // The list is empty if the only view came from a Sentinel that was dropped during its query.
        views.stream()
                .max(Comparator.comparingLong(SentinelView::epoch)
                        .thenComparing(each -> each.primary().equals(primary)))
                .ifPresent(newest -> {
                    primary = newest.primary();
                    listener.accept(Routes.to(newest.primary()));
                    updateSentinels(views);
                });
    }

    /** Adds the peers that the views name, and drops those that neither respond nor are named. */
    private void updateSentinels(List<SentinelView> views) {
        Map<InetSocketAddress, String> wanted = new HashMap<>();
        Set<String> idsOfConfigured = new HashSet<>();
        for (Sentinel each : sentinels.values()) {
            if (each.view != null) {
                wanted.put(each.address, each.view.id());
                if (each.responding && configured.contains(each.address)) {
                    idsOfConfigured.add(each.view.id());
                }
            }
        }
        views.forEach(view -> wanted.putAll(view.peers()));
        // A Sentinel that is configured by its name needs no second connection to its IP address.
        wanted.values().removeIf(id -> !id.isEmpty() && idsOfConfigured.contains(id));
        Set<InetSocketAddress> addresses = new HashSet<>(knownIds.isEmpty() ? seeds : configured);
        addresses.addAll(wanted.keySet());
        sentinels.keySet().retainAll(addresses);
        addresses.forEach(address -> sentinels.computeIfAbsent(address, Sentinel::new));
        nodes.retainOnly(addresses::contains);
    }

    /** One Sentinel. It is queried on its own, so that a silent one delays no other. */
    private final class Sentinel {
        final InetSocketAddress address;
        private final SerialTask refresher = new SerialTask(time, () -> Queries.run(this::queryAndSubscribe));
        private volatile @Nullable SentinelReader reader;
        private volatile long retryAt = time.nanoTime();

        // Changed under the mutex.
        /** The latest response that counted. */
        @Nullable
        SentinelView view;
        /** The latest response, if it did not count because it describes another deployment or none is chosen yet. */
        @Nullable
        SentinelView candidate;
        /** Whether any response has counted. */
        volatile boolean useful;
        /** Whether the latest query gave a response that counted. */
        boolean responding;
        /** Whether a query has ended without such a response since any Sentinel last gave one. */
        boolean missed;

        Sentinel(InetSocketAddress address) {
            this.address = address;
        }

        SentinelView requireCandidate() {
            return Objects.requireNonNull(candidate);
        }

        void miss() {
            missed = true;
            responding = false;
            candidate = null;
            retryAt = time.nanoTime() + RETRY_PEER;
        }

        void refresh() {
            if (useful || configured.contains(address) || Deadlines.hasPassed(time, retryAt)) {
                refresher.request();
            }
        }

        private void queryAndSubscribe() throws BackendException, InterruptedException {
            query();
            NodeConnector connector = nodes.get(address);
            for (String event : EVENTS) {
                if (mutex.get(() -> responding) && !connector.isSubscribed(event)) {
                    // The connector keeps the subscription until it is closed.
                    var unused = connector.subscribe(event, this::refresh, time.nanoTime() + operationTimeout);
                    refresh();
                }
            }
        }

        private void query() throws BackendException, InterruptedException {
            SentinelView response;
            try {
                response = read();
            } catch (BackendException | RuntimeException e) {
                mutex.run(this::miss);
                throw e;
            }
            warn(mutex.get(() -> received(this, response)));
        }

        SentinelView read() throws BackendException, InterruptedException {
            SentinelReader existing = reader;
            if (existing == null) {
                existing = new SentinelReader(nodes.get(address), toString(), masterName, time);
                reader = existing;
            }
            return existing.read(time.nanoTime() + operationTimeout);
        }

        @Override
        public String toString() {
            return LockOptions.show(address);
        }
    }
}
