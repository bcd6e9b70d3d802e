package dev.holdfast.lock.redis.client.topology;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.redis.client.NodeConnector;
import dev.holdfast.lock.redis.client.RedisErrors;
import dev.holdfast.lock.redis.client.SerialTask;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import dev.holdfast.lock.spi.support.Mutex;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Reads the slots from one member of a Cluster, and turns to the next member if that one fails or is slow.
 *
 * <p>Another Cluster can take over any address, and following it would give a lock two holders. A view therefore counts
 * only if it shares a node with the previous one. The client changes its Cluster only if no known member responds, and
 * only to one at the configured addresses, where new clients would go too. It returns to a Cluster that it has
 * left once most configured addresses lead there, because an outage would otherwise separate it from the other clients
 * for good.
 */
final class ClusterDiscovery implements Discovery {
    private static final System.Logger LOG = System.getLogger(ClusterDiscovery.class.getPackageName());

    /** The next member is asked too if a query takes longer. Opening waits this long for further seeds. */
    private static final long SLOW = Duration.ofMillis(250).toNanos();

    /** While requests fail, a member is asked for this long, because it may be on the wrong side of a partition. */
    private static final long TURN = Duration.ofSeconds(1).toNanos();

    /** The time without a view after which all addresses are searched, and the pause between two searches. */
    private static final long SEARCH_AFTER = Duration.ofMillis(1500).toNanos();

    /** The pause between two searches for a Cluster that the client has left. */
    private static final long RECONSIDER_AFTER = Duration.ofSeconds(3).toNanos();

    private final List<InetSocketAddress> seeds;
    private final List<InetSocketAddress> remembered;
    private final Supplier<List<InetSocketAddress>> configured;
    private final NodePool nodes;
    private final TimeSource time;
    private final Mutex mutex = new Mutex();
    private final long operationTimeout;
    private final SerialTask search;
    private final SerialTask reconsider;

    // Changed under the mutex.
    private volatile @Nullable ClusterView latest;
    private Consumer<Routes> listener = routes -> {};
    private int generation;
    private InetSocketAddress source;
    private long sourceSince;
    private CompletableFuture<@Nullable Exception> latestQuery = CompletableFuture.completedFuture(null);
    private long latestStartedAt;
    private long searchAt;
    /** Whether the previous search found only another Cluster, and no known member has responded since. */
    private boolean onlyOtherFound;
    /** The nodes of the Clusters that the client has left because they did not respond. */
    private final Set<String> formerIds = new HashSet<>();

    private long reconsiderAt;

    /**
     * Creates a discovery.
     *
     * @param seeds the addresses that are asked first
     * @param remembered further addresses that may be outdated, and decide only if no seed responds
     * @param configured returns the addresses that the configuration means now; may block
     */
    ClusterDiscovery(
            List<InetSocketAddress> seeds,
            List<InetSocketAddress> remembered,
            Supplier<List<InetSocketAddress>> configured,
            NodeConnector.Factory factory,
            TimeSource time,
            long operationTimeout) {
        this.seeds = seeds.stream().distinct().toList();
        this.remembered = remembered;
        this.configured = configured;
        this.nodes = new NodePool(factory, time, operationTimeout);
        this.time = time;
        this.operationTimeout = operationTimeout;
        search = new SerialTask(time, () -> Queries.run(this::search));
        reconsider = new SerialTask(time, () -> Queries.run(this::reconsider));
        source = this.seeds.get(0);
        sourceSince = time.nanoTime();
    }

    @Override
    public void open(Consumer<Routes> listener, long deadline) throws BackendException, InterruptedException {
        mutex.run(() -> this.listener = listener);
        Survey<ClusterView> survey = survey(
                Stream.concat(seeds.stream(), remembered.stream()).distinct().toList(),
                all -> majority(ofSeeds(all)).size() > seeds.size() / 2);
        time.awaitAny(deadline, survey.oneResponded, survey.finished);
        time.await(survey.finished, Deadlines.earlier(deadline, time.nanoTime() + SLOW));
        List<ClusterView> views = deciding(survey);
        if (views.isEmpty()) {
            throw Queries.noneSucceeded("No member of the Cluster listed its slots", survey.queries);
        }
        List<ClusterView> majority = majority(views);
        if (majority.isEmpty()) {
            throw Majority.missing(views.stream().map(ClusterView::respondent), "Clusters");
        }
        views.stream()
                .filter(view -> !majority.contains(view))
                .forEach(view -> warn(LockOptions.show(view.respondent())
                        + " belongs to another Cluster than most other addresses, and is ignored"));
        mutex.run(() -> adopt(majority.get(0)));
        // The seeds that responded first may be a minority.
        var unused = survey.finished.thenRun(() -> follow(majority(deciding(survey))));
    }

