package dev.holdfast.lock.redis;

import dev.holdfast.lock.redis.client.NodeConnector;
import dev.holdfast.lock.redis.client.RedisConnector;
import dev.holdfast.lock.redis.client.RedisErrors;
import dev.holdfast.lock.redis.client.RedisTopology;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import java.time.Duration;
import java.util.Collection;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Pauses the grants of a primary that may have erased held locks, until their holders have had time to find out through
 * {@link RedisLossCheck}. This narrows the gap but guarantees nothing, because a holder may not reach the server.
 *
 * <p>A pause has a fixed length. One that lasted for the requested lease would skip a daily job long after the event.
 * This class is thread-safe.
 */
final class GrantGuard {
    /** An expectation that no server meets. The script still reports a held lock as busy. */
    static final String NO_SERVER = "none";

    /** A holder checks a lock every second, and a failed probe is repeated after a second. */
    private static final long RESTART_PAUSE = Duration.ofSeconds(3).toNanos();

    /** A holder finds an eviction with its next probe, within 10 s, whatever its lease. */
    private static final long EVICTION_PAUSE = Duration.ofSeconds(30).toNanos();

    private record Pause(long until, String reason) {}

    private final RedisConnector connector;
    private final boolean cluster;
    private final boolean acceptsEviction;
    private final TimeSource time;
    private final Map<String, Pause> pauses = new ConcurrentHashMap<>();

    GrantGuard(RedisConnector connector, RedisSettings settings, TimeSource time) {
        this.connector = connector;
        this.time = time;
        cluster = connector.topology() == RedisTopology.CLUSTER;
        acceptsEviction = settings.assume().contains(RedisSettings.Assumption.NOEVICTION);
    }

    /**
     * Returns what a grant script verifies, so that it fails after an event that these probes have not seen. The format
     * is defined in grant.lua.
     */
    String expectation(Collection<RedisProbe> probes, boolean withEvictions) {
        if (probes.stream().anyMatch(probe -> probe.replicationId().isEmpty())) {
            return "";
        }
        return probes.stream()
                .map(probe -> "," + probe.replicationId() + "="
                        + (withEvictions
                                        && !acceptsEviction
                                        && probe.evictions().arePossible()
                                ? probe.evictions().count()
                                : ""))
                .sorted()
                .collect(Collectors.joining("", cluster ? "cluster" : "", ""));
    }

    /**
     * Pauses a primary's grants if a probe shows that it may have erased locks, and returns whether it may have. Must
     * run before the probe's expectation is used.
     *
     * @param durable whether a restart keeps the locks, according to both probes
     */
    boolean probed(NodeConnector primary, @Nullable RedisProbe previous, RedisProbe probe, boolean durable) {
        boolean restarted = previous != null && !durable && probe.isRestartOf(previous);
        if (restarted) {
            pause(primary, RESTART_PAUSE, "the server has just restarted, and may have lost held locks");
        }
        Optional<String> eviction = probe.evictions().signSince(previous == null ? null : previous.evictions());
        if (eviction.isPresent() && !acceptsEviction) {
            pause(primary, EVICTION_PAUSE, eviction.get());
        }
        return restarted || eviction.isPresent();
    }

    private void pause(NodeConnector primary, long nanos, String reason) {
        pauses.merge(
                key(primary),
                new Pause(time.nanoTime() + nanos, reason),
                (old, next) -> next.until - old.until > 0 ? next : old);
    }

    /** Outside a Cluster, a pause also applies to a successor, which has replicated the evictions. */
    private String key(NodeConnector primary) {
        return cluster ? primary.toString() : "";
    }

    /** Returns the failure of a grant in this slot, or null if its primary is not paused. The starter matches its text. */
    @Nullable
    BackendException pauseOf(int slot, long deadline) throws BackendException, InterruptedException {
        if (pauses.isEmpty()) {
            return null;
        }
        pauses.values().removeIf(pause -> Deadlines.hasPassed(time, pause.until));
        NodeConnector primary = connector.primaryOf(slot, deadline);
        Pause pause = pauses.get(key(primary));
        return pause == null
                ? null
                : RedisErrors.notSent(primary.toString(), "grants are paused, because " + pause.reason, null);
    }
}
