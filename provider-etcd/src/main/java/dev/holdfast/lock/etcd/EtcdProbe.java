package dev.holdfast.lock.etcd;

import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.BackendException.Kind;
import dev.holdfast.lock.spi.LockBackend.Observed;
import dev.holdfast.lock.spi.Lookout;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import io.etcd.jetcd.cluster.Member;
import io.etcd.jetcd.cluster.MemberListResponse;
import io.etcd.jetcd.maintenance.StatusResponse;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;

/**
 * Checks the cluster at startup, and keeps the effective guarantees current. The cluster is probed again after every
 * reconnect, whenever the raft term changes, and periodically. Thread-safe.
 */
final class EtcdProbe {
    /** The HTTP/2 connection preface, followed by an empty SETTINGS frame. */
    private static final byte[] HTTP2_PREFACE =
            "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0".getBytes(StandardCharsets.ISO_8859_1);

    /** The shortest TTL with etcd's default timers. It is assumed while a full database grants no lease. */
    private static final long DEFAULT_MIN_LEASE_SECONDS = 2;

    private final RequestRunner requests;
    private final TimeSource time;
    private final boolean lockDelay;
    private final boolean limitsPositions;
    private final MemberVersions versions = new MemberVersions();
    private final ClusterSuccession succession;
    private final Lookout lookout;
    /** The client URLs of the last member list, as jetcd targets. */
    private volatile List<String> advertised = List.of();

    private volatile boolean opened;
    private volatile long minLeaseSeconds = DEFAULT_MIN_LEASE_SECONDS;
    private volatile long raftTerm;
    private volatile boolean databaseFull;

    private EtcdProbe(RequestRunner requests, EtcdSettings settings, TimeSource time) {
        this.requests = requests;
        this.time = time;
        this.lockDelay = settings.lockDelay();
        this.limitsPositions = !settings.fifoRequired();
        this.succession = new ClusterSuccession(requests, time);
        this.lookout = new Lookout(time, new Observed(EtcdGuarantees.DECLARED, List.of()), this::probeAgain);
    }

    /** Checks TLS, permissions and versions, and starts probing in the background. */
    static EtcdProbe open(RequestRunner requests, EtcdNames names, EtcdSettings settings, TimeSource time)
            throws BackendException, InterruptedException {
        EtcdProbe probe = new EtcdProbe(requests, settings, time);
        if (settings.tls().isPresent()) {
            // jetcd reports a failed handshake as a plain timeout. This check names the cause.
            settings.tls().get().greet(settings.members(), HTTP2_PREFACE, List.of("h2"), time, probe.newDeadline());
        }
        probe.raftTerm = probe.checkPermission(names);
        probe.probeLeaseGrants();
        EtcdGuarantees guarantees = probe.readCluster();
        guarantees.requireSupportedVersion();
        probe.lookout.opened(guarantees.observed());
        probe.opened = true;
        requests.members().onReconnect(probe.lookout::again);
        probe.lookout.probePeriodically();
        return probe;
    }

    Observed observed() {
        return lookout.observed();
    }

    /** Returns the shortest TTL that the cluster grants, which depends on its election timeout. */
    long minLeaseSeconds() {
        return minLeaseSeconds;
    }

    /**
     * Requests a probe if a response has a new raft term, as it has after the leader restarts. On an
     * application-supplied jetcd client, whose reconnects are invisible, this can be the only sign of a restart.
     */
    void observeTerm(long term) {
        if (term != raftTerm) {
            // In this order, a thread that sees the new term also waits for the probe.
            lookout.again();
            raftTerm = term;
        }
    }

    /** Withdraws the guarantees that depend on the lock delay, until a probe finds that etcd accepts writes again. */
    void databaseIsFull() {
        if (!databaseFull) {
            databaseFull = true;
            lookout.again();
        }
    }

    /** Returns whether the last probe started after the last reconnect or change of term. */
    boolean isCurrent() throws InterruptedException {
        return lookout.awaitProbe(time.nanoTime());
    }

