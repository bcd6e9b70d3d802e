package dev.holdfast.lock.zookeeper;

import dev.holdfast.lock.Fairness;
import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Fencing;
import dev.holdfast.lock.HoldModel;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.Reentrancy;
import dev.holdfast.lock.Require;
import dev.holdfast.lock.Scope;
import dev.holdfast.lock.Waiting;
import dev.holdfast.lock.spi.LockBackend.Observed;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Declares the provider's guarantees, and derives the effective ones from the result of a probe. */
final class ZooKeeperGuarantees {
    private static final Fault[] SURVIVED = {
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

    /** ZOOKEEPER-4925: a follower that has caught up has a gap in its history, and passes the gap on when it leads. */
    private static final String VERSION_WITH_GAPS = "3.9.3";

    /** ZOOKEEPER-4785: a follower that catches up stores the new epoch before the commits. */
    private static final Pattern VERSIONS_WITH_EARLY_EPOCH = Pattern.compile("3\\.([0-7]\\.\\d+|8\\.[0-4]|9\\.[01])");

    static final LockGuarantees DECLARED = LockGuarantees.builder()
            .scope(Scope.CLUSTER)
            .exclusion(SURVIVED)
            .tokenOrder(SURVIVED)
            .progress(Fault.SERVER_RESTART, Fault.NODE_LOSS, Fault.NODE_PARTITION)
            .impossible(Fault.FAILOVER, Fault.MEMORY_PRESSURE)
            .fencing(Fencing.DURABLE)
            .hold(HoldModel.SESSION)
            .orphanBound(orphanBound(ZooKeeperSettings.SESSION_TIMEOUT.fallback()))
            .reentrancy(Reentrancy.PER_OWNER)
            .sharedLocks(true)
            .fairness(Fairness.FIFO)
            .waiting(Waiting.NOTIFIED)
            .toleratedNodeLosses("a minority")
            .needs(
                    "at least 3 voting servers, a majority of them in the URI",
                    "forceSync=yes (the default)",
                    "ZooKeeper 3.8.5 or newer, except 3.9.0, 3.9.1 and 3.9.3")
            .build();

    private ZooKeeperGuarantees() {}

    /**
     * Returns how long a dead client's session lasts if there is no election. A follower reports the last activity up
     * to half a tick late, and the leader rounds the expiry up to a tick: at most half of a timeout of three ticks.
     */
    private static Duration orphanBound(Duration sessionTimeout) {
        return sessionTimeout.plus(sessionTimeout.dividedBy(2));
    }

    /**
     * Returns the effective guarantees.
     *
     * @param config the result of reading {@code /zookeeper/config}
     * @param addresses the number of distinct addresses that the client can connect to
     * @param versions the possible versions of each voter that has reported one
     * @param unverified whether the {@link SessionActivityCheck} has yet to pass
     */
    static Observed effective(
            Response<byte[]> config,
            int addresses,
            List<Set<String>> versions,
            Duration sessionTimeout,
            boolean unverified) {
        Duration orphanBound = orphanBound(sessionTimeout);
        LockGuarantees.Builder claims = DECLARED.toBuilder().needs().orphanBound(orphanBound);
        List<String> reasons = new ArrayList<>();
        reasons.add("the negotiated session timeout is " + sessionTimeout.toMillis()
                + " ms: renewed leases have this length, and longer ones are refused");
        byte[] members = config.isOk() ? config.value() : null;
        int voters = members == null ? 0 : countVoters(members);
        if (members == null) {
            reasons.add("/zookeeper/config cannot be read (" + config.code()
                    + "): the number of servers is unknown, so nothing is claimed for the loss or partition of one");
            withdrawNodeFaults(claims);
        } else if (voters <= 1) {
            reasons.add("there is one server, so no minority can be lost or partitioned");
            withdrawNodeFaults(claims);
            claims.impossible(Fault.FAILOVER, Fault.MEMORY_PRESSURE, Fault.NODE_LOSS, Fault.NODE_PARTITION);
        } else {
            claimProgress(claims, voters, addresses, reasons);
            reasons.add(Observed.ASSUMED + "the leader learns of a client's activity within a quarter of the session"
                    + " timeout (followers report it every half tick)");
        }
        if (members == null || voters > 1) {
            applyVersions(claims, versions, voters, reasons);
        }
        if (unverified) {
            claims.without(Property.EXCLUSION, Fault.CLIENT_PAUSE, Fault.NODE_LOSS, Fault.NODE_PARTITION);
            reasons.add("the leader is not yet known to have seen activity in the shared Curator session, which takes "
                    + Duration.ofNanos(LeaderContact.reportingDelay(sessionTimeout))
                            .toMillis()
                    + " ms after opening: until then, exclusion is not claimed for a client pause or for the loss or"
                    + " partition of a server");
        }
        reasons.add(Observed.ASSUMED + "forceSync=yes (the default), which ZooKeeper does not report; with"
                + " forceSync=no, a power loss can break exclusion and token order");
        reasons.add(Observed.ASSUMED + "a dead holder blocks others for at most " + orphanBound.toMillis()
                + " ms only if the session timeout is at least three ticks and no leader election or server restart"
                + " occurs meanwhile; each one starts that time again");
        return Observed.of(claims, reasons);
    }

    /** Returns whether the configuration shows a single server, which sees its clients' activity without delay. */
    static boolean isSingleServer(Response<byte[]> config) {
        byte[] members = config.isOk() ? config.value() : null;
        return members != null && servers(members).count() <= 1;
    }

    /** Returns whether a requirement is unmet, and would be met with all exclusion claims that are possible here. */
    static boolean lacksOnlyExclusion(Require requirement, LockGuarantees effective) {
        Fault[] possible = Stream.of(SURVIVED)
                .filter(fault -> !effective.impossible().contains(fault))
                .toArray(Fault[]::new);
        return !requirement.unmetBy(effective).isEmpty()
                && requirement
                        .unmetBy(effective.toBuilder().exclusion(possible).build())
                        .isEmpty();
    }

    private static void withdrawNodeFaults(LockGuarantees.Builder claims) {
        for (Property property : Property.values()) {
            claims.without(property, Fault.NODE_LOSS, Fault.NODE_PARTITION);
        }
        claims.scope(Scope.SERVER).toleratedNodeLosses("none");
    }

    /** Withdraws the claims that a known bug breaks. One server with the bug is enough, because any server may lead. */
    private static void applyVersions(
            LockGuarantees.Builder claims, List<Set<String>> versions, int voters, List<String> reasons) {
        String upgrade = "; upgrade every server to 3.8.5 or a later 3.8, or to 3.9.4 or newer";
        for (String version :
                versions.stream().flatMap(Set::stream).distinct().sorted().toList()) {
            if (version.equals(VERSION_WITH_GAPS)) {
                for (Property property : Property.values()) {
                    claims.without(
                            property, Fault.SERVER_RESTART, Fault.POWER_LOSS, Fault.NODE_LOSS, Fault.NODE_PARTITION);
                }
                claims.toleratedNodeLosses("none");
                reasons.add("a server runs ZooKeeper " + version + ", which can make another server skip commits"
                        + " (ZOOKEEPER-4925), so nothing is claimed for the restart, loss or partition of a server"
                        + upgrade);
            } else if (VERSIONS_WITH_EARLY_EPOCH.matcher(version).matches()) {
                // The lost commits are the last of an epoch, and all later tokens have a higher epoch.
                claims.without(Property.EXCLUSION, Fault.SERVER_RESTART, Fault.POWER_LOSS);
                reasons.add("a server runs ZooKeeper " + version + ", which can lose commits in a crash"
                        + " (ZOOKEEPER-4785), so exclusion is not claimed for a restart or a power loss" + upgrade);
                reasons.add(Observed.ASSUMED + "ZooKeeper " + version + " loses no commits while a majority of the"
                        + " servers keeps serving");
            }
        }
        if (voters == 0 || versions.size() < voters) {
            reasons.add(Observed.ASSUMED + "the servers whose version is unknown run ZooKeeper 3.8.5 or newer, except"
                    + " 3.9.0, 3.9.1 and 3.9.3; " + versions.size() + " of the servers reported a version"
                    + " to the command srvr");
        }
    }

    /** Keeps the progress claims only if the client still knows a server after the loss of any minority. */
    private static void claimProgress(LockGuarantees.Builder claims, int voters, int addresses, List<String> reasons) {
        int minority = (voters - 1) / 2;
        int tolerated = Math.min(minority, addresses - 1);
        claims.toleratedNodeLosses(tolerated == 0 ? "none" : tolerated + " of " + voters);
        reasons.add(voters + " servers vote: the quorum survives the loss of " + (minority == 0 ? "none" : minority));
        if (tolerated < minority) {
            reasons.add("the client knows " + addresses + " of the servers' addresses and may be left without a server;"
                    + " list at least " + (minority + 1) + " for progress under node loss");
        }
        if (minority == 0 || tolerated < minority) {
            claims.without(Property.PROGRESS, Fault.NODE_LOSS, Fault.NODE_PARTITION);
        } else {
            reasons.add(Observed.ASSUMED + "each of the client's addresses leads to a different server");
        }
    }

    private static int countVoters(byte[] config) {
        return (int) servers(config).filter(line -> !line.contains(":observer")).count();
    }

    /** Returns the lines that describe servers, such as {@code server.1=host:2888:3888:participant;2181}. */
    private static Stream<String> servers(byte[] config) {
        return new String(config, StandardCharsets.UTF_8).lines().filter(line -> line.startsWith("server."));
    }
}
