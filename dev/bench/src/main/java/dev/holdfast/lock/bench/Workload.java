package dev.holdfast.lock.bench;

import java.util.List;
import java.util.Locale;

/** A load pattern. The workloads run in this order, so that those of the chart do not depend on the others. */
enum Workload {
    /** A few instances with a few callers each, which lock different keys as fast as they can. */
    FEW("Peak throughput on free locks", 4, 4, Names.UNIQUE, 0),
    /** One caller that pauses between calls, so that no processor is saturated. */
    REQUEST("The time that a free lock adds to a request", 1, 1, Names.UNIQUE, 0),
    /** Calls that arrive at random, whether or not earlier calls still wait. */
    BUSY("The wait for a busy lock", 4, 16, Names.SHARED, 5),
    /** {@link #REQUEST} on names that the server knows, which saves some libraries requests. */
    SINGLE("A free lock whose name was used before", 1, 1, Names.REUSED, 0),
    /** One instance that locks many different keys at once. */
    KEYS("Free locks with many threads", 1, 128, Names.UNIQUE, 0),
    /** Many instances of a service that contend for one lock. */
    PODS("Throughput of one contended lock", 16, 1, Names.SHARED, 1),
    /** One caller that takes {@link #GROUP_SIZE} free locks at once. */
    GROUP("Groups of locks", 1, 1, Names.UNIQUE, 0),
    /** A few instances whose threads share the permits of one semaphore. */
    PERMITS("Semaphores", 4, 16, Names.SHARED, 100),
    /** A few instances whose threads share one read-write lock, and mostly read. */
    READS("Read-write locks", 4, 8, Names.SHARED, 5),
    /** One caller that takes free locks that a Redis replica acknowledges. */
    REPLICA("Each grant waits for a Redis replica, on one thread", 1, 1, Names.UNIQUE, 0),
    /** {@link #REPLICA} on many threads. */
    REPLICATED("Each grant waits for a Redis replica, on 32 threads", 1, 32, Names.UNIQUE, 0);

    static final List<Workload> CHARTED = List.of(REQUEST, BUSY, FEW);

    /** The rate of {@link #BUSY}. If a library cannot sustain it, its waits grow with the length of the turn. */
    static final int ARRIVALS_PER_SECOND = 50;

    /** The share of the calls of {@link #READS} that read. */
    static final int READ_PERCENT = 95;

    static final int GROUP_SIZE = 100;

    /** How the threads choose lock names. */
    enum Names {
        /** A new name for each call. */
        UNIQUE,
        /** A few names in turn. */
        REUSED,
        /** One name for all threads. */
        SHARED
    }

    final String title;
    final int clients;
    final int threads;
    final Names names;
    final int holdMillis;

    Workload(String title, int clients, int threadsPerClient, Names names, int holdMillis) {
        this.title = title;
        this.clients = clients;
        this.threads = clients * threadsPerClient;
        this.names = names;
        this.holdMillis = holdMillis;
    }

    /** Returns how many threads may hold one name at once, apart from readers. */
    int permits() {
        return this == PERMITS ? 32 : 1;
    }

    /** Returns the time between a thread's release and its next call. */
    int pauseMillis() {
        return this == REQUEST || this == SINGLE ? 5 : 0;
    }

    /**
     * Returns the stages of the warm-up, each of which ends with a turn in which the compiler is quiet. Under a light
     * load alone, the compiler would be idle long before the code is compiled.
     */
    List<Workload> warmUps() {
        return switch (this) {
            case BUSY -> List.of(FEW, PODS, BUSY);
            case REQUEST, SINGLE -> List.of(FEW, this);
            // A long compilation counts only when it ends, so one quiet turn proves little where most code is new.
            case FEW, REPLICA, REPLICATED -> List.of(this, this, this);
            default -> List.of(this);
        };
    }

    int rounds() {
        return CHARTED.contains(this) ? 7 : 5;
    }

    /** Returns the length of a turn, in units of the shortest one. Percentiles and long holds need more time. */
    int turnLength() {
        return switch (this) {
            // Holdfast's time slices for permits must end within the turn, or the turn would not include the queue.
            case BUSY, PERMITS -> 8;
            case READS, GROUP -> 4;
            case FEW, PODS, REPLICA, REPLICATED -> 2;
            case REQUEST, SINGLE, KEYS -> 1;
        };
    }

    /** Returns the metrics that describe this workload. The libraries are compared by the first. */
    List<Metric> metrics() {
        return switch (this) {
            case REQUEST, SINGLE -> List.of(Metric.CALL_P50, Metric.WAIT_P50);
            case BUSY -> List.of(Metric.WAIT_P99, Metric.WAIT_P50, Metric.WAIT_MEAN, Metric.THROUGHPUT);
            case PODS -> List.of(Metric.THROUGHPUT, Metric.WAIT_P99, Metric.FAIRNESS);
            case PERMITS -> List.of(Metric.PERMITS_IN_USE, Metric.WAIT_P99, Metric.FAIRNESS);
            case READS -> List.of(Metric.THROUGHPUT, Metric.WRITER_P99, Metric.READER_P99);
            case FEW, KEYS, GROUP, REPLICA, REPLICATED -> List.of(Metric.THROUGHPUT, Metric.WAIT_P99);
        };
    }

    /** Returns the name on the command line. */
    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT);
    }
}
