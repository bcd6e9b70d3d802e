package dev.holdfast.lock.zookeeper;

import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Collectors;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.Op;
import org.apache.zookeeper.data.Stat;
import org.jspecify.annotations.Nullable;

/**
 * Deletes idle parent znodes that this client created, because the servers remove only 10,000 containers per minute.
 *
 * <p>No lock depends on this: ZooKeeper deletes only empty znodes, every client recreates a missing parent, and tokens
 * are transaction IDs. The work runs in the background and in batches. This class is thread-safe.
 *
 * <p>Deleting every parent on release would cost reused names a second round trip, make Curator's mutex retry, and
 * could remove a parent that an application created with its own ACL. Parents are recognised by their czxids, because
 * ZooKeeper does not show clients which znodes are containers.
 */
final class ParentCleaner {
    /** Up to this number, parents are left to the servers, so that a client with few names need not recreate them. */
    private static final int THRESHOLD = 64;

    private static final long SWEEP_INTERVAL = Duration.ofSeconds(1).toNanos();
    private static final long MIN_IDLE = Duration.ofSeconds(5).toNanos();
    private static final long MAX_IDLE = Duration.ofSeconds(40).toNanos();
    private static final long CLOSE_TIMEOUT = Duration.ofMillis(500).toNanos();

    /** The child version of a parent after one contender has come and gone. */
    private static final int USED_ONCE = 2;

    /**
     * A parent that is deleted if it is empty and unchanged at {@code dueAt}.
     *
     * @param token the czxid of its first contender; a znode with a higher czxid has replaced this parent
     * @param childVersion the number of changes to its children so far
     * @param idle the time between the last inspection and the next, in nanoseconds
     */
    private record Parent(long token, int childVersion, long idle, long dueAt) {}

    private final SessionManager sessions;
    private final TimeSource time;
    private final ZooKeeperSettings settings;
    private final Map<String, Parent> parents = new ConcurrentHashMap<>();
    private final AtomicBoolean scheduled = new AtomicBoolean();
    private volatile TimeSource.@Nullable Timer timer;
    private volatile boolean closed;

    ParentCleaner(SessionManager sessions, ZooKeeperSettings settings, TimeSource time) {
        this.sessions = sessions;
        this.settings = settings;
        this.time = time;
    }

    /** Records that the znode's parent had to be created for it. */
    void parentCreatedFor(LockNode node) {
        parents.put(node.parent(), new Parent(node.token(), USED_ONCE, MIN_IDLE, time.nanoTime() + MIN_IDLE));
        scheduleSweep();
    }

    /** Records that the release of the znode has deleted its parent. */
    void parentDeletedWith(LockNode node) {
        parents.computeIfPresent(node.parent(), (path, parent) -> parent.token() == node.token() ? null : parent);
    }

    private void scheduleSweep() {
        if (!closed && parents.size() > THRESHOLD && scheduled.compareAndSet(false, true)) {
            try {
                timer = time.schedule(this::startSweep, time.nanoTime() + SWEEP_INTERVAL);
            } catch (RuntimeException | Error noTimer) {
                // The next new parent tries again. The acquisition that created this one must not fail.
                scheduled.set(false);
            }
        }
    }

    private void startSweep() {
        try {
            time.execute(this::sweepInBackground);
        } catch (RuntimeException | Error noThread) {
            scheduled.set(false);
            scheduleSweep();
        }
    }

    private void sweepInBackground() {
        try {
            if (!closed) {
                sweep(false);
            }
        } finally {
            scheduled.set(false);
            scheduleSweep();
        }
    }

    /** Inspects the parents that are due, or all of them if the client is closing. */
    private void sweep(boolean closing) {
        long now = time.nanoTime();
        try {
            Session session = sessions.session(now);
            Set<String> held = session.heldPaths().stream()
                    .map(path -> path.substring(0, path.lastIndexOf('/')))
                    .collect(Collectors.toSet());
            List<String> due = parents.entrySet().stream()
                    .filter(entry -> closing
                            || Deadlines.hasPassed(time, entry.getValue().dueAt()))
                    .map(Map.Entry::getKey)
                    .filter(path -> !held.contains(path))
                    .toList();
            for (List<String> batch : session.batches(due, settings.juteMaxBuffer())) {
                long deadline = closing ? now + CLOSE_TIMEOUT : time.nanoTime() + settings.operationTimeout();
                delete(session, findIdle(session, batch, closing, deadline), deadline);
            }
        } catch (BackendException e) {
            System.getLogger(ParentCleaner.class.getPackageName())
                    .log(System.Logger.Level.DEBUG, "Deleting empty parent znodes failed", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Returns the parents to delete. Postpones those in use, and forgets those that are gone or were replaced. */
    private Map<String, Parent> findIdle(Session session, List<String> paths, boolean closing, long deadline)
            throws BackendException, InterruptedException {
        record Read(String path, Parent parent, CompletableFuture<Response<Stat>> stat) {}
        List<Read> reads = new ArrayList<>();
        for (String path : paths) {
            Parent parent = parents.get(path);
            if (parent != null) {
                reads.add(new Read(path, parent, session.stat(path)));
            }
        }
        Map<String, Parent> idle = new HashMap<>();
        for (Read read : reads) {
            Parent parent = read.parent();
            Stat stat = sessions.await(read.stat(), deadline, "exists").code() == Code.NOAUTH
                    ? null
                    : sessions.awaitStat(read.stat(), deadline);
            if (stat == null || stat.getCzxid() > parent.token()) {
                parents.remove(read.path(), parent);
            } else if (stat.getNumChildren() == 0 && (closing || stat.getCversion() <= parent.childVersion())) {
                idle.put(read.path(), parent);
            } else {
                parents.replace(read.path(), parent, postpone(parent, stat));
            }
        }
        return idle;
    }

    /** Allows for the present contenders to leave, and inspects a parent less often the longer it stays in use. */
    private Parent postpone(Parent parent, Stat stat) {
        long idle = Math.min(2 * parent.idle(), MAX_IDLE);
        return new Parent(parent.token(), stat.getCversion() + stat.getNumChildren(), idle, time.nanoTime() + idle);
    }

    /** Deletes the parents in one transaction. If one of them has changed meanwhile, the next sweep tries again. */
    private void delete(Session session, Map<String, Parent> idle, long deadline)
            throws BackendException, InterruptedException {
        if (idle.isEmpty()) {
            return;
        }
        List<Op> deletes =
                idle.keySet().stream().map(path -> Op.delete(path, -1)).toList();
        Code code = sessions.await(session.multi(deletes), deadline, "multi").code();
        if (code == Code.OK || code == Code.NOAUTH) {
            idle.forEach(parents::remove);
        }
    }

    /** Stops the background work after a last, brief sweep, without which short-lived clients would never clean up. */
    void close() {
        closed = true;
        TimeSource.Timer pending = timer;
        if (pending != null) {
            pending.cancel();
        }
        if (parents.size() > THRESHOLD) {
            sweep(true);
        }
    }
}
