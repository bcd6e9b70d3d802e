package dev.holdfast.lock.redlock;

import dev.holdfast.lock.redis.client.Evictions;
import dev.holdfast.lock.redis.client.RedisErrors;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import org.jspecify.annotations.Nullable;

/**
 * Stops a node from voting for max-lease after it has evicted keys, so that any votes it has lost have expired. The
 * acquire script compares the node's count of evictions with that of the last probe.
 *
 * <p>Only the connection's reader thread updates the guard. Any thread may read it.
 */
final class EvictionGuard {
    private record State(@Nullable Evictions evictions, long abstainsUntil, String reason) {}

    private final String server;
    private final RedlockSettings settings;
    private final TimeSource time;
    private volatile State state;

    EvictionGuard(String server, RedlockSettings settings, TimeSource time) {
        this.server = server;
        this.settings = settings;
        this.time = time;
        state = new State(null, time.nanoTime(), "");
    }

    /** Evaluates an INFO response from the current connection. */
    void probed(NodeInfo info) {
        Evictions evictions = new Evictions(info.fields());
        State previous = state;
        state = evictions
                .signSince(previous.evictions)
                .map(sign -> new State(evictions, time.nanoTime() + settings.maxLease(), sign))
                .orElse(new State(evictions, previous.abstainsUntil, previous.reason));
    }

    /** Returns the count that the acquire script must find: empty for any, and one that no node has while it abstains. */
    String expectedCount() {
        State now = state;
        if (settings.acceptsEviction() || now.evictions == null) {
            return "";
        }
        if (!Deadlines.hasPassed(time, now.abstainsUntil)) {
            return "none";
        }
        return now.evictions.arePossible() ? Long.toString(now.evictions.count()) : "";
    }

    /** Returns the failure of a vote request that has found another count. */
    BackendException notVoting() {
        State now = state;
        return RedisErrors.notSent(
                server, Deadlines.hasPassed(time, now.abstainsUntil) ? Evictions.EVICTING : now.reason, null);
    }
}
