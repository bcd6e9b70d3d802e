package dev.holdfast.lock.tck.internal.adapter;

import dev.holdfast.lock.Fairness;
import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Fencing;
import dev.holdfast.lock.HoldModel;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.Reentrancy;
import dev.holdfast.lock.Scope;
import dev.holdfast.lock.Waiting;
import dev.holdfast.lock.internal.memory.MemoryLockProvider;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.Injection;
import dev.holdfast.lock.tck.LockAdapter;
import dev.holdfast.lock.tck.MissingHook;
import dev.holdfast.lock.tck.Route;
import dev.holdfast.lock.tck.ServerNode;
import dev.holdfast.lock.tck.internal.catalog.LockKind;
import dev.holdfast.lock.tck.internal.fixture.LockDriver;
import dev.holdfast.lock.tck.nodes.LinkRoute;
import dev.holdfast.lock.tck.nodes.Node;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The harness of an adapter. It claims safety under the faults of clients. On a cluster it also claims safety and
 * progress without a minority of the nodes. It claims nothing under the other faults of servers.
 */
public final class AdapterHarness implements Harness, LockDriver.AdapterFactory {
    private static final Fault[] CLIENT_FAULTS = {
        Fault.CLIENT_CRASH,
        Fault.CLIENT_PAUSE,
        Fault.CLIENT_PARTITION,
        Fault.CONNECTION_RESET,
        Fault.REPLY_LOST,
        Fault.LATE_REQUEST
    };

    private static final Fault[] NODE_FAULTS = {Fault.NODE_LOSS, Fault.NODE_PARTITION};

    private static final Duration HEALTHY_TIMEOUT = Duration.ofSeconds(5);

    /** More than the background requests that can coincide with the probe. */
    private static final int IS_HELD_PROBES = 20;

    private final AdaptedLock lock;
    private final List<ServerNode> nodes;
    private final @Nullable Injection failover;

    /** The nodes that are the servers of the lock. A container may have another address after a restart. */
    private final List<Node> containers;

    private final ServerMonitor monitor;
    private volatile boolean nodesMayFail;

    // Set by the probe, before any check runs.
    private LockKind kind;
    private boolean asksAdapter;
    private Class<?> adapterClass = LockAdapter.class;
    private @Nullable LockGuarantees guarantees;

    private AdapterHarness(AdaptedLock lock, List<ServerNode> nodes, @Nullable Injection failover) {
        this.lock = lock;
        this.failover = failover;
        this.nodes = nodes;
        containers = nodes.stream()
                .filter(node -> node instanceof Node)
                .map(node -> (Node) node)
                .filter(node -> lock.servers().contains(node.address())
                        || lock.servers().contains(node.published()))
                .toList();
        kind = lock.kind();
        monitor = new ServerMonitor(lock);
    }

    /**
     * Verifies that the adapter works, and finds out which of its optional methods are implemented.
     *
     * @throws IllegalStateException if the adapter cannot be tested
     */
    public static AdapterHarness open(AdaptedLock lock, List<ServerNode> nodes, @Nullable Injection failover)
            throws InterruptedException {
        AdapterHarness harness = new AdapterHarness(lock, nodes, failover);
        try {
            harness.probe();
            harness.monitor.awaitResponse();
            return harness;
        } catch (InterruptedException e) {
            harness.close();
            throw e;
        } catch (Exception e) {
            harness.close();
            String servers = lock.servers().stream().map(String::valueOf).collect(Collectors.joining(", "));
            throw new IllegalStateException(
                    "the adapter cannot be tested on " + servers + ": " + e.getMessage(),
                    e instanceof LockUnavailableException && e.getCause() != null ? e.getCause() : e);
        }
    }

    /** Also loads the lock's scripts into the server, so that later faults hit the usual requests. */
    private void probe() throws Exception {
        // The caller limits the probe, and shows the stack of a call that blocks.
        try (Route route = route();
                AdapterDriver driver = open(route, Duration.ofDays(1), true)) {
            route.holdRequestsAfter(Integer.MAX_VALUE, false);
            Lease lease = driver.tryAcquire(LockRequest.of(AdapterDriver.newLockName()))
                    .orElseThrow(() -> new IllegalStateException("tryLock returned false for a free lock"));
            if (route.requestsSeen() == 0 && failover == null) {
                throw new IllegalStateException("the adapter does not use the address that Connector.connect receives");
            }
            guarantees = claims(lease.findToken().isPresent());
            adapterClass = driver.adapterClass();
            asksAdapter = driver.asksAdapter(lease);
            if (asksAdapter) {
                probeIsHeld(lease, route);
            }
            if (!kind.isKeptAlive()) {
                try {
                    driver.renewEnded(lease);
                    kind = LockKind.EXTENSIBLE_LEASE;
                } catch (MissingHook e) {
                    // The lease is fixed.
                }
            }
        }
    }

    /** Rejects an {@code isHeld} that would make every check pass, or that would block behind a fault. */
    private static void probeIsHeld(Lease lease, Route route) {
        int before = route.requestsSeen();
        for (int i = 0; i < IS_HELD_PROBES; i++) {
            if (!lease.isHeld()) {
                throw new IllegalStateException("isHeld is false for a held lock; it must work on any thread");
            }
        }
        if (route.requestsSeen() - before >= IS_HELD_PROBES) {
            throw new IllegalStateException("isHeld sends a request; leave it out unless the client knows the answer");
        }
    }