    private List<ClusterView> ofSeeds(List<ClusterView> views) {
        return views.stream().filter(view -> seeds.contains(view.respondent())).toList();
    }

    private List<ClusterView> deciding(Survey<ClusterView> survey) {
        List<ClusterView> all = List.copyOf(survey.views);
        return ofSeeds(all).isEmpty() ? all : ofSeeds(all);
    }

    /** Changes to the Cluster of these views, unless there are none or the client uses it already. */
    private void follow(List<ClusterView> majority) {
        boolean changed = mutex.get(() -> {
            if (majority.isEmpty() || majority.stream().anyMatch(this::isOwn)) {
                return false;
            }
            adopt(majority.get(0));
            return true;
        });
        if (changed) {
            warn("Most configured addresses lead to another Cluster than the client used, so it now uses the one at "
                    + LockOptions.show(majority.get(0).respondent()) + ". Its leases end");
        }
    }

    private static List<ClusterView> majority(List<ClusterView> views) {
        return Majority.of(views, ClusterView::isSameCluster);
    }

    private void adopt(ClusterView view) {
        generation++;
        // A replica serves no lock requests, and outlives its primary.
        List<InetSocketAddress> replicas = view.replicas();
        source = replicas.isEmpty() ? view.respondent() : replicas.get(Math.floorMod(hashCode(), replicas.size()));
        report(view);
    }

    private void report(ClusterView view) {
        latest = view;
        onlyOtherFound = false;
        searchAt = time.nanoTime() + SEARCH_AFTER;
        listener.accept(new Routes(view.ranges(), generation));
    }

    /** Returns whether a view describes the Cluster that the client uses. */
    boolean isOwn(ClusterView view) {
        return view.isSameCluster(latest());
    }

    private ClusterView latest() {
        return Objects.requireNonNull(latest);
    }

    @Override
    public void refresh(boolean afterFailure) {
        CompletableFuture<@Nullable Exception> query = new CompletableFuture<>();
        InetSocketAddress member = mutex.get(() -> nextSource(afterFailure, query));
        if (member != null) {
            time.execute(() -> query.complete(Queries.run(() -> received(ask(member)))));
        }
        if (mutex.get(this::isSearchDue)) {
            search.request();
        }
        if (mutex.get(this::isReconsiderationDue)) {
            reconsider.request();
        }
    }

    /** Registers a query and returns the member to ask, or returns null if the previous query may still succeed. */
    private @Nullable InetSocketAddress nextSource(boolean afterFailure, CompletableFuture<@Nullable Exception> query) {
        long now = time.nanoTime();
        if (!latestQuery.isDone() && now - latestStartedAt < SLOW) {
            return null;
        }
        boolean responded = latestQuery.isDone() && latestQuery.getNow(null) == null;
        if (!responded || (afterFailure && now - sourceSince > TURN)) {
            List<InetSocketAddress> members = latest().members();
            source = members.get((members.indexOf(source) + 1) % members.size());
            sourceSince = now;
        }
        nodes.retainOnly(source::equals);
        latestQuery = query;
        latestStartedAt = now;
        return source;
    }

    /** A failover needs the votes of most primaries. A sole primary cannot vouch for itself, because it may be cut off. */
    @Override
    public boolean isConfirmed(InetSocketAddress primary, long deadline) throws InterruptedException {
        List<InetSocketAddress> voters = latest().primaries();
        Predicate<ClusterView> confirms =
                view -> isOwn(view) && view.primaries().contains(primary);
        return voters.size() > 1
                && survey(voters, views -> views.stream().filter(confirms).count() > voters.size() / 2)
                        .sufficesBy(deadline);
    }

