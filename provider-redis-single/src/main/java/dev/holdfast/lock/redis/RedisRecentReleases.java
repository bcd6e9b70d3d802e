package dev.holdfast.lock.redis;

import dev.holdfast.lock.redis.client.RedisConnector.Outcome;
import dev.holdfast.lock.redis.client.RedisScript;
import dev.holdfast.lock.redis.client.ScriptRunner;
import dev.holdfast.lock.spi.TimeSource;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.function.BiFunction;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Repeats a client's latest releases after a failover. A release that only the former primary received would otherwise
 * leave its lock taken at the new one for a whole lease. A repetition is harmless, because a release checks the owner ID
 * and a released ID is never granted again. This class is thread-safe.
 */
final class RedisRecentReleases {
    private static final int CAPACITY = 4096;
    private static final int MAX_TRIES = 20;
    private static final long RETRY_DELAY = Duration.ofMillis(250).toNanos();

    private record Release(String key, String ownerId) {}

    private final ScriptRunner scripts;
    private final RedisScript script;
    private final BiFunction<String, String, byte[][]> arguments;
    private final long operationTimeout;
    private final TimeSource time;
    private final AtomicReferenceArray<@Nullable Release> ring = new AtomicReferenceArray<>(CAPACITY);
    private final AtomicInteger next = new AtomicInteger();
    private volatile boolean closed;

    /**
     * Creates an empty record.
     *
     * @param arguments returns the release script's keys and arguments for a key and an owner ID
     */
    RedisRecentReleases(
            ScriptRunner scripts,
            RedisSettings settings,
            BiFunction<String, String, byte[][]> arguments,
            TimeSource time) {
        this.scripts = scripts;
        this.script = settings.layout().release;
        this.arguments = arguments;
        this.operationTimeout = settings.operationTimeout();
        this.time = time;
    }

    /** Records a release, in place of the oldest one. */
    void add(String key, String ownerId) {
        ring.set(Math.floorMod(next.getAndIncrement(), CAPACITY), new Release(key, ownerId));
    }

    /** Starts repeating the releases in the background. They stay recorded, in case another failover follows. */
    void repeat() {
        List<byte[][]> calls = IntStream.range(0, CAPACITY)
                .mapToObj(ring::get)
                .filter(Objects::nonNull)
                .map(release -> arguments.apply(release.key, release.ownerId))
                .toList();
        time.execute(() -> send(calls, MAX_TRIES));
    }

    /** Starts repeating one release in the background. */
    void repeat(String key, String ownerId) {
        time.execute(() -> send(List.<byte[][]>of(arguments.apply(key, ownerId)), MAX_TRIES));
    }

    private void send(List<byte[][]> calls, int triesLeft) {
        if (closed || calls.isEmpty()) {
            return;
        }
        try {
            List<Outcome> outcomes = scripts.runEach(script, calls, time.nanoTime() + operationTimeout);
            List<byte[][]> failed = IntStream.range(0, calls.size())
                    .filter(i -> outcomes.get(i).reply() == null)
                    .mapToObj(calls::get)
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
    }
}
