package dev.holdfast.lock.etcd;

import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import dev.holdfast.lock.spi.support.Mutex;
import dev.holdfast.lock.spi.support.Offload;
import io.etcd.jetcd.Watch;
import io.etcd.jetcd.options.WatchOption;
import io.etcd.jetcd.watch.WatchEvent;
import io.etcd.jetcd.watch.WatchResponse;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.RejectedExecutionException;
import org.jspecify.annotations.Nullable;

/**
 * Reports deleted keys to this client's waiters, with one etcd watch per lock. A watch stays open briefly after its
 * last waiter has left, because a contended lock soon has another. Thread-safe.
 *
 * <p>A watch starts at the current revision, and the waiter reads the queue again once it has started. etcd would serve
 * a watch from a past revision up to 100 ms late.
 *
 * <p>A watch on the predecessor alone would not report the waiter's own key, which costs five requests per grant.
 * Events carry no previous values, which would cost the server a read each.
 */
final class DeleteWatcher {
    private static final long IDLE_TIMEOUT = Duration.ofSeconds(2).toNanos();

    /** A watch that the server has not confirmed by then is replaced, because an error may have kept it from starting. */
    private static final long MAX_START_TIME = Duration.ofSeconds(30).toNanos();

    private final TimeSource time;
    private final Mutex lock = new Mutex();

    // Guarded by the lock, which is never held during a blocking call.
    private final Map<LockKeys, LockWatch> watches = new HashMap<>();
    private boolean closed;

    DeleteWatcher(TimeSource time) {
        this.time = time;
    }

    /** The watch on one lock's key range. Fields that are not volatile are guarded by the outer lock. */
    private final class LockWatch {
        final LockKeys keys;
        final MemberConnection connection;
        final long clusterId;
        final long createdAt = time.nanoTime();
        final Set<Predecessors> subscribers = new HashSet<>();
        volatile Watch.@Nullable Watcher watcher;
        volatile boolean ended;
        /** Is set while a response is handled, and stays set if that fails. */
        volatile boolean missedEvents;
        /** The revision after which a new subscriber sees every deletion; 0 until the watch has started. */
        long revision;

        long idleSince;
        /** When the idle timer is due. At most one is pending, however often waiters come and go. */
        long idleTimerAt = time.nanoTime();

        LockWatch(LockKeys keys, MemberConnection connection) {
            this.keys = keys;
            this.connection = connection;
            this.clusterId = connection.client().cluster().id();
        }

        void start() {
            WatchOption deletions = WatchOption.builder()
                    .withRange(keys.end())
                    .withCreateNotify(true)
                    .withNoPut(true)
                    .withRequireLeader(true)
                    .build();
            try {
                Watch.Watcher started = MemberChannel.detached(() -> connection
                        .client()
                        .jetcd()
                        .getWatchClient()
                        .watch(keys.queuePrefix(), deletions, Watch.listener(this::onResponse, e -> end(), this::end)));
                watcher = started;
                if (ended) {
                    started.close();
                }
            } catch (RuntimeException e) {
                // jetcd throws if the client has just been closed.
                end();
            }
        }

        /** Returns whether the watch has stopped working without being ended. */
        boolean isBroken() {
            return connection.isDead()
                    || clusterId != connection.client().cluster().id()
                    || (revision == 0 && time.nanoTime() - createdAt > MAX_START_TIME);
        }

        private void onResponse(WatchResponse response) {
            if (missedEvents
                    || !connection
                            .client()
                            .cluster()
                            .isKnown(response.getHeader().getClusterId())) {
                // Missed events may have deleted a subscriber's own key, so later events prove nothing. Nor do those of
                // another cluster.
                end();
                return;
            }
            missedEvents = true;
            report(response);
            missedEvents = false;
        }

        private void report(WatchResponse response) {
            List<Predecessors.Deletion> deletions = response.getEvents().stream()
                    .map(WatchEvent::getKeyValue)
                    .map(key -> new Predecessors.Deletion(key.getKey(), key.getModRevision()))
                    .toList();
            lock.run(() -> {
                if (deletions.isEmpty()) {
                    // A response without events confirms that the watch has started.
                    revision = response.getHeader().getRevision();
                    subscribers.forEach(subscriber -> subscriber.watchStarted(revision));
                } else {
                    revision = Math.max(
                            revision, deletions.get(deletions.size() - 1).revision());
                    subscribers.forEach(subscriber -> subscriber.deleted(deletions));
                }
            });
        }

        void add(Predecessors subscriber) {
            if (subscribers.add(subscriber)) {
                subscriber.watchStarted(revision > 0 ? revision : Predecessors.NOT_WATCHING);
            }
        }

        /** Closes the watch and notifies its subscribers. Idempotent. */
        void end() {
            lock.run(() -> {
                ended = true;
                watches.remove(keys, this);
                subscribers.forEach(Predecessors::watchEnded);
                subscribers.clear();
            });
            Watch.Watcher started = watcher;
            try {
                if (started != null) {
                    started.close();
                }
            } catch (RejectedExecutionException e) {
                // The connection's I/O thread has died, and the watch with it.
            }
        }
    }

    /** Subscribes to a lock's deletions if the lock is already watched. */
    void subscribeIfWatched(LockKeys keys, Predecessors subscriber) {
        lock.run(() -> {
            LockWatch watch = watches.get(keys);
            if (watch != null) {
                watch.add(subscriber);
            }
        });
    }

    /** Subscribes to a lock's deletions, and starts a watch on this connection if there is none. Idempotent. */
    void subscribe(LockKeys keys, MemberConnection connection, Predecessors subscriber) {
        LockWatch broken = lock.get(() -> {
            LockWatch watch = watches.get(keys);
            return watch != null && watch.isBroken() ? watch : null;
        });
        if (broken != null) {
            Offload.run(time, broken::end);
        }
        LockWatch created = null;
        lock.lock();
        try {
            if (closed) {
                subscriber.watchEnded();
                return;
            }
            LockWatch watch = watches.get(keys);
            if (watch == null) {
                watch = new LockWatch(keys, connection);
                watches.put(keys, watch);
                created = watch;
            }
            watch.add(subscriber);
        } finally {
            lock.unlock();
        }
        if (created != null) {
            Offload.run(time, created::start);
        }
    }

    void unsubscribe(LockKeys keys, Predecessors subscriber) {
        lock.run(() -> {
            LockWatch watch = watches.get(keys);
            if (watch != null && watch.subscribers.remove(subscriber) && watch.subscribers.isEmpty()) {
                watch.idleSince = time.nanoTime();
                if (watch.idleSince - watch.idleTimerAt >= 0) {
                    setIdleTimer(watch);
                }
            }
        });
    }

    void close() {
        List<LockWatch> open = lock.get(() -> {
            closed = true;
            return List.copyOf(watches.values());
        });
        open.forEach(LockWatch::end);
    }

    private void setIdleTimer(LockWatch watch) {
        time.schedule(() -> endIfIdle(watch), watch.idleSince + IDLE_TIMEOUT);
        watch.idleTimerAt = watch.idleSince + IDLE_TIMEOUT;
    }

    private void endIfIdle(LockWatch watch) {
        lock.lock();
        try {
            if (watch.ended || !watch.subscribers.isEmpty()) {
                return;
            }
            if (time.nanoTime() - watch.idleSince < IDLE_TIMEOUT) {
                if (Deadlines.hasPassed(time, watch.idleTimerAt)) {
                    setIdleTimer(watch);
                }
                return;
            }
            watches.remove(watch.keys, watch);
        } finally {
            lock.unlock();
        }
        watch.end();
    }
}
