package dev.holdfast.lock.redis;

import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.redis.RedisHoldScript.Call;
import dev.holdfast.lock.redis.RedisHoldScript.Owner;
import dev.holdfast.lock.redis.RedisLockStore.Request;
import dev.holdfast.lock.redis.RedisRecentReleases.Release;
import dev.holdfast.lock.redis.client.RedisConnector;
import dev.holdfast.lock.redis.client.RedisConnector.Outcome;
import dev.holdfast.lock.redis.client.RedisConnector.Reply;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Checks all of a client's locks after a failover, a restart or an eviction, and reports those that the primary lacks.
 * Otherwise a holder would notice only at its next renewal, while another client already has the lock. This class is
 * thread-safe.
 */
final class RedisLossCheck {
    private static final long RETRY_DELAY = Duration.ofMillis(100).toNanos();
    private static final long WATCH_INTERVAL = Duration.ofSeconds(1).toNanos();
    private static final Long HELD = 1L;
    private static final String PRIMARY_CHANGED = "the primary has changed, and the new one does not have the lock";
    private static final String ERASED =
            "the server no longer has the lock: it was deleted, revoked or evicted, or lost in a restart";

    private final RedisConnector connector;
    private final RedisHoldScript check;
    private final RedisRecentReleases released;
    private final long operationTimeout;
    private final TimeSource time;
    private final Map<String, TrackedHold> byOwnerId = new ConcurrentHashMap<>();
    private final AtomicBoolean watching = new AtomicBoolean();
    private volatile long lastFailoverAt;

    RedisLossCheck(RedisConnector connector, RedisSettings settings, RedisRecentReleases released, TimeSource time) {
        this.released = released;
        this.connector = connector;
        this.check = settings.layout().check;
        this.operationTimeout = settings.operationTimeout();
        this.time = time;
        lastFailoverAt = time.nanoTime();
    }

    /**
     * Checks a lock after each such event, until {@link #forget} is called.
     *
     * @param sentAt when the request that granted the lock was sent
     * @param durable whether the lock survives a restart; otherwise the client looks for a restart every second
     */
    void track(AcquireAttempt attempt, Owner owner, long sentAt, boolean durable) {
        TrackedHold hold = new TrackedHold(attempt, owner);
        byOwnerId.put(attempt.id(), hold);
        if (sentAt - lastFailoverAt < 0) {
            // The former primary may have granted the lock, too late for the check that the failover started.
            checkLater(List.of(hold), PRIMARY_CHANGED);
        }
        if (!durable && !watching.get()) {
            watchLater();
        }
    }

    private void watchLater() {
        if (!byOwnerId.isEmpty() && watching.compareAndSet(false, true)) {
            try {
                time.schedule(() -> time.execute(this::watch), time.nanoTime() + WATCH_INTERVAL);
            } catch (RuntimeException | Error noTimer) {
                // The next grant tries again.
                watching.set(false);
            }
        }
    }

    /**
     * Checks one lock on each primary. If a restart has kept that lock but lost others, the request still finds that
     * the connection has closed, which starts a probe.
     */
    private void watch() {
        try {
            Map<@Nullable InetSocketAddress, TrackedHold> byPrimary = new HashMap<>();
            byOwnerId.values().forEach(hold -> byPrimary.putIfAbsent(connector.knownPrimaryOf(hold.owner.key()), hold));
            List<TrackedHold> samples = List.copyOf(byPrimary.values());
            var unused = checkOnce(samples, ERASED);
            if (samples.stream().anyMatch(sample -> sample.lost)) {
                mayBeErased();
            }
        } finally {
            watching.set(false);
            watchLater();
        }
    }

    /** Reacts in the background to an event that may have erased locks on a primary. */
    void mayBeErased() {
        checkAll(ERASED);
    }

    /** Stops tracking a hold that has ended or is being ended. */
    void forget(String ownerId) {
        byOwnerId.remove(ownerId);
    }

    /**
     * Sends a request that ends a hold. The release is recorded for repetition only after the response, because a
     * repetition that overtook the request would make the lease look lost. The engine retries a request without one.
     */
    Reply end(RedisHold hold, Request request) throws BackendException, InterruptedException {
        forget(hold.ownerId());
        if (!hold.mayFailOver()) {
            return request.send();
        }
        long sentAt = time.nanoTime();
        InetSocketAddress primary = connector.knownPrimaryOf(hold.key());
        Reply reply = request.send();
        released.add(hold, primary);
        if (sentAt - lastFailoverAt < 0) {
            // The former primary may have confirmed the release, too late for the failover's repetition.
            released.repeat(release -> release.hold().equals(hold));
        }
        return reply;
    }

    /** Reacts in the background to the replacement of a primary by a server with another address. */
    void primaryReplaced() {
        afterFailover(release -> !Objects.equals(
                release.primary(), connector.knownPrimaryOf(release.hold().key())));
    }

    /** Reacts in the background to a new replication ID of the only primary. */
    void processChanged() {
        afterFailover(release -> true);
    }

    private void afterFailover(Predicate<Release> affected) {
        lastFailoverAt = time.nanoTime();
        checkAll(PRIMARY_CHANGED);
        released.repeat(affected);
    }

    private void checkAll(String cause) {
        List<TrackedHold> holds = List.copyOf(byOwnerId.values());
        if (!holds.isEmpty()) {
            time.execute(() -> check(holds, cause));
        }
    }

    private void checkLater(List<TrackedHold> holds, String cause) {
        time.schedule(() -> time.execute(() -> check(holds, cause)), time.nanoTime() + RETRY_DELAY);
    }

    private void check(List<TrackedHold> holds, String cause) {
        List<TrackedHold> unknown = checkOnce(holds, cause);
        if (!unknown.isEmpty()) {
            checkLater(unknown, cause);
        }
    }

    /** Returns the holds whose check got no response. */
    private List<TrackedHold> checkOnce(List<TrackedHold> candidates, String cause) {
        List<TrackedHold> holds =
                candidates.stream().filter(TrackedHold::isTracked).toList();
        if (holds.isEmpty()) {
            return holds;
        }
        List<Call> calls =
                holds.stream().map(each -> new Call(each.owner, List.of())).toList();
        List<TrackedHold> unknown = new ArrayList<>();
        try {
            List<Outcome> outcomes = check.runEach(connector, calls, time.nanoTime() + operationTimeout);
            for (int i = 0; i < holds.size(); i++) {
                Reply reply = outcomes.get(i).reply();
                if (reply == null) {
                    unknown.add(holds.get(i));
                } else if (!HELD.equals(reply.value())) {
                    holds.get(i).lose(cause);
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        return unknown;
    }

    void close() {
        byOwnerId.clear();
        released.close();
    }

    /** Compared by identity, because an attempt whose grant has expired can be granted again. */
    private final class TrackedHold {
        private final AcquireAttempt attempt;
        private final Owner owner;
        private volatile boolean lost;

        TrackedHold(AcquireAttempt attempt, Owner owner) {
            this.attempt = attempt;
            this.owner = owner;
        }

        boolean isTracked() {
            return byOwnerId.get(attempt.id()) == this;
        }

        void lose(String cause) {
            if (byOwnerId.remove(attempt.id(), this)) {
                lost = true;
                attempt.lost(LeaseLoss.Cause.REVOKED, cause);
            }
        }
    }
}
