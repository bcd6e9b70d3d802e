package dev.holdfast.lock.bench;

/** A measured quantity, with its column heading. */
enum Metric {
    THROUGHPUT("locks/s"),
    /** Throughput as a percentage of {@link Workload#throughputLimit()}. */
    PERCENT_OF_LIMIT("% of limit"),
    /** The mean number of holders: throughput times hold time. */
    PERMITS_IN_USE("permits in use"),
    ACQUIRE_P50("acquire p50 ms"),
    ACQUIRE_P99("acquire p99 ms"),
    WRITER_P99("writer p99 ms"),
    READER_P99("reader p99 ms"),
    /** CPU time of the benchmark process, which includes the delaying proxy. */
    CPU("client CPU µs/lock"),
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
    NANOS("ns"),
    ALLOCATED("bytes allocated");

    final String heading;

    Metric(String heading) {
        this.heading = heading;
    }
}
