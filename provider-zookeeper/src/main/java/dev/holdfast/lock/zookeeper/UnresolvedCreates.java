package dev.holdfast.lock.zookeeper;

import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult.Place;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.support.CleanupPipeline;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.function.Supplier;
import org.apache.zookeeper.KeeperException.Code;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the acquisitions that may have a znode without a hold or queue entry, and deletes those znodes. This class is
 * thread-safe.
 *
 * <p>Znodes are found by owner ID. Sweeping the session for unknown znodes could delete one whose response is still in
 * flight.
 */
final class UnresolvedCreates {
    private final CuratorClient client;
    private final SessionManager sessions;
    private final ZooKeeperNames names;
    private final CleanupPipeline<Response<Void>> pipeline;
    private final ConcurrentMap<String, CreateRequest> byOwnerId = new ConcurrentHashMap<>();

    UnresolvedCreates(
            CuratorClient client,
            SessionManager sessions,
            ZooKeeperNames names,
            CleanupPipeline<Response<Void>> pipeline) {
        this.client = client;
        this.sessions = sessions;
        this.names = names;
        this.pipeline = pipeline;
    }

    /** Returns the acquisition's last request with an unknown outcome, or null if there is none. */
    @Nullable
    CreateRequest get(String ownerId) {
        return byOwnerId.get(ownerId);
    }

    void add(CreateRequest request) {
        byOwnerId.put(request.attempt().id(), request);
    }

    /** Records a queued znode whose wait has failed or ended. */
    void add(AcquireAttempt attempt, LockNode node) {
        CreateRequest request = new CreateRequest(client, node.session(), node.parent(), attempt);
        request.discardResponse();
        byOwnerId.putIfAbsent(attempt.id(), request);
    }

    /** Waits until the servers have caught up with the cleanups, each of which costs them more than its create did. */
    void awaitCapacity(long deadline) throws BackendException, InterruptedException {
        if (!pipeline.awaitCapacity(deadline)) {
            throw ZooKeeperErrors.unavailable(
                    sessions.servers(),
                    "the servers have not yet confirmed the cleanup of many calls that timed out; check that they"
                            + " respond, or use longer waits or fewer calls",
                    null);
        }
    }

    /** Implements {@link Place#leave}. If this method throws, {@link #abandon} continues the cleanup. */
    void leave(AcquireAttempt attempt, LockNode node, long deadline) throws BackendException, InterruptedException {
        boolean isOnlyNode = get(attempt.id()) == null;
        add(attempt, node);
        Session session = sessions.session(deadline);
        if (!runInPipeline(
                attempt,
                deadline,
                () -> isOnlyNode ? resolve(attempt, delete(session, node.path())) : findAndDelete(session, attempt))) {
            throw ZooKeeperErrors.timedOut(sessions.servers(), "delete");
        }
    }

    /** Implements {@link LockBackend#abandon}. */
    boolean abandon(AcquireAttempt attempt, long deadline) throws BackendException, InterruptedException {
        Session session = sessions.session(deadline);
        // The budget counts an acquisition for as long as it has a znode in the session, also a granted one.
        String prefix = ZooKeeperNames.nodePrefix(names.parent(attempt.name()), attempt);
        if (get(attempt.id()) == null && !session.budget().isReserved(prefix)) {
            return true;
        }
        return runInPipeline(attempt, deadline, () -> findAndDelete(session, attempt)) && get(attempt.id()) == null;
    }

    /** Deletes every znode of an acquisition. */
    void deleteNodes(AcquireAttempt attempt, long deadline) throws BackendException, InterruptedException {
        Response<Void> response =
                sessions.await(findAndDelete(sessions.session(deadline), attempt), deadline, "delete");
        if (!response.isOk()) {
            throw ZooKeeperErrors.failed(sessions.servers(), "delete", response.code());
        }
    }

    /** Returns true if the cleanup has succeeded, and false if it is in flight. */
    private boolean runInPipeline(
            AcquireAttempt attempt, long deadline, Supplier<CompletableFuture<Response<Void>>> cleanup)
            throws BackendException, InterruptedException {
        Response<Void> response = pipeline.run(attempt.id(), deadline, () -> sessions.watch(cleanup.get()))
                .getNow(null);
        if (response != null && !response.isOk()) {
            throw ZooKeeperErrors.failed(sessions.servers(), "delete", response.code());
        }
        return response != null;
    }

    /** Lists the queue and deletes the acquisition's znodes, without blocking. */
    private CompletableFuture<Response<Void>> findAndDelete(Session session, AcquireAttempt attempt) {
        // Check before listing: a create that already has its response ran before the listing or never runs.
        // Only a shared client repeats requests. An owned one sent the create first, even if an error lost the
        // response.
        CreateRequest request = get(attempt.id());
        boolean settled =
                request == null || client.isOwned() || request.response().isDone();
        String parent = names.parent(attempt.name());
        var deleted = session.latestChildren(parent).thenCompose(listing -> {
            Code code = listing.code() == Code.NONODE ? Code.OK : listing.code();
            var all = CompletableFuture.completedFuture(new Response<Void>(code, null));
            for (String node :
                    ZooKeeperNames.ownedBy(attempt, Objects.requireNonNullElse(listing.value(), List.of()))) {
                all = all.thenCombine(
                        delete(session, parent + "/" + node), (earlier, later) -> earlier.isOk() ? later : earlier);
            }
            return all;
        });
        return settled ? resolve(attempt, deleted) : deleted;
    }

    private static CompletableFuture<Response<Void>> delete(Session session, String path) {
        return session.delete(path)
                .thenApply(
                        response -> new Response<>(response.code() == Code.NONODE ? Code.OK : response.code(), null));
    }

    /** Forgets the acquisition once its last znode has been deleted. */
    private CompletableFuture<Response<Void>> resolve(
            AcquireAttempt attempt, CompletableFuture<Response<Void>> deleted) {
        return deleted.thenApply(response -> {
            CreateRequest request = response.isOk() ? byOwnerId.remove(attempt.id()) : null;
            if (request != null) {
                request.session().budget().release(request.nodePrefix());
            }
            return response;
        });
    }

    /** Deletes all unresolved znodes in the background, for a session that outlives the backend. */
    void deleteAllInBackground() {
        byOwnerId.values().forEach(request -> {
            var unused = request.response().thenRun(() -> deleteInBackground(request));
        });
    }

    private void deleteInBackground(CreateRequest request) {
        Session session = request.session();
        String parent = request.parent();
        var unused = session.latestChildren(parent).thenAccept(response -> {
            List<String> children = response.code() == Code.NONODE ? List.of() : response.value();
            if (children != null) {
                List<String> owned = ZooKeeperNames.ownedBy(request.attempt(), children);
                if (owned.isEmpty()) {
                    session.budget().release(request.nodePrefix());
                }
                owned.forEach(node -> session.deleteInBackground(parent + "/" + node));
            } else if (response.code() == Code.CONNECTIONLOSS || response.code() == Code.THROTTLEDOP) {
                // ZooKeeper reports a connection loss once per failed connection attempt, until the session ends.
                deleteInBackground(request);
            }
        });
    }
}
