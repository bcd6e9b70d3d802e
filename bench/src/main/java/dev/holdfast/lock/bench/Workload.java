package dev.holdfast.lock.bench;

import java.time.Duration;

/**
 * A load pattern: every thread of every client acquires and releases locks in a loop. The workloads run in this order,
 * so that the JIT compiler has seen free and contended locks before those of the chart begin.
 */
enum Workload {
    /** One caller on free locks, without network delay. */
    SINGLE("single", 1, 1, 0, Names.REUSED),
    /** A few instances whose threads all contend for one lock. */
    HOT("hot", 4, 16, 1, Names.SHARED),
    /** {@link #FEW} with a distant database, so that round trips limit the throughput and CPU time does not. */
    FEW_REMOTE("few remote", 4, 4, 10, Names.UNIQUE),
    /** A few instances with a few callers each, which lock different keys for a short time. */
    FEW("few", 4, 4, 1, Names.UNIQUE),
    /** {@link #FEW} on a database whose flush takes 2 ms, as on a cloud disk. */
    FEW_SLOW_DISK("few slow disk", 4, 4, 1, Names.UNIQUE),
    /** A service that locks many different keys across a network. */
    KEYS("keys", 1, 128, 2, Names.UNIQUE),
    /** {@link #KEYS} with ten times the callers, on virtual threads if the JVM has them. */
    KEYS_TIMES_TEN("keys x10", 1, 1280, 2, Names.UNIQUE),
    /** Many instances of a service that contend for one lock. */
    PODS("pods", 16, 1, 1, Names.SHARED),
    /** {@link #PODS} on a database whose flush takes 2 ms. */
    PODS_SLOW_DISK("pods slow disk", 16, 1, 1, Names.SHARED),
    /** One caller that takes {@link #GROUP_SIZE} free locks at once. */
    GROUP("group", 1, 1, 2, Names.UNIQUE),
    /** A few instances whose threads share the permits of one semaphore. */
    PERMITS("permits", 4, 16, 2, Names.SHARED),
    /** A few instances whose threads share one read-write lock, and mostly read. */
    READS("reads", 4, 8, 1, Names.SHARED),
    /** One instance whose threads take free locks that a Redis replica acknowledges. */
    REPLICATED("replicated", 1, 16, 0, Names.UNIQUE);

    /** The share of the calls of {@link #READS} that read. */
    static final int READ_PERCENT = 95;

    static final int GROUP_SIZE = 100;

    /** How the threads choose lock names. */
    enum Names {
        /** A new name for each call. */
        UNIQUE,
        /** Sixteen names in turn. */
        REUSED,
        /** One name for all threads, held for {@link Workload#holdMillis()}. */
        SHARED
    }

    final String title;
    final int clients;
    final int threadsPerClient;
    final int roundTripMillis;
    final Names names;

    Workload(String title, int clients, int threadsPerClient, int roundTripMillis, Names names) {
        this.title = title;
        this.clients = clients;
        this.threadsPerClient = threadsPerClient;
        this.roundTripMillis = roundTripMillis;
        this.names = names;
    }

    int threads() {
        return clients * threadsPerClient;
    }

    /** Returns how many threads may hold one name at once, apart from readers. */
    int permits() {
        return this == PERMITS ? 32 : 1;
    }

    boolean hasSlowDisk() {
        return this == FEW_SLOW_DISK || this == PODS_SLOW_DISK;
    }

    int holdMillis() {
        return switch (this) {
            case PERMITS -> 100;
            case READS -> 5;
            case FEW, FEW_REMOTE, FEW_SLOW_DISK -> 2;
            default -> names == Names.SHARED ? 1 : 0;
        };
    }

    /** Returns the length of the warm-up, in standard runs. */
    int warmUpRuns() {
        return this == FEW || this == PODS ? 6 : 2;
    }

    /** Returns the length of a measured run. Long holds, contention and rare writes need a longer run to yield enough grants. */
    Duration runLength(Duration standard) {
        return switch (this) {
            // Holdfast's time slices must end within the run, or the run would not include the queue.
            case PERMITS -> standard.multipliedBy(8);
            case READS, GROUP, REPLICATED -> standard.multipliedBy(4);
            case PODS, PODS_SLOW_DISK -> standard.multipliedBy(3);
            case FEW, FEW_SLOW_DISK -> standard.multipliedBy(2);
            default -> standard;
        };
    }

    /**
     * Returns the locks per second that network delay and hold time allow. A free lock takes two round trips and the
     * hold time per thread; a contended lock takes one round trip and the hold time, whatever the number of threads.
     * {@link #PERMITS} and {@link #READS} have no such limit.
     */
    double throughputLimit() {
        return names == Names.SHARED
                ? 1000.0 / (roundTripMillis + holdMillis())
                : threads() * 1000.0 / (2 * roundTripMillis + holdMillis());
    }
}
