package dev.holdfast.lock.etcd;

import dev.holdfast.lock.Fairness;
import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Fencing;
import dev.holdfast.lock.HoldModel;
import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.Reentrancy;
import dev.holdfast.lock.Require;
import dev.holdfast.lock.Scope;
import dev.holdfast.lock.Waiting;
import dev.holdfast.lock.spi.LockBackend.Observed;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;

/**
 * Derives the effective guarantees from the state of a cluster.
 *
 * @param members the number of voting members; 0 if the user may not list them
 * @param configuredMembers the number of addresses in the URI; 0 for an application-supplied jetcd client
 * @param versions the known member versions, distinct and in ascending order
 * @param lockDelay the state of the lock delay
 * @param limitsPositions whether the client limits its queue positions
 */
record EtcdGuarantees(
        int members, int configuredMembers, List<EtcdVersion> versions, DelayState lockDelay, boolean limitsPositions) {
    /** A client keeps this many queue positions per second of their lease length, which is 512 requests per second. */
    static final int POSITIONS_PER_LEASE_SECOND = 64;

    static final int MIN_POSITIONS = 256;

    /** Whether this client's locks are protected by the lock delay. */
    enum DelayState {
        ACTIVE,
        DISABLED,
        DATABASE_FULL
    }

    private static final EtcdVersion OLDEST_SUPPORTED = new EtcdVersion(3, 5, 0);
    /** Fixes "Durability API guarantee broken in single node cluster" and "Inconsistent revision and data occurs". */
    private static final EtcdVersion DURABILITY_FIX = new EtcdVersion(3, 5, 5);
    /** Fixes "leases wrongly revoked by the leader". */
    private static final EtcdVersion LEASE_REVOCATION_FIX = new EtcdVersion(3, 5, 13);
    /** Fixes "Revision decreasing after panic during compaction". */
    private static final EtcdVersion REVISION_FIX = new EtcdVersion(3, 5, 14);

    private static final Fault[] MEMBER_FAULTS = {Fault.NODE_LOSS, Fault.NODE_PARTITION};
    private static final Fault[] SURVIVED_FAULTS = {
        Fault.CLIENT_CRASH,
        Fault.CLIENT_PAUSE,
        Fault.CLIENT_PARTITION,
        Fault.CONNECTION_RESET,
        Fault.REPLY_LOST,
        Fault.LATE_REQUEST,
        Fault.SERVER_RESTART,
        Fault.POWER_LOSS,
        Fault.NODE_LOSS,
        Fault.NODE_PARTITION,
        Fault.CLOCK_JUMP
    };

    /** The guarantees on a cluster that meets all requirements. */
    static final LockGuarantees DECLARED = LockGuarantees.builder()
            .scope(Scope.CLUSTER)
            .exclusion(SURVIVED_FAULTS)
            .tokenOrder(SURVIVED_FAULTS)
            .progress(Fault.SERVER_RESTART, Fault.NODE_LOSS, Fault.NODE_PARTITION)
            .impossible(Fault.FAILOVER, Fault.MEMORY_PRESSURE)
            .fencing(Fencing.DURABLE)
            .hold(HoldModel.LEASE)
            // The default lease, again if a new leader restarts it, and one second for etcd to notice the expiry.
            // A lock-delay marker expires together with the lease and adds nothing.
            .orphanBound(Duration.ofSeconds(61))
            .reentrancy(Reentrancy.PER_OWNER)
            .fairness(Fairness.FIFO)
            .waiting(Waiting.NOTIFIED)
            .sharedLocks(true)
            .toleratedNodeLosses("a minority")
            .needs(
                    "etcd " + REVISION_FIX + " or newer",
                    "3 or more members, to tolerate the loss of one",
                    "lock-delay=true, the default",
                    "no --unsafe-no-fsync, which clients cannot detect",
                    "disks that keep the writes that they have confirmed")
            .build();

    EtcdGuarantees {
        versions = List.copyOf(versions);
    }

    /** Returns whether one of the requirements depends on FIFO order. */
    static boolean needFifo(List<Require> requirements) {
        LockGuarantees unfair = DECLARED.toBuilder().fairness(Fairness.NONE).build();
        return requirements.stream().anyMatch(r -> !r.unmetBy(unfair).equals(r.unmetBy(DECLARED)));
    }

    /** Throws {@link LockConfigurationException} if a member is too old for this provider. */
    void requireSupportedVersion() {
        if (hasMemberOlderThan(OLDEST_SUPPORTED)) {
            throw new LockConfigurationException(
                    "This etcd cluster is not supported",
                    List.of("a member runs etcd " + versions.get(0) + "; upgrade to " + OLDEST_SUPPORTED
                            + " or newer"));
        }
    }

    /** Returns the effective guarantees, with a reason for each one that is lower than declared. */
    Observed observed() {
        LockGuarantees.Builder claims = DECLARED.toBuilder().needs();
        List<String> reasons = new ArrayList<>();
        String versionText = versions.isEmpty()
                ? "of unknown version"
                : versions.stream().map(EtcdVersion::toString).collect(Collectors.joining(", "));
        String memberText = members == 0 ? "size unknown" : members + (members == 1 ? " member" : " members");
        reasons.add("etcd " + versionText + ", " + memberText);
        applyClusterSize(claims, reasons);
        applyVersions(claims, reasons);
        applyLockDelay(claims, reasons);
        if (limitsPositions) {
            reasons.add(Observed.ASSUMED + "the client keeps at most " + POSITIONS_PER_LEASE_SECOND
                    + " queue positions per second of the lease, or " + MIN_POSITIONS
                    + " if that is more; further waiters are not served in FIFO order, unless require=fifo is set");
        }
        return Observed.of(claims, reasons);
    }

    private void applyClusterSize(LockGuarantees.Builder claims, List<String> reasons) {
        if (members == 0) {
            claims.scope(Scope.SERVER).toleratedNodeLosses("unknown").without(Property.PROGRESS, MEMBER_FAULTS);
            reasons.add("the user may not list the members, so the cluster may have only one; upgrade etcd to a"
                    + " version in which every user may list them, such as 3.5.29");
            return;
        }
        int toleratedLosses = (members - 1) / 2;
        claims.toleratedNodeLosses(toleratedLosses + " of " + members);
        if (members == 1) {
            claims.scope(Scope.SERVER)
                    .impossible(Fault.FAILOVER, Fault.MEMORY_PRESSURE, Fault.NODE_LOSS, Fault.NODE_PARTITION);
            claims.without(Property.EXCLUSION, MEMBER_FAULTS);
            claims.without(Property.TOKEN_ORDER, MEMBER_FAULTS);
            claims.without(Property.PROGRESS, MEMBER_FAULTS);
            reasons.add("the cluster has 1 member, so locks are unavailable while it is down; run 3 members");
        } else if (toleratedLosses == 0) {
            claims.without(Property.PROGRESS, MEMBER_FAULTS);
            reasons.add("the cluster has 2 members, so it has no quorum while one is down; run 3 members");
        } else if (configuredMembers > 0 && configuredMembers <= toleratedLosses) {
            claims.without(Property.PROGRESS, MEMBER_FAULTS);
            reasons.add("the URI lists " + configuredMembers + " of " + members
                    + " members, so locks are unavailable while no listed member is reachable; list all members");
        }
    }

    private void applyVersions(LockGuarantees.Builder claims, List<String> reasons) {
        String defect = "before " + LEASE_REVOCATION_FIX
                + " a partitioned leader can revoke leases that its successor has extended; ";
        if (versions.isEmpty()) {
            claims.without(Property.EXCLUSION, MEMBER_FAULTS);
            reasons.add("the version is unknown, and " + defect
                    + "make the members' client URLs reachable, or upgrade etcd if only root may read the version");
        } else if (hasMemberOlderThan(LEASE_REVOCATION_FIX)) {
            claims.without(Property.EXCLUSION, MEMBER_FAULTS);
            reasons.add(defect + "upgrade etcd");
        }
        if (hasMemberOlderThan(DURABILITY_FIX)) {
            claims.without(Property.EXCLUSION, Fault.SERVER_RESTART, Fault.POWER_LOSS);
            claims.without(Property.TOKEN_ORDER, Fault.SERVER_RESTART, Fault.POWER_LOSS);
            reasons.add("before " + DURABILITY_FIX + " a member can lose confirmed writes in a crash; upgrade etcd");
        } else if (hasMemberOlderThan(REVISION_FIX)) {
            claims.without(Property.TOKEN_ORDER, Fault.SERVER_RESTART, Fault.POWER_LOSS);
            reasons.add("before " + REVISION_FIX + " a crash during a compaction can lower the tokens; upgrade etcd");
        }
    }

    private void applyLockDelay(LockGuarantees.Builder claims, List<String> reasons) {
        // A single member has no successor whose renewals it could miss.
        if (lockDelay == DelayState.ACTIVE || members == 1) {
            return;
        }
        claims.without(Property.EXCLUSION, MEMBER_FAULTS);
        String risk = ", so a leader that resumes after a long pause can free locks that are still held; ";
        reasons.add(
                lockDelay == DelayState.DISABLED
                        ? "lock-delay is false" + risk + "remove the option"
                        : "the database is full (NOSPACE) and rejects lock-delay markers" + risk
                                + "compact and defragment the database, then disarm the alarm");
    }

    private boolean hasMemberOlderThan(EtcdVersion version) {
        return !versions.isEmpty() && versions.get(0).compareTo(version) < 0;
    }
}
