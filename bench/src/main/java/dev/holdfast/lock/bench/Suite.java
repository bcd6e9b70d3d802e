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

    /** Returns the length of each library's first warm-up, as a number of measured runs. */
    default int warmUpRuns() {
        return 20;
    }

    /** Returns Holdfast with default settings. */
    Peer holdfast();

    /** Returns the library that is measured on every workload of single locks. */
    Peer baseline();

    /** Returns the libraries that are measured with a killed holder. Their locks must not exclude each other. */
    default List<Peer> killedHolders() {
        return List.of(holdfast(), baseline());
    }

    /** Returns further libraries or configurations to measure on a workload. */
    default List<Peer> others(Workload workload) {
        return List.of();
    }

    /** Returns the cheapest lock that commits a token with each grant, if the backend is a SQL database. */
    default Optional<Peer> minimalTokenLock() {
        return Optional.empty();
    }

    /** Returns the semaphores of other libraries. */
    default List<Peer> semaphores() {
        return List.of();
    }

    /** Returns the other libraries that take several locks in one call. */
    default List<Peer> groupLocks() {
        return List.of();
    }

    /** Returns the read-write locks, including Holdfast if it has shared locks on this backend. */
    default List<Peer> readWriteLocks() {
        return List.of();
    }

    /** Returns the locks that are measured with a slow flush, if the backend can simulate one. */
    default List<Peer> slowDiskLocks() {
        return List.of();
    }

    /** Returns the published libraries that the chart shows. The benchmark's own locks are not among them. */
    default List<Library> libraries() {
        return List.of();
    }

    /** Returns everything that is measured on a workload. */
    default List<Peer> peers(Workload workload) {
        if (workload == ReplicatedThroughput.WORKLOAD) {
            return List.of();
        }
        if (workload.hasSlowDisk()) {
            return slowDiskLocks();
        }
        if (workload == Workload.READS) {
            return readWriteLocks();
        }
        if (workload == Workload.FEW_REMOTE) {
            return minimalTokenLock()
                    .map(minimal -> List.of(holdfast(), minimal))
                    .orElse(List.of());
        }
        Stream<Peer> rivals = switch (workload) {
            case KEYS_TIMES_TEN -> Stream.of();
            case GROUP -> groupLocks().stream();
            case PERMITS -> Stream.concat(Stream.of(SemaphoreControl.of(holdfast())), semaphores().stream());
            default ->
                Stream.of(minimalTokenLock().stream(), Stream.of(baseline()), others(workload).stream())
                        .flatMap(peers -> peers);
        };
        return Stream.concat(Stream.of(holdfast()), rivals).toList();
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
