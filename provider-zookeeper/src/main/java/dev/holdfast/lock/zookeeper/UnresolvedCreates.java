package dev.holdfast.lock.zookeeper;

import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.BackendException;
import java.util.List;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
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
    /**
     * The result of {@link #deleteNodes}.
     *
     * @param deletedAny whether a znode was deleted
     * @param settled whether no further znode can appear
     */
    record Cleanup(boolean deletedAny, boolean settled) {}

    private final CuratorClient client;
    private final SessionManager sessions;
    private final ZooKeeperNames names;
    private final LockQueue queue;
    private final ConcurrentMap<String, CreateRequest> byOwnerId = new ConcurrentHashMap<>();

    UnresolvedCreates(CuratorClient client, SessionManager sessions, ZooKeeperNames names, LockQueue queue) {
        this.client = client;
        this.sessions = sessions;
        this.names = names;
        this.queue = queue;
    }

    /** Returns the acquisition's last request with an unknown outcome, or null if there is none. */
    @Nullable
    CreateRequest get(String ownerId) {
        return byOwnerId.get(ownerId);
    }

    void add(String ownerId, CreateRequest request) {
        byOwnerId.put(ownerId, request);
    }

    /** Records a queued znode whose wait or deletion failed. */
    void add(String ownerId, LockNode node) {
        CreateRequest request = new CreateRequest(client, node.session(), node.parent(), ownerId);
        request.discardResponse();
        byOwnerId.putIfAbsent(ownerId, request);
    }

    /** Deletes every znode of an acquisition. */
    Cleanup deleteNodes(AcquireAttempt attempt, long deadline) throws BackendException, InterruptedException {
        Session session = sessions.session(deadline);
        // Check before listing: a create that already has its response ran before the listing or never runs.
        // Only a shared client repeats requests. An owned one sent the create first, even if an error lost the
        // response.
        CreateRequest request = byOwnerId.get(attempt.id());
        boolean settled =
                request == null || client.isOwned() || request.response().isDone();
        boolean deletedAny = false;
        String parent = names.parent(attempt.name());
        for (String node : ZooKeeperNames.ownedBy(attempt.id(), queue.latestChildren(session, parent, deadline))) {
            deletedAny |= queue.delete(session, parent + "/" + node, deadline);
        }
        if (settled && request != null) {
            byOwnerId.remove(attempt.id(), request);
            session.budget().release(request.nodePrefix());
        }
        return new Cleanup(deletedAny, settled);
    }

    /** Deletes all unresolved znodes in the background, for a session that outlives the backend. */
    void deleteAllInBackground() {
        byOwnerId.forEach((ownerId, request) -> {
            var unused = request.response().thenRun(() -> deleteInBackground(ownerId, request));
        });
    }

    private void deleteInBackground(String ownerId, CreateRequest request) {
        Session session = request.session();
        String parent = request.parent();
        var unusedSync = session.sync(parent);
        var unused = session.children(parent).thenAccept(response -> {
            List<String> children = response.code() == Code.NONODE ? List.of() : response.value();
            if (children != null) {
                List<String> owned = ZooKeeperNames.ownedBy(ownerId, children);
                if (owned.isEmpty()) {
                    session.budget().release(request.nodePrefix());
                }
                owned.forEach(node -> session.deleteInBackground(parent + "/" + node));
            } else if (response.code() == Code.CONNECTIONLOSS) {
                // ZooKeeper reports this once per failed connection attempt, until the session ends.
                deleteInBackground(ownerId, request);
            }
        });
    }
}
