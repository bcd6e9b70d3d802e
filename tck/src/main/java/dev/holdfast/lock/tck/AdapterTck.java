package dev.holdfast.lock.tck;

import dev.holdfast.lock.tck.internal.adapter.AdaptedLock;
import dev.holdfast.lock.tck.internal.adapter.AdapterClass;
import dev.holdfast.lock.tck.internal.adapter.AdapterHarness;
import dev.holdfast.lock.tck.internal.catalog.LockKind;
import dev.holdfast.lock.tck.internal.report.ConsoleSummary;
import dev.holdfast.lock.tck.internal.report.Report;
import dev.holdfast.lock.tck.internal.runner.AdapterRun;
import dev.holdfast.lock.tck.internal.runner.TckRun;
import dev.holdfast.lock.tck.nodes.Node;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Tests the safety of an existing lock class through a {@link LockAdapter}, with those checks of {@link
 * LockProviderTck} that hold for any lock. The checks use locks whose names begin with {@code tck-}.
 *
 * <pre>{@code
 * AdapterTck.of("my-lock", server, MyAdapter.class).session(Duration.ofSeconds(4)).verify();
 * }</pre>
 *
 * <p>By default the lock has a fixed lease of the requested length. Instances are immutable; each setting returns a
 * modified copy.
 */
public final class AdapterTck {
    private static final Duration MIN_LEASE = Duration.ofSeconds(1);

    private final String name;
    private final AdaptedLock lock;
    private final List<ServerNode> nodes;
    private final @Nullable Injection failover;

    private AdapterTck(String name, AdaptedLock lock, List<ServerNode> nodes, @Nullable Injection failover) {
        if (!name.matches("[\\w.-]+") || name.equals("index")) {
            throw new IllegalArgumentException(
                    "the name \"" + name
                            + "\" cannot name a report file; use letters, digits, dots, hyphens and underscores, and not \"index\"");
        }
        this.name = name;
        this.lock = lock;
        this.nodes = nodes;
        this.failover = failover;
    }

    /**
     * Prepares a test that also runs the adapter in child processes, which are paused, killed or given a wrong clock.
     *
     * <p>The class needs a constructor, of any visibility, that takes an {@link InetSocketAddress} and one string for
     * each argument. A child process has this JVM's class path and environment, but not its system properties or static
     * state, so pass all configuration in the arguments.
     *
     * @param name names the lock in the report, and the report files; letters, digits, dots, hyphens and underscores
     * @throws IllegalArgumentException if the name is invalid or the constructor is missing
     */
    public static AdapterTck of(
            String name, InetSocketAddress server, Class<? extends LockAdapter> adapter, String... arguments) {
        AdapterClass connector = new AdapterClass(adapter, 1, List.of(arguments));
        return new AdapterTck(name, AdaptedLock.of(List.of(server), connector), List.of(), null);
    }

    /**
     * Prepares a test on all the running nodes of a lock, with the faults of child processes and of {@link #node}. On
     * three or more nodes, the lock must also stay safe and available while a minority is down or partitioned, and must
     * grant nothing without a majority.
     *
     * <pre>{@code
     * try (Servers redis = Servers.redis(3)) {
     *     AdapterTck.of("my-lock", redis.nodes(), MyAdapter.class).verify();
     * }
     * }</pre>
     *
     * <p>The class needs a constructor that takes a {@code List<InetSocketAddress>}, with a proxy for each node in the
     * same order, and one string for each argument. For a single node, an {@link InetSocketAddress} works too.
     *
     * @param name names the lock in the report, and the report files; letters, digits, dots, hyphens and underscores
     * @throws IllegalArgumentException if the name is invalid, the constructor is missing, or a node is not running
     */
    public static AdapterTck of(
            String name, List<Node> nodes, Class<? extends LockAdapter> adapter, String... arguments) {
        if (nodes.isEmpty() || Set.copyOf(nodes).size() < nodes.size()) {
            throw new IllegalArgumentException("the list of nodes is empty or has duplicates; list each server once");
        }
        for (Node node : nodes) {
            if (!node.answers()) {
                throw new IllegalArgumentException("the node " + node.name() + " does not respond; start it first");
            }
        }
        AdapterClass connector = new AdapterClass(adapter, nodes.size(), List.of(arguments));
        List<InetSocketAddress> servers = nodes.stream().map(Node::published).toList();
        return new AdapterTck(name, AdaptedLock.of(servers, connector), List.copyOf(nodes), null);
    }

