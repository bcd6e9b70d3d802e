package dev.holdfast.lock.bench;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.tck.nodes.Node;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** The benchmark of one backend: its servers and the libraries to compare. */
interface Suite {
    /** Returns the URI scheme, which also selects the suite on the command line. */
    String name();

    /** Returns containers for the servers, not yet started. They must not use the TCK's disk, which is in memory. */
    List<Node> nodes();

    /** Returns the URI of those containers. */
    default String uri(String hosts) {
        return name() + "://" + hosts;
    }

    /** Prepares running servers for the benchmark and connects to their statistics. */
    ServerStats prepare(LockOptions servers) throws Exception;

    /** Returns Holdfast with default settings. */
    Peer holdfast();

    /** Returns the libraries that are measured with a killed holder. Their locks must not exclude each other. */
    default List<Peer> killedHolders() {
        return peers(Workload.FEW).stream().limit(2).toList();
    }

    /** Returns the configurations of Holdfast, and Redisson, that are measured under overload. */
    default List<Peer> overloaded() {
        return killedHolders().stream()
                .filter(peer -> peer.isHoldfast() || peer.name().startsWith("Redisson"))
                .toList();
    }

    /** Returns the hand-written locks and further configurations to measure on a workload. */
    default List<Peer> others(Workload workload) {
        return List.of();
    }

    /** Returns the semaphores of other libraries. */
    default List<Peer> semaphores() {
        return List.of();
    }

    /** Returns the other libraries that take several locks in one call. */
    default List<Peer> groupLocks() {
        return List.of();
    }

    /** Returns the read-write locks of other libraries. */
    default List<Peer> readWriteLocks() {
        return List.of();
    }

    /** Returns the published libraries that the chart shows. The benchmark's own locks are not among them. */
    default List<Library> libraries() {
        return List.of();
    }

    /** Returns everything that is measured on a workload, with Holdfast first. */
    default List<Peer> peers(Workload workload) {
        List<Peer> rivals = switch (workload) {
            case REPLICA, REPLICATED -> List.of();
            case GROUP -> groupLocks();
            case PERMITS -> semaphores();
            case READS -> readWriteLocks();
            case BUSY, SINGLE -> charted(workload).toList();
            case FEW, REQUEST, KEYS, PODS ->
                Stream.concat(charted(workload), others(workload).stream()).toList();
        };
        // These two workloads support a conclusion even without a rival.
        return rivals.isEmpty() && workload != Workload.FEW && workload != Workload.PERMITS
                ? List.of()
                : Stream.concat(Stream.of(holdfast()), rivals.stream())
                        .distinct()
                        .toList();
    }

    /** Returns the configurations of Holdfast in the chart, and then the libraries that support the workload. */
    private Stream<Peer> charted(Workload workload) {
        return Stream.concat(
                libraries().stream().map(Library::holdfast),
                libraries().stream()
                        .filter(library -> library.supports(workload))
                        .map(Library::peer));
    }

    static List<Suite> all() {
        return List.of(
                new RedisSuite(),
                new RedlockSuite(),
                new ZooKeeperSuite(),
                new EtcdSuite(),
                new MySqlSuite(),
                new PostgresSuite(),
                new MongoDbSuite());
    }

    static Optional<Suite> named(String name) {
        return all().stream().filter(suite -> suite.name().equals(name)).findFirst();
    }
}