    /** Waits until {@link #isCurrent}, so that no lock is granted on the strength of an earlier server process. */
    void awaitCurrent(long deadline) throws BackendException, InterruptedException {
        if (!lookout.awaitProbe(deadline)) {
            throw new BackendException(
                    Kind.UNAVAILABLE,
                    "The etcd cluster could not be probed in time after a reconnect or a leader change",
                    null);
        }
    }

    void close() {
        lookout.close();
    }

    /**
     * Fails now, rather than at the first acquire, if the user lacks permission. Returns the raft term. Waits for a login
     * that a member is working on, because another attempt to open would only send that member a further one.
     */
    private long checkPermission(EtcdNames names) throws BackendException, InterruptedException {
        long limit = time.nanoTime() + MemberChannel.LOGIN_TIMEOUT;
        while (true) {
            try {
                return requestPermission(names);
            } catch (BackendException e) {
                if (!e.isTransient()
                        || Deadlines.hasPassed(time, limit)
                        || !requests.members().current().isLoggingIn()) {
                    throw e;
                }
            }
        }
    }

    private long requestPermission(EtcdNames names) throws BackendException, InterruptedException {
        return requests.call(
                        "the permission check",
                        newDeadline(),
                        client -> QueueRequests.checkPermission(client, names.probeKey()))
                .value()
                .getHeader()
                .getRaftTerm();
    }

    /** Requests a lease of one second, which shows the shortest TTL, or that the database is full. */
    private void probeLeaseGrants() throws BackendException, InterruptedException {
        try {
            var lease = requests.call("a lease grant", newDeadline(), client -> LeaseRequests.grant(client, 1))
                    .value();
            requests.sendInBackground(client -> LeaseRequests.revoke(client, lease.getID()));
            minLeaseSeconds = lease.getTTL();
            databaseFull = false;
        } catch (BackendException e) {
            if (!EtcdErrors.anyMemberIsFull(e)) {
                throw e;
            }
            databaseFull = true;
        }
    }

    private Observed probeAgain() throws BackendException, InterruptedException {
        try {
            if (databaseFull) {
                probeLeaseGrants();
            }
            return readCluster().observed();
        } catch (BackendException e) {
            if (!succession.moveIfReplaced(advertised)) {
                throw e;
            }
            versions.retain(List.of());
            probeLeaseGrants();
            return readCluster().observed();
        }
    }

    private EtcdGuarantees readCluster() throws BackendException, InterruptedException {
        long deadline = newDeadline();
        var list = requests.call("a member list request", deadline, EtcdProbe::listMembers);
        List<Member> members = list.value().map(MemberListResponse::getMembers).orElse(List.of());
        List<String> configured =
                requests.members().targets().stream().distinct().toList();
        advertised = members.stream()
                .flatMap(EtcdProbe::addresses)
                .map(MemberSelector::target)
                .distinct()
                .toList();
        List<String> targets = configured.isEmpty() ? advertised : configured;
        Map<String, CompletableFuture<?>> statuses = readVersions(list, targets, deadline);
        if (opened && !configured.isEmpty()) {
            requireStatus(list.connection(), statuses, deadline);
        } else if (!configured.isEmpty()) {
            requireOneCluster(statuses.values());
        }
        int voters =
                (int) members.stream().filter(member -> !member.isLearner()).count();
        return new EtcdGuarantees(voters, configured.size(), versions.retain(targets), delayState(), limitsPositions);
    }

    /** Omits addresses without a scheme, as etcd's gRPC proxy advertises by default, because jetcd cannot parse them. */
    private static Stream<String> addresses(Member member) {
        try {
            return member.getClientURIs().stream().flatMap(uri -> Stream.ofNullable(uri.getAuthority()));
        } catch (IllegalArgumentException notAUri) {
            return Stream.empty();
        }
    }