    /**
     * Prepares a test without child processes, so client pauses, crashes and clocks are not tested.
     *
     * @param name names the lock in the report, and the report files; letters, digits, dots, hyphens and underscores
     * @throws IllegalArgumentException if the name is invalid
     */
    public static AdapterTck of(String name, InetSocketAddress server, LockAdapter.Connector connector) {
        AdaptedLock lock = AdaptedLock.of(List.of(server), proxies -> connector.connect(proxies.get(0)));
        return new AdapterTck(name, lock, List.of(), null);
    }

    /**
     * Declares that every lock expires after this constant time, whatever lease {@code tryLock} requests. The checks wait
     * for leases to end, so configure a short one, such as 3 seconds.
     *
     * @throws IllegalArgumentException if the lease is shorter than a second
     */
    public AdapterTck lease(Duration lease) {
        return declare(LockKind.FIXED_LEASE, lease);
    }

    /**
     * Declares that the library renews each lock in the background, after at most half of this lease. The checks wait
     * for leases to end, so configure a short one, such as 3 seconds.
     *
     * @throws IllegalArgumentException if the lease is shorter than a second
     */
    public AdapterTck watchdog(Duration lease) {
        return declare(LockKind.WATCHDOG, lease);
    }

    /**
     * Declares that a lock lasts as long as its client's session, which the server ends after this much silence. Give
     * the timeout that the server grants, which may differ from the requested one. A longer session only makes the run
     * longer.
     *
     * @throws IllegalArgumentException if the timeout is shorter than a second
     */
    public AdapterTck session(Duration timeout) {
        return declare(LockKind.SESSION, timeout);
    }

    private AdapterTck declare(LockKind kind, Duration length) {
        if (length.compareTo(MIN_LEASE) < 0) {
            throw new IllegalArgumentException("a lease or session of " + length + " is too short; use 1 s or more");
        }
        return new AdapterTck(name, lock.declare(kind, length), nodes, failover);
    }

    /**
     * Lets the TCK restart the server, cut its power and shift its clock, as far as the node has the hooks. The verdict
     * states what happened, but a violation under these faults does not fail the run.
     *
     * @throws IllegalStateException if the test already has several nodes
     */
    public AdapterTck node(ServerNode server) {
        if (nodes.size() > 1) {
            throw new IllegalStateException("the test already controls its nodes; remove the call of node()");
        }
        return new AdapterTck(name, lock, List.of(Objects.requireNonNull(server, "server")), failover);
    }

    /**
     * Lets the TCK test a failover. The injection stops replication, calls the argument of {@link Injection#strike},
     * kills the primary, and returns when a replica has replaced it. The lock may refuse grants while replication is
     * stopped. The verdict states what happened, but a violation under this fault does not fail the run.
     *
     * <p>The adapter may then use its address only to discover the servers, as with a Redis Sentinel. Network faults
     * are not tested in that case, because they would miss the client.
     */
    public AdapterTck failover(Injection injection) {
        return new AdapterTck(name, lock, nodes, Objects.requireNonNull(injection, "injection"));
    }

    /**
     * Runs the checks, writes the report to {@code target/holdfast-tck} or the directory in the system property {@code
     * holdfast.report.dir}, and returns the verdict as text.
     *
     * @throws AssertionError with the verdict as its message, if a check fails
     * @throws IllegalStateException if the adapter cannot acquire a free lock on this server
     */
    public String verify() throws InterruptedException {
        Path directory = Path.of(System.getProperty(Report.DIRECTORY_PROPERTY, "target/holdfast-tck"));
        TckRun run = AdapterRun.run(
                name,
                () -> AdapterHarness.open(lock, nodes, failover),
                Clock.real().delegate(),
                directory,
                MissingHook::reason);
        Report report = run.report();
        String verdict = ConsoleSummary.of(report) + "\nReport: "
                + run.directory().resolve(name + ".html").toAbsolutePath();
        if (!report.failures().isEmpty()) {
            throw new AssertionError(name + " failed the TCK\n" + verdict);
        }
        return verdict;
    }
}