    @Override
    public boolean hasVoters() {
        return latest().primaries().size() > 1;
    }

    private Survey<ClusterView> survey(List<InetSocketAddress> members, Predicate<List<ClusterView>> suffice) {
        return new Survey<>(time, members, this::ask, suffice);
    }

    private ClusterView ask(InetSocketAddress member) throws BackendException, InterruptedException {
        long now = time.nanoTime();
        return ClusterView.read(nodes.get(member), member, false, now, now + operationTimeout);
    }

    private void received(ClusterView view) throws BackendException {
        if (!accept(view)) {
            throw otherCluster(view.respondent());
        }
    }

    /** Reports a view unless a newer one was reported. Returns false for a view of another Cluster. */
    private boolean accept(ClusterView view) {
        return mutex.get(() -> {
            boolean own = isOwn(view);
            if (own && view.askedAt() - latest().askedAt() >= 0) {
                report(view);
            }
            return own;
        });
    }

    static BackendException otherCluster(InetSocketAddress server) {
        return RedisErrors.notSent(
                LockOptions.show(server), "the address now leads to a member of another Cluster", null);
    }

    private boolean isSearchDue() {
        return Deadlines.hasPassed(time, searchAt);
    }

    /** Asks all known and all configured addresses. A change of Cluster takes two searches, to outlast a short fault. */
    private void search() throws InterruptedException {
        if (!mutex.get(this::isSearchDue)) {
            return;
        }
        List<InetSocketAddress> trusted = configured.get();
        Survey<ClusterView> survey = survey(
                Stream.concat(trusted.stream(), latest().members().stream())
                        .distinct()
                        .toList(),
                views -> views.stream().anyMatch(this::isOwn));
        time.await(survey.finished, time.nanoTime() + operationTimeout);
        List<ClusterView> views = List.copyOf(survey.views);
        if (views.stream().anyMatch(this::accept)) {
            return;
        }
        List<ClusterView> other = majority(views.stream()
                .filter(view -> trusted.contains(view.respondent()))
                .toList());
        if (mutex.get(() -> changeCluster(other))) {
            warn("No known member of the Cluster responds, so the client now uses another Cluster at "
                    + LockOptions.show(other.get(0).respondent())
                    + ". Its leases end, and clients that still reach the former Cluster are not excluded");
        }
    }

    /** Ends a search that found no known member, and returns whether the client now uses the other Cluster. */
    private boolean changeCluster(List<ClusterView> other) {
        if (!isSearchDue()) {
            // A known member has responded to a regular query meanwhile.
            return false;
        }
        if (onlyOtherFound && !other.isEmpty()) {
            formerIds.addAll(latest().nodeIds());
            reconsiderAt = time.nanoTime() + RECONSIDER_AFTER;
            adopt(other.get(0));
            return true;
        }
        onlyOtherFound = !other.isEmpty();
        searchAt = time.nanoTime() + SEARCH_AFTER;
        return false;
    }

    private boolean isReconsiderationDue() {
        return !formerIds.isEmpty() && Deadlines.hasPassed(time, reconsiderAt);
    }

    /** Returns to a former Cluster if it responds at more than half of the configured addresses. */
    private void reconsider() throws InterruptedException {
        if (!mutex.get(this::isReconsiderationDue)) {
            return;
        }
        mutex.run(() -> reconsiderAt = time.nanoTime() + RECONSIDER_AFTER);
        List<InetSocketAddress> trusted = configured.get().stream().distinct().toList();
        Survey<ClusterView> survey = survey(trusted, views -> majority(views).size() > trusted.size() / 2);
        time.await(survey.finished, time.nanoTime() + operationTimeout);
        List<ClusterView> majority = majority(List.copyOf(survey.views));
        if (majority.size() > trusted.size() / 2
                && mutex.get(
                        () -> !Collections.disjoint(formerIds, majority.get(0).nodeIds()))) {
            follow(majority);
        }
    }

    private static void warn(String message) {
        LOG.log(System.Logger.Level.WARNING, message);
    }

    @Override
    public void close() {
        nodes.close();
    }
}