    /** Refuses to open, because clients with these addresses would each choose one of the clusters at random. */
    private static void requireOneCluster(Collection<CompletableFuture<?>> statuses) {
        for (CompletableFuture<?> status : statuses) {
            Throwable failure = status.handle((response, e) -> e).getNow(null);
            if (failure != null && failure.getCause() instanceof ClusterIdentity.OtherClusterException other) {
                throw new LockConfigurationException(
                        "The hosts belong to different etcd clusters", List.of(String.valueOf(other.getMessage())));
            }
        }
    }

    /** Lists the members. The result is empty if only root may do that, as in etcd 3.5.28. */
    private static CompletableFuture<Optional<MemberListResponse>> listMembers(MemberClient client) {
        return client.send(etcd -> etcd.getClusterClient().listMember())
                .thenApply(Optional::of)
                .exceptionallyCompose(failure -> EtcdErrors.isPermissionDenied(failure)
                        ? CompletableFuture.completedFuture(Optional.empty())
                        : CompletableFuture.failedFuture(failure));
    }

    private EtcdGuarantees.DelayState delayState() {
        if (!lockDelay) {
            return EtcdGuarantees.DelayState.DISABLED;
        }
        return databaseFull ? EtcdGuarantees.DelayState.DATABASE_FULL : EtcdGuarantees.DelayState.ACTIVE;
    }

    /**
     * Requests every member's status, and waits for up to half of the remaining time, because a member may be down or
     * unreachable. Later probes hold up grants, so they wait only for the connected member and the leader, or for
     * the first denial.
     */
    private Map<String, CompletableFuture<?>> readVersions(
            RequestRunner.Response<Optional<MemberListResponse>> list, List<String> targets, long deadline)
            throws InterruptedException {
        long connectedId =
                list.value().map(members -> members.getHeader().getMemberId()).orElse(0L);
        Set<Long> responded = ConcurrentHashMap.newKeySet();
        CompletableFuture<Void> enough = new CompletableFuture<>();
        Map<String, CompletableFuture<?>> statuses = new HashMap<>();
        for (String target : targets) {
            statuses.put(target, readStatus(list.connection().client(), target).whenComplete((status, failure) -> {
                if (failure == null) {
                    responded.add(status.getHeader().getMemberId());
                }
                if (opened
                        && (failure == null
                                ? responded.contains(connectedId) && responded.contains(status.getLeader())
                                : EtcdErrors.isPermissionDenied(failure))) {
                    enough.complete(null);
                }
            }));
        }
        long now = time.nanoTime();
        time.awaitAny(now + (deadline - now) / 2, enough, RequestRunner.allDone(List.copyOf(statuses.values())));
        return statuses;
    }

    /** Reads and records one member's version. A change triggers a probe, since the current one may have ended. */
    private CompletableFuture<StatusResponse> readStatus(MemberClient client, String target) {
        return client.status(target)
                .thenApply(status -> {
                    long clusterId = status.getHeader().getClusterId();
                    if (!client.cluster().isKnown(clusterId)) {
                        throw client.cluster()
                                .reject(URI.create(target).getPath().substring(1), clusterId);
                    }
                    return status;
                })
                .whenComplete((status, failure) -> {
                    boolean changed = failure == null
                            ? versions.put(target, EtcdVersion.parse(status.getVersion()))
                            : EtcdErrors.isPermissionDenied(failure) && versions.remove(target);
                    if (changed && opened) {
                        lookout.again();
                    }
                });
    }

    /** Fails the probe if the connected member did not respond, because its remembered version may be outdated. */
    private void requireStatus(MemberConnection connection, Map<String, CompletableFuture<?>> statuses, long deadline)
            throws BackendException, InterruptedException {
        CompletableFuture<?> status = statuses.get(MemberSelector.target(connection.member()));
        if (status == null
                || !time.await(status, deadline)
                || !status.handle((ok, e) -> e == null || EtcdErrors.classify(e).kind() == Kind.REFUSED)
                        .join()) {
            throw new BackendException(Kind.UNAVAILABLE, connection.member() + " did not report its version", null);
        }
    }

    private long newDeadline() {
        return time.nanoTime() + requests.operationTimeout();
    }
}
