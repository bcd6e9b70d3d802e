package dev.holdfast.lock.redis;

import dev.holdfast.lock.redis.RedisHoldScript.Call;
import dev.holdfast.lock.redis.RedisHoldScript.Owner;
import dev.holdfast.lock.redis.client.RedisConnector.Outcome;
import dev.holdfast.lock.redis.client.ScriptRunner;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import dev.holdfast.lock.spi.support.Mutex;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Repeats a client's latest confirmed releases after a failover, each at most once. A release that only the former primary received would otherwise
 * leave its lock taken at the new one for a whole lease. A repetition is harmless, because a release checks the owner ID
 * and a released ID is never granted again. This class is thread-safe.
 */
final class RedisRecentReleases {
    private static final int CAPACITY = 4096;
    private static final int MAX_TRIES = 20;
    private static final long RETRY_DELAY = Duration.ofMillis(250).toNanos();

    /**
     * A confirmed release.
     *
     * @param primary the server that received it, or null if the client has only one address
     * @param expiresAt when the lock has expired on a server that missed the release
     */
    record Release(RedisHold hold, @Nullable InetSocketAddress primary, long expiresAt) {}

    private final ScriptRunner scripts;
    private final RedisHoldScript script;
    private final Function<Owner, Call> releaseCall;
    private final long operationTimeout;
    private final TimeSource time;
    private final Mutex mutex = new Mutex();
    /** Oldest first, and by owner ID because the engine may release a hold several times. Guarded by the mutex. */
    private final Map<String, Release> recent = new LinkedHashMap<>();

    private volatile boolean closed;

    /**
     * Creates an empty record.
     *
     * @param releaseCall returns the call of the release script for an owner
     */
    RedisRecentReleases(
            ScriptRunner scripts, RedisSettings settings, Function<Owner, Call> releaseCall, TimeSource time) {
        this.scripts = scripts;
        this.script = settings.layout().release;
        this.releaseCall = releaseCall;
        this.operationTimeout = settings.operationTimeout();
        this.time = time;
    }

    /** Records a release that a primary has just confirmed, in place of the oldest one. */
    void add(RedisHold hold, @Nullable InetSocketAddress primary) {
        Release release =
                new Release(hold, primary, time.nanoTime() + hold.grantedLease().toNanos());
        mutex.run(() -> {
            recent.put(hold.ownerId(), release);
            if (recent.size() > CAPACITY) {
                recent.remove(recent.keySet().iterator().next());
            }
        });
    }

    /** Removes the affected releases, and starts repeating them in the background. Does not block. */
    void repeat(Predicate<Release> affected) {
        time.execute(() -> {
            List<Release> candidates = mutex.get(() -> List.copyOf(recent.values()));
            send(
                    candidates.stream()
                            .filter(affected)
                            .filter(release -> mutex.get(() -> recent.remove(release.hold.ownerId(), release)))
                            .toList(),
                    MAX_TRIES);
        });
    }

    private void send(List<Release> candidates, int triesLeft) {
        List<Release> releases = candidates.stream()
                .filter(release -> !Deadlines.hasPassed(time, release.expiresAt))
                .toList();
        if (closed || releases.isEmpty()) {
            return;
        }
        List<Call> calls = releases.stream()
                .map(release -> releaseCall.apply(release.hold.owner()))
                .toList();
        try {
            List<Outcome> outcomes = script.runEach(scripts, calls, time.nanoTime() + operationTimeout);
            List<Release> failed = IntStream.range(0, calls.size())
                    .filter(i -> outcomes.get(i).reply() == null)
                    .mapToObj(releases::get)
                    .toList();
            if (!failed.isEmpty() && triesLeft > 1) {
                time.schedule(() -> time.execute(() -> send(failed, triesLeft - 1)), time.nanoTime() + RETRY_DELAY);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    void close() {
        closed = true;
        mutex.run(recent::clear);
    }
}
