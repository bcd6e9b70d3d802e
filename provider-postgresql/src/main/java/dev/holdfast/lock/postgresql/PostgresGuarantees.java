package dev.holdfast.lock.postgresql;

import dev.holdfast.lock.Fairness;
import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Fencing;
import dev.holdfast.lock.HoldModel;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.Reentrancy;
import dev.holdfast.lock.Scope;
import dev.holdfast.lock.Waiting;
import dev.holdfast.lock.postgresql.PostgresSettings.Assumption;
import dev.holdfast.lock.spi.LockBackend.Observed;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** Derives the effective guarantees from a probe. */
final class PostgresGuarantees {
    private static final Fault[] SURVIVED = {
        Fault.CLIENT_CRASH,
        Fault.CLIENT_PAUSE,
        Fault.CLIENT_PARTITION,
        Fault.CONNECTION_RESET,
        Fault.REPLY_LOST,
        Fault.LATE_REQUEST,
        Fault.SERVER_RESTART,
        Fault.POWER_LOSS,
        Fault.CLOCK_JUMP,
        Fault.MEMORY_PRESSURE
    };

    /** The guarantees on a server that meets all the listed needs. */
    static final LockGuarantees DECLARED = LockGuarantees.builder()
            .scope(Scope.SERVER)
            .exclusion(SURVIVED)
            // Leases expire by the server's wall clock.
            .without(Property.EXCLUSION, Fault.CLOCK_JUMP)
            .tokenOrder(SURVIVED)
            .progress(Fault.SERVER_RESTART)
            .impossible(Fault.NODE_LOSS, Fault.NODE_PARTITION, Fault.FAILOVER)
            .fencing(Fencing.DURABLE)
            .hold(HoldModel.LEASE)
            .orphanBound(Duration.ofSeconds(30))
            .reentrancy(Reentrancy.PER_OWNER)
            .fairness(Fairness.NONE)
            .waiting(Waiting.NOTIFIED)
            .sharedLocks(true)
            .toleratedNodeLosses("none")
            .needs("fsync on", "full_page_writes on", "no standby that could be promoted", "a disk that honors fsync")
            .build();

    private PostgresGuarantees() {}

    /**
     * Evaluates a probe.
     *
     * @param moved whether this client has used another database at the same address
     * @param sharedObstacle why shared locks are unavailable, or empty
     */
    static Observed evaluate(
            PostgresProbe probe, boolean moved, String schema, String sharedObstacle, PostgresSettings settings) {
        LockGuarantees.Builder claims = DECLARED.toBuilder().needs();
        List<String> reasons = new ArrayList<>();
        reasons.add("PostgreSQL " + probe.version() + ", table " + schema + ".holdfast_locks");
        listFailoverAssumptions(probe.replication(), settings, reasons);
        if (moved) {
            allowFailover(claims);
            reasons.add("the address has led to two databases, whose clients do not exclude each other; reopen the"
                    + " client once all clients use the same one");
        } else if (settings.assumes(Assumption.LOSSLESS_FAILOVER)) {
            evaluateLosslessFailover(probe.replication(), claims, reasons);
        } else {
            evaluateFailover(probe.replication(), settings.assumes(Assumption.NO_FAILOVER), claims, reasons);
        }
        evaluateStorage(probe.unsafeSetting(), settings.assumes(Assumption.DURABLE_STORAGE), claims, reasons);
        if (probe.pooled() || !settings.listen()) {
            claims.waiting(Waiting.POLLED);
            reasons.add((probe.pooled() ? "connections pass through a pooler" : "listen is false") + ": waiters poll");
        }
        if (!sharedObstacle.isEmpty()) {
            claims.sharedLocks(false);
            reasons.add(sharedObstacle);
        }
        return Observed.of(claims, reasons);
    }

    private static void listFailoverAssumptions(
            Replication replication, PostgresSettings settings, List<String> reasons) {
        if (settings.assumes(Assumption.NO_FAILOVER)) {
            reasons.add(Observed.ASSUMED + "no standby is ever promoted (no-failover)"
                    + (replication.evidence().isEmpty() ? "" : "; " + replication.evidence()));
        }
        if (settings.assumes(Assumption.LOSSLESS_FAILOVER)) {
            String promotion = replication.sharedStorage()
                    ? "only an instance of this Aurora cluster is promoted, never another cluster, such as an asynchronous secondary"
                            + " of a global database"
                    : "only a standby with every synchronous commit is promoted, the old primary then completes no commit";
            reasons.add(Observed.ASSUMED + promotion + ", the new primary's clock is not ahead, and all clients set"
                    + " assume=lossless-failover");
        }
    }

    /** Takes FAILOVER off the list of impossible faults, so that no property survives it unless it is claimed. */
    private static void allowFailover(LockGuarantees.Builder claims) {
        claims.impossible(Fault.NODE_LOSS, Fault.NODE_PARTITION);
    }

    private static void evaluateFailover(
            Replication replication, boolean assumedAway, LockGuarantees.Builder claims, List<String> reasons) {
        String evidence = replication.evidence();
        if (!assumedAway && !evidence.isEmpty()) {
            allowFailover(claims);
            reasons.add(evidence + ": a promoted standby may lack the latest locks and tokens; set assume=no-failover"
                    + " if no standby is ever promoted, or assume=lossless-failover if only synchronous ones are");
        }
        if (evidence.isEmpty() && !replication.signs().isEmpty()) {
            reasons.add(Observed.ASSUMED + "no other server takes over; a standby cannot be excluded, because "
                    + String.join(", and ", replication.signs()));
        }
    }

    private static void evaluateLosslessFailover(
            Replication replication, LockGuarantees.Builder claims, List<String> reasons) {
        allowFailover(claims);
        if (replication.evidence().equals(Replication.SUBSCRIBED)) {
            reasons.add(Replication.SUBSCRIBED + ", which receives no sequence values: a failover can lose tokens");
        } else if (replication.synchronous() || replication.sharedStorage()) {
            Fault[] survived = Stream.concat(Stream.of(SURVIVED), Stream.of(Fault.FAILOVER))
                    .toArray(Fault[]::new);
            claims.exclusion(survived)
                    .without(Property.EXCLUSION, Fault.CLOCK_JUMP)
                    .tokenOrder(survived);
            reasons.add(
                    replication.sharedStorage()
                            ? "the server is Amazon Aurora, whose instances share their storage"
                            : "grants and renewals wait for a synchronous standby");
        } else {
            reasons.add("synchronous_standby_names is empty: no lock is granted or renewed until it names a standby");
        }
    }

    private static void evaluateStorage(
            String unsafeSetting, boolean assumedDurable, LockGuarantees.Builder claims, List<String> reasons) {
        if (assumedDurable) {
            reasons.add(Observed.ASSUMED + "the storage keeps every commit across a power loss (durable-storage)"
                    + (unsafeSetting.isEmpty() ? "" : ", although " + unsafeSetting + " is off"));
        }
        if (unsafeSetting.isEmpty()) {
            reasons.add(
                    "fsync is on, and grants and renewals override synchronous_commit=off: locks and tokens survive a"
                            + " restart and a power loss");
        } else if (!assumedDurable) {
            claims.without(Property.EXCLUSION, Fault.POWER_LOSS).without(Property.TOKEN_ORDER, Fault.POWER_LOSS);
            reasons.add(unsafeSetting + " is off: a power loss can lose locks and tokens; turn it on, or set"
                    + " assume=durable-storage if the storage does not need it");
        }
    }
}