    private LockGuarantees claims(boolean tokens) {
        Fault[] tolerated = isCluster() ? NODE_FAULTS : new Fault[0];
        Fault[] survived =
                Stream.concat(Stream.of(CLIENT_FAULTS), Stream.of(tolerated)).toArray(Fault[]::new);
        return LockGuarantees.builder()
                .scope(isCluster() ? Scope.CLUSTER : Scope.SERVER)
                .exclusion(survived)
                .tokenOrder(tokens ? survived : new Fault[0])
                .progress(tolerated)
                .impossible()
                .fencing(tokens ? Fencing.ORDERED : Fencing.NONE)
                .hold(kind == LockKind.SESSION ? HoldModel.SESSION : HoldModel.LEASE)
                .orphanBound(kept())
                .reentrancy(Reentrancy.NONE)
                .fairness(Fairness.NONE)
                .waiting(Waiting.POLLED)
                .toleratedNodeLosses(isCluster() ? (nodes.size() - 1) / 2 + " of " + nodes.size() : "0")
                .needs()
                .build();
    }

    /** Returns whether there are enough nodes to lose a minority. */
    public boolean isCluster() {
        return nodes.size() > 2;
    }

    /** Stops trusting the monitor on several nodes, because a fault can stall the holder's node and spare the monitor's. */
    public void beginServerFaults() {
        nodesMayFail = nodes.size() > 1;
    }

    public Class<?> adapterClass() {
        return adapterClass;
    }

    public LockGuarantees guarantees() {
        return Objects.requireNonNull(guarantees, "the adapter has not been probed");
    }

    /** Returns the facts that the verdict depends on and that no check verifies. */
    public List<String> assumptions() {
        List<String> assumptions = new ArrayList<>();
        String untested = failover == null ? "fail over or evict keys" : "evict keys";
        assumptions.add(
                nodes.isEmpty()
                        ? "the server does not restart" + (failover == null ? ", " : " or ") + untested
                                + ", and its clock does not jump"
                        : (nodes.size() == 1 ? "the server does not " : "a node does not ") + untested);
        if (asksAdapter) {
            assumptions.add("holders stop working when isHeld returns false");
        } else if (kind.isKeptAlive()) {
            assumptions.add("a holder that is paused or cut off" + (nodes.size() > 1 ? ", even from one node," : "")
                    + " stops working before its " + (kind == LockKind.SESSION ? "session" : "lease")
                    + " ends, although the adapter has no isHeld");
        } else {
            assumptions.add("holders stop working when their lease ends");
        }
        return assumptions;
    }

    @Override
    public LockKind kind() {
        return kind;
    }

    @Override
    public boolean hasDeclaredLease() {
        return lock.declared();
    }

    @Override
    public LockDriver open(Route route, LockOptions options, boolean undisturbed) {
        return open(route, options.reader(List.of()).get(LockOptions.OPERATION_TIMEOUT), undisturbed);
    }

    private AdapterDriver open(Route route, Duration timeout, boolean lasting) {
        RouteFaults faults = RouteFaults.of(route);
        // A short timeout only saves time during a fault. Otherwise it would fail a check on a slow machine.
        Duration patient = timeout.compareTo(HEALTHY_TIMEOUT) > 0 ? timeout : HEALTHY_TIMEOUT;
        return new AdapterDriver(
                lock.at(faults.addresses()),
                new AdapterDriver.Settings(
                        () -> faults.isActive() ? timeout : patient,
                        lasting,
                        time -> !nodesMayFail && faults.noneSince(time) && monitor.respondedSince(time),
                        guarantees));
    }

    /** Returns a route of which only the proxy is used. No client is opened on its provider. */
    @Override
    public Route route() {
        LockProvider unused = new MemoryLockProvider();
        return RouteFaults.track(
                containers.isEmpty()
                        ? LinkRoute.toServers(unused, lock.servers(), at -> LockOptions.builder("memory"))
                        : LinkRoute.to(unused, containers, at -> LockOptions.builder("memory")));
    }

    @Override
    public LinkRoute proxies(Route route) {
        return RouteFaults.of(route).untracked();
    }

    @Override
    public String configuration() {
        return "adapter";
    }

    @Override
    public Duration lease() {
        return lock.lease();
    }

    /** A server may expire sessions periodically; ZooKeeper's period is at most half of the session. */
    @Override
    public Duration kept() {
        return kind == LockKind.SESSION ? lease().multipliedBy(3).dividedBy(2) : lease();
    }

    /** A call that fails during a fault can leave its lock taken, and the TCK cannot shorten a constant lease. */
    @Override
    public Duration recovery() {
        return Harness.super.recovery().plus(lock.declared() && !kind.isKeptAlive() ? lease() : Duration.ZERO);
    }

    @Override
    public Duration reconnect() {
        return Duration.ofSeconds(3);
    }

    @Override
    public String uri() {
        return AdapterUri.of(
                containers.isEmpty()
                        ? lock
                        : lock.at(containers.stream().map(Node::address).toList()));
    }

    @Override
    public List<ServerNode> nodes() {
        return nodes;
    }

    @Override
    public boolean hasIsHeld() {
        return asksAdapter;
    }

    @Override
    public boolean knowsLeader() {
        return Node.leaderOf(nodes).isPresent();
    }

    @Override
    public ServerNode leader() {
        return Node.leaderOf(nodes).map(ServerNode.class::cast).orElse(nodes.get(0));
    }

    @Override
    public List<Injection> injections(Fault fault) throws Exception {
        if (fault == Fault.FAILOVER) {
            if (failover == null) {
                throw new MissingHook("A failover", "the TCK does not control the replicas; see AdapterTck.failover");
            }
            return List.of(failover);
        }
        if (nodes.isEmpty()) {
            throw new MissingHook("A server fault", "the TCK does not control the server; see AdapterTck.node");
        }
        return Harness.super.injections(fault);
    }

    @Override
    public void close() {
        monitor.close();
    }
}
