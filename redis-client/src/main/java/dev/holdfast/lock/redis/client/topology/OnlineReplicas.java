package dev.holdfast.lock.redis.client.topology;

import dev.holdfast.lock.redis.client.NodeConnector;
import dev.holdfast.lock.redis.client.ServerInfo;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Mutex;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Remembers which replicas of one primary can acknowledge a write, according to INFO.
 *
 * <p>A replica that has gone causes a shortfall, which invalidates the reading. Nothing reveals a replica that has
 * come, so a reading without replicas is valid only briefly. This class is thread-safe.
 */
final class OnlineReplicas {
    private static final System.Logger LOG = System.getLogger(OnlineReplicas.class.getPackageName());
    private static final long EMPTY_VALIDITY = Duration.ofSeconds(1).toNanos();
    private static final Pattern ONLINE = Pattern.compile("ip=([^,]*),port=(\\d+),state=online,offset=(\\d+)");

    /** @param offsets the replication offset that each replica has acknowledged, by its address */
    private record Reading(Map<String, String> offsets, long sentAt) {}

    private final String primary;
    private final TimeSource time;
    private final Mutex mutex = new Mutex();

    /** Changed under the mutex. */
    private volatile @Nullable Reading latest;

    private volatile long invalidatedAt;

    OnlineReplicas(String primary, TimeSource time) {
        this.primary = primary;
        this.time = time;
        invalidatedAt = time.nanoTime();
    }

    static byte[][] query() {
        return Queries.command("INFO", "replication");
    }

    /** Returns whether the primary has an online replica. Asks the primary only if the latest reading is outdated. */
    boolean exist(NodeConnector node, boolean priority, long deadline) throws BackendException, InterruptedException {
        long now = time.nanoTime();
        if (isOutdated(latest, now)) {
            List<?> responses = node.exchange("INFO", List.<byte[][]>of(query()), priority, deadline);
            update(ServerInfo.parseInfo(Queries.text(responses.get(0))), now);
        }
        Reading reading = latest;
        return reading == null || !reading.offsets.isEmpty();
    }

    private boolean isOutdated(@Nullable Reading reading, long now) {
        return reading == null
                || (reading.offsets.isEmpty()
                        ? now - reading.sentAt > EMPTY_VALIDITY
                        : reading.sentAt - invalidatedAt < 0);
    }

    void invalidate() {
        invalidatedAt = time.nanoTime();
    }

    /** Takes the fields of INFO, unless a later reading is known or the server has ceased to be a primary. */
    void update(Map<String, String> info, long sentAt) {
        if (!"master".equals(info.get("role"))) {
            return;
        }
        mutex.run(() -> {
            Reading previous = latest;
            if (previous != null && sentAt - previous.sentAt < 0) {
                return;
            }
            Map<String, String> offsets = parse(info, previous == null ? Map.of() : previous.offsets);
            latest = new Reading(offsets, sentAt);
            if (offsets.isEmpty() != (previous != null && previous.offsets.isEmpty())) {
                time.execute(() -> logChange(offsets.isEmpty()));
            }
        });
    }

    /**
     * A replica is listed as online while it still loads its snapshot, but has then acknowledged no offset. Offset 0 is
     * also genuine, if the replica was online before the primary's first write.
     */
    private static Map<String, String> parse(Map<String, String> info, Map<String, String> previous) {
        boolean unwritten = "0".equals(info.get("master_repl_offset"));
        Map<String, String> offsets = new TreeMap<>();
        for (int i = 0; info.containsKey("slave" + i); i++) {
            Matcher replica = ONLINE.matcher(info.get("slave" + i));
            if (replica.lookingAt()) {
                String address = replica.group(1) + ":" + replica.group(2);
                String offset = replica.group(3);
                if (!offset.equals("0") || unwritten || offset.equals(previous.get(address))) {
                    offsets.put(address, offset);
                }
            }
        }
        return offsets;
    }

    private void logChange(boolean none) {
        if (none) {
            LOG.log(
                    System.Logger.Level.WARNING,
                    primary + ": the primary has no online replica, so locks are granted and renewed without an"
                            + " acknowledgement until one is online (wait-replicas=auto)");
        } else {
            LOG.log(System.Logger.Level.INFO, primary + ": a replica is online, and acknowledges locks from now on");
        }
    }

    /** Names the replicas in a message. */
    @Override
    public String toString() {
        Reading reading = latest;
        return reading == null || reading.offsets.isEmpty()
                ? "the replicas"
                : "the replica at " + String.join(" and at ", reading.offsets.keySet());
    }
}
