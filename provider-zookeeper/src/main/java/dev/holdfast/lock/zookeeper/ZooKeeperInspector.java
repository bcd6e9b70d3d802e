package dev.holdfast.lock.zookeeper;

import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.Inspection;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import org.apache.zookeeper.data.Stat;

/** Reads the holder and the waiters of locks, and revokes a lock by deleting its holder's znode. */
final class ZooKeeperInspector implements Inspection {
    /** The number of reads in flight while listing, below the 1,000 at which a server throttles all its clients. */
    private static final int PIPELINE_DEPTH = 250;

    private record Listing(String name, String parent, CompletableFuture<Response<List<String>>> children) {}

    /** A lock that had contenders when it was listed. */
    private record Candidate(Listing listing, List<String> contenders, CompletableFuture<Response<Stat>> first) {}

    private final SessionManager sessions;
    private final ZooKeeperNames names;
    private final LockQueue queue;

    ZooKeeperInspector(SessionManager sessions, ZooKeeperNames names, LockQueue queue) {
        this.sessions = sessions;
        this.names = names;
        this.queue = queue;
    }

    @Override
    public LockStatus inspect(String name, long deadline) throws BackendException, InterruptedException {
        return inspect(sessions.session(deadline), name, names.parent(name), deadline);
    }

    private LockStatus inspect(Session session, String name, String parent, long deadline)
            throws BackendException, InterruptedException {
        while (true) {
            List<String> contenders = contenders(session, parent, deadline);
            if (contenders.isEmpty()) {
                return new LockStatus(name, Optional.empty(), Optional.of(List.of()));
            }
            Stat first = sessions.awaitStat(session.stat(parent + "/" + contenders.get(0)), deadline);
            if (first != null) {
                return held(name, contenders, first);
            }
        }
    }

    private static LockStatus held(String name, List<String> contenders, Stat first) {
        List<String> ids = contenders.stream().map(ZooKeeperNames::ownerId).toList();
        LockStatus.Holder holder =
                new LockStatus.Holder(ids.get(0), OptionalLong.of(first.getCzxid()), Optional.empty());
        return new LockStatus(name, Optional.of(holder), Optional.of(ids.subList(1, ids.size())));
    }

    @Override
    public Optional<List<LockStatus>> heldLocks(long deadline) throws BackendException, InterruptedException {
        Session session = sessions.session(deadline);
        List<String> segments = queue.latestChildren(session, names.root().isEmpty() ? "/" : names.root(), deadline);
        List<LockStatus> held = new ArrayList<>();
        for (int from = 0; from < segments.size(); from += PIPELINE_DEPTH) {
            int to = Math.min(from + PIPELINE_DEPTH, segments.size());
            held.addAll(heldAmong(session, segments.subList(from, to), deadline));
        }
        return Optional.of(held);
    }

    /** Reads some children of the root in two round trips: one for their queues, and one for the holders' tokens. */
    private List<LockStatus> heldAmong(Session session, List<String> segments, long deadline)
            throws BackendException, InterruptedException {
        List<Listing> listings = new ArrayList<>();
        for (String segment : segments) {
            String name = ZooKeeperNames.lockName(segment);
            if (name != null) {
                String parent = names.root() + "/" + segment;
                listings.add(new Listing(name, parent, session.children(parent)));
            }
        }
        List<Candidate> candidates = new ArrayList<>();
        for (Listing listing : listings) {
            List<String> children = queue.awaitChildren(listing.children(), deadline);
            List<String> contenders = queue.order(session, listing.parent(), children, deadline);
            if (!contenders.isEmpty()) {
                candidates.add(
                        new Candidate(listing, contenders, session.stat(listing.parent() + "/" + contenders.get(0))));
            }
        }
        List<LockStatus> held = new ArrayList<>();
        for (Candidate candidate : candidates) {
            Listing listing = candidate.listing();
            Stat first = sessions.awaitStat(candidate.first(), deadline);
            LockStatus status = first != null
                    ? held(listing.name(), candidate.contenders(), first)
                    : inspect(session, listing.name(), listing.parent(), deadline);
            if (status.holder().isPresent()) {
                held.add(status);
            }
        }
        return held;
    }

    @Override
    public boolean revoke(String name, String holder, long deadline) throws BackendException, InterruptedException {
        Session session = sessions.session(deadline);
        String parent = names.parent(name);
        List<String> contenders = contenders(session, parent, deadline);
        return !contenders.isEmpty()
                && ZooKeeperNames.ownerId(contenders.get(0)).equals(holder)
                && queue.delete(session, parent + "/" + contenders.get(0), deadline);
    }

    private List<String> contenders(Session session, String parent, long deadline)
            throws BackendException, InterruptedException {
        return queue.order(session, parent, queue.latestChildren(session, parent, deadline), deadline);
    }
}
