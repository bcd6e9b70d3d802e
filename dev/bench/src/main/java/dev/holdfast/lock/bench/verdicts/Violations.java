package dev.holdfast.lock.bench.verdicts;

import java.util.List;

/** The violations that {@code ViolationsIT} reproduces. The tables show them even if a run of the TCK misses the race. */
final class Violations {
    private Violations() {}

    /** Returns the conditions under which the lock has two holders. */
    static List<String> of(Subject subject) {
        return switch (subject.name()) {
            case "redisson", "redisson-watchdog", "spring6-redis", "spring-redis" ->
                List.of("timed-out request", "server clock");
            case "shedlock-redis" ->
                List.of(
                        "stale unlock",
                        "stale renewal",
                        "delayed request",
                        "timed-out request",
                        "client partition",
                        "server clock");
            case "spring5-redis" -> List.of("delayed request", "lost response", "connection reset", "server clock");
            case "shedlock-jdbc" -> List.of("stale unlock", "stale renewal", "server clock");
            case "spring-jdbc" -> List.of("client clock");
            case "shedlock-redis-safe",
                    "redlock",
                    "holdfast-redis",
                    "holdfast-redlock",
                    "holdfast-postgresql",
                    "holdfast-mysql",
                    "holdfast-mongodb" -> List.of("server clock");
            case "holdfast-mysql-named" -> List.of("connection reset", "server crash", "power loss");
            case "curator", "curator-cluster" -> List.of("client pause");
            case "jetcd" ->
                List.of("delayed request", "timed-out request", "lost response", "client partition", "client pause");
            case "hazelcast" -> List.of("no fault");
            case "shedlock-failover", "spring-failover" -> List.of("failover");
            default -> List.of();
        };
    }
}
