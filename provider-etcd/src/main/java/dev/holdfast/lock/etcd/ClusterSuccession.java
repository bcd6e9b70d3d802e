package dev.holdfast.lock.etcd;

import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import io.etcd.jetcd.maintenance.StatusResponse;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Moves a client to the cluster that its addresses now lead to, but only if no member of its own cluster responds.
 * While one does, other clients may still use that cluster, and the two would grant the same locks. One thread at a
 * time uses an instance.
 */
final class ClusterSuccession {
    private final RequestRunner requests;
    private final ClusterIdentity cluster;
    private final TimeSource time;

    private ClusterIdentity.@Nullable Stranger surveyed;
    private long firstSurveyAt;

    ClusterSuccession(RequestRunner requests, TimeSource time) {
        this.requests = requests;
        this.cluster = requests.members().cluster();
        this.time = time;
    }

    /**
     * Asks all known addresses for their cluster, if another cluster has responded. Moves the client once its own
     * cluster has been silent for two operation timeouts, and returns whether it did.
     *
     * @param advertised the client URLs that the members have announced, as jetcd targets
     */
    boolean moveIfReplaced(List<String> advertised) throws BackendException, InterruptedException {
        ClusterIdentity.Stranger stranger = cluster.stranger();
        if (stranger == null) {
            return false;
        }
        long startedAt = time.nanoTime();
        if (!stranger.equals(surveyed)) {
            surveyed = stranger;
            firstSurveyAt = startedAt;
        }
        Set<Long> successors = survey(advertised, stranger.id);
        if (successors.size() != 1
                || !stranger.equals(cluster.stranger())
                || startedAt - firstSurveyAt < 2 * requests.operationTimeout()) {
            return false;
        }
        cluster.moveTo(successors.iterator().next());
        return true;
    }

    /** Returns the other clusters at the configured addresses, or none if a known member may have responded. */
    private Set<Long> survey(List<String> advertised, long lastSeen) throws BackendException, InterruptedException {
        List<String> configured = requests.members().targets();
        Map<String, CompletableFuture<StatusResponse>> statuses = new HashMap<>();
        // Callers discard the usual connections, which would look like silence. A shared client is not closed here.
        try (MemberSelector members = requests.members().withOwnConnections(requests.operationTimeout())) {
            MemberClient client = members.current().client();
            Stream.concat(configured.stream(), advertised.stream())
                    .distinct()
                    .forEach(target -> statuses.put(target, client.status(target)));
            time.await(
                    RequestRunner.allDone(List.copyOf(statuses.values())),
                    time.nanoTime() + requests.operationTimeout());
            statuses.values().removeIf(status -> !status.isDone());
        }
        // The addresses of a shared client are unknown, so its last response stands for them.
        Set<Long> successors = new HashSet<>(configured.isEmpty() ? Set.of(lastSeen) : Set.of());
        for (Map.Entry<String, CompletableFuture<StatusResponse>> status : statuses.entrySet()) {
            Throwable failure = status.getValue().handle((response, e) -> e).join();
            if (failure == null) {
                long clusterId = status.getValue().join().getHeader().getClusterId();
                if (cluster.isKnown(clusterId)) {
                    return Set.of();
                }
                if (configured.contains(status.getKey())) {
                    successors.add(clusterId);
                }
            } else if (EtcdErrors.mayHideAMember(failure)) {
                return Set.of();
            }
        }
        return successors;
    }
}
