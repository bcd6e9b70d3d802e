package dev.holdfast.lock.tck.internal.nemesis;

import dev.holdfast.lock.tck.MissingHook;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.JvmResources;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import java.time.Duration;
import java.util.Locale;
import java.util.StringJoiner;
import java.util.function.ToLongFunction;

/**
 * The resources in use while no lock operation is running. A value that cannot be measured is zero.
 *
 * @param heap bytes in use after a garbage collection
 * @param threads client threads, except the engine's idle workers
 * @param connections connections of the remaining client
 * @param entries lock entries on the servers
 */
public record ResourceUsage(long heap, long threads, long connections, long entries) {
    /** Longer than the idle timeout of threads and connections. */
    private static final Duration IDLE_TIMEOUT = Duration.ofSeconds(11);

    private interface Measurement {
        long get() throws Exception;
    }

    /** Measures after idle threads and connections have timed out. */
    public static ResourceUsage whenIdle(CheckContext ctx, TestClient idle) throws Exception {
        ctx.sleep(IDLE_TIMEOUT);
        return now(ctx, idle);
    }

    /**
     * The permitted growth.
     *
     * @param heap bytes
     * @param servers connections and threads, because a client may have connected to more servers meanwhile
     */
    public record Tolerance(long heap, int servers) {}

    /** Measures repeatedly until usage is back within the tolerance, or until all timeouts have passed. */
    public static ResourceUsage whenIdle(CheckContext ctx, TestClient idle, ResourceUsage before, Tolerance tolerance)
            throws Exception {
        Duration limit =
                IDLE_TIMEOUT.plus(ctx.serverExpiry()).plus(ctx.harness().recovery());
        long from = ctx.now();
        ResourceUsage now = now(ctx, idle);
        while (!now.growth(before, tolerance).isEmpty() && ctx.since(from).compareTo(limit) < 0) {
            ctx.sleep(Duration.ofSeconds(1));
            now = now(ctx, idle);
        }
        return now;
    }

    private static ResourceUsage now(CheckContext ctx, TestClient idle) throws Exception {
        return new ResourceUsage(
                JvmResources.usedHeap(),
                ctx.clock().isVirtual() ? 0 : JvmResources.lastingThreadNames().size(),
                zeroIfMissing(() -> idle.route().connections()),
                zeroIfMissing(ctx.servers()::countEntries));
    }

    private static long zeroIfMissing(Measurement measurement) throws Exception {
        try {
            return measurement.get();
        } catch (MissingHook e) {
            return 0;
        }
    }

    /** Describes the growth beyond the tolerance, or returns an empty string. */
    public String growth(ResourceUsage before, Tolerance tolerance) {
        StringJoiner growthList = new StringJoiner(", ");
        appendGrowth(growthList, "bytes of heap", before, tolerance.heap(), ResourceUsage::heap);
        appendGrowth(growthList, "threads", before, tolerance.servers(), ResourceUsage::threads);
        appendGrowth(growthList, "connections", before, tolerance.servers(), ResourceUsage::connections);
        appendGrowth(growthList, "server entries", before, 0, ResourceUsage::entries);
        return growthList.toString();
    }

    /** Returns whether connections have grown beyond the tolerance, and nothing else has. */
    public boolean grewOnlyInConnections(ResourceUsage before, Tolerance tolerance) {
        return !growth(before, tolerance).isEmpty()
                && new ResourceUsage(heap, threads, before.connections, entries)
                        .growth(before, tolerance)
                        .isEmpty();
    }

    private void appendGrowth(
            StringJoiner growthList,
            String unit,
            ResourceUsage before,
            long tolerance,
            ToLongFunction<ResourceUsage> measurement) {
        long increase = measurement.applyAsLong(this) - measurement.applyAsLong(before);
        if (increase > tolerance) {
            growthList.add(increase + " more " + unit);
        }
    }

    @Override
    public String toString() {
        return String.format(
                Locale.ROOT,
                "heap %.1f MB, %d threads, %d connections, %d server entries",
                heap / 1e6,
                threads,
                connections,
                entries);
    }
}
