package dev.holdfast.lock.bench;

/** A measured quantity, with its column heading. */
enum Metric {
    THROUGHPUT("locks/s"),
    /** The mean number of holders: throughput times hold time. */
    PERMITS_IN_USE("permits in use"),
    /** The time from the start of the acquire to the end of the release. */
    CALL_P50("acquire and release p50 ms"),
    WAIT_MEAN("mean wait ms"),
    WAIT_P50("wait p50 ms"),
    WAIT_P99("wait p99 ms"),
    WRITER_P99("writer p99 ms"),
    READER_P99("reader p99 ms"),
    CPU("client CPU µs/lock"),
    /** The elapsed time of the JIT compiler's work, as a percentage of the turn. */
    COMPILER("compiler %"),
    SERVER_OPERATIONS("server ops/lock"),
    /** Grants of the thread with the fewest, divided by those of the thread with the most. */
    FAIRNESS("min/max grants"),
    /** The time from the opening of the first client in a fresh JVM. */
    FIRST_GRANT("ms to the first grant"),
    COLD_THROUGHPUT("locks/s in the first 2 s"),
    HEAP("heap bytes/lock"),
    THREADS("threads"),
    CONNECTIONS("connections"),
    RENEWAL_LOAD("server ops/s"),
    RECOVERY("seconds until the next grant"),
    FAILOVER("seconds from the promotion to the next grant"),
    RECOVERED_ALONE("one client: % of calls granted"),
    LAST_FAILURE_ALONE("last failure, s"),
    LOST_ALONE("leases lost, of 3"),
    RECOVERED_SHARED("four clients: % of calls granted"),
    LAST_FAILURE_SHARED("last failure, s"),
    LOST_SHARED("leases lost, of 12"),
    NANOS("ns"),
    ALLOCATED("bytes allocated");

    final String heading;

    Metric(String heading) {
        this.heading = heading;
    }

    /** Returns whether the metric is a rate of grants, so that a higher value means a faster lock. */
    boolean isRate() {
        return this == THROUGHPUT || this == PERMITS_IN_USE;
    }
}
