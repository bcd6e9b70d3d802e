package dev.holdfast.lock.etcd;

import io.etcd.jetcd.Client;
import io.etcd.jetcd.Response;
import io.etcd.jetcd.maintenance.StatusResponse;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.BooleanSupplier;
import java.util.function.Function;

/** A jetcd client whose responses count only if they come from the client's own cluster. Thread-safe. */
final class MemberClient {
    private final String member;
    private final Client jetcd;
    private final ClusterIdentity cluster;
    private final BooleanSupplier loginMayBeOutdated;
    private volatile boolean loginRejected;

    /**
     * Wraps a client.
     *
     * @param member the member's {@code host:port}, or a description of an application-supplied client
     * @param loginMayBeOutdated is called after each rejected login, and returns whether newer credentials may follow
     */
    MemberClient(String member, Client jetcd, ClusterIdentity cluster, BooleanSupplier loginMayBeOutdated) {
        this.member = member;
        this.jetcd = jetcd;
        this.cluster = cluster;
        this.loginMayBeOutdated = loginMayBeOutdated;
    }

    String member() {
        return member;
    }

    /** Returns the client itself. The caller must check the cluster ID of each response. */
    Client jetcd() {
        return jetcd;
    }

    ClusterIdentity cluster() {
        return cluster;
    }

    /** Sends one request, and fails it if another cluster responds. */
    <R extends Response> CompletableFuture<R> send(Function<Client, CompletableFuture<R>> request) {
        return MemberChannel.detached(() -> request.apply(jetcd)).handle((response, failure) -> {
            if (failure != null) {
                throw translate(failure);
            }
            cluster.verify(member, response.getHeader().getClusterId());
            return response;
        });
    }

    private CompletionException translate(Throwable failure) {
        if (EtcdErrors.isLoginRejected(failure)) {
            loginRejected = true;
            if (loginMayBeOutdated.getAsBoolean()) {
                return new CompletionException(EtcdErrors.outdatedLogin());
            }
        }
        return failure instanceof CompletionException wrapped ? wrapped : new CompletionException(failure);
    }

    boolean wasLoginRejected() {
        return loginRejected;
    }

    /** Requests the status at any address. The response may come from another cluster. */
    CompletableFuture<StatusResponse> status(String target) {
        return RequestRunner.send(
                this,
                self -> MemberChannel.withStatusTarget(
                        target, () -> jetcd.getMaintenanceClient().statusMember(target)));
    }
}
