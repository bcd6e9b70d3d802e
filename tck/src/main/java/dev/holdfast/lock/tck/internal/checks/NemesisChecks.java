package dev.holdfast.lock.tck.internal.checks;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertTrue;

import dev.holdfast.lock.tck.MissingHook;
import dev.holdfast.lock.tck.Rule;
import dev.holdfast.lock.tck.internal.catalog.Category;
import dev.holdfast.lock.tck.internal.catalog.Classified;
import dev.holdfast.lock.tck.internal.catalog.Condition;
import dev.holdfast.lock.tck.internal.catalog.Exclusive;
import dev.holdfast.lock.tck.internal.catalog.Modes;
import dev.holdfast.lock.tck.internal.catalog.Soak;
import dev.holdfast.lock.tck.internal.catalog.Title;
import dev.holdfast.lock.tck.internal.catalog.Under;
import dev.holdfast.lock.tck.internal.catalog.WithReaders;
import dev.holdfast.lock.tck.internal.fixture.Action;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.JvmResources;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import dev.holdfast.lock.tck.internal.fixture.Violation;
import dev.holdfast.lock.tck.internal.nemesis.NemesisRun;
import dev.holdfast.lock.tck.internal.nemesis.ResourceUsage;
import dev.holdfast.lock.tck.internal.nemesis.Workload;
import java.time.Duration;
import java.util.List;
import java.util.SplittableRandom;
import java.util.logging.Level;
import java.util.logging.Logger;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

/** Checks safety and resource leaks under a concurrent workload with random, overlapping faults. */
@Exclusive
public interface NemesisChecks {
    /** The duration of the random fault check, such as {@code 10m} or {@code 30s}; {@code 0} skips it. */
    String DURATION_PROPERTY = "holdfast.nemesis";
    /** The duration of the leak check under load. */
    String LOAD_PROPERTY = "holdfast.load";
    /** The seed of the fault schedule, as printed by a failed check. */
    String SEED_PROPERTY = "holdfast.seed";

    System.Logger LOGGER = System.getLogger(NemesisChecks.class.getName());
    int SEEDS_ON_VIRTUAL_TIME = 4;

    /** Bytes of heap growth allowed for other causes, such as compiled code and this check's event log. */
    long HEAP_TOLERANCE = 300_000;

    long HEAP_TOLERANCE_ON_REAL_TIME = 2_000_000;
    long HEAP_TOLERANCE_PER_GRANT = 100;

    /** A connection pool stops growing at its size; a leak adds connections under every load. */
    int MAX_LOADS = 3;

    Logger LIBRARY_LOGGER = Logger.getLogger("dev.holdfast.lock");

    static Duration length(String text) {
        return text.equals("0") ? Duration.ZERO : Duration.parse("PT" + text);
    }

    /** Faults are spaced by fractions of a lease, so a lengthened lease needs more time for the same schedule. */
    private static Duration length(CheckContext ctx, String property, int defaultSeconds) {
        return length(System.getProperty(property, defaultSeconds * ctx.leaseFactor() + "s"));
    }

    @Test
    @Soak
    @Rule({"G6", "E1", "F1", "W2", "X5", "C5"})
    @Title("The claimed guarantees hold under random faults")
    @Under(Condition.COMBINED_FAULTS)
    @WithReaders
    default void G6_guaranteesHoldUnderRandomFaults(CheckContext ctx) throws Exception {
        Duration length = length(ctx, DURATION_PROPERTY, ctx.isSafetyProfile() ? 5 : ctx.rounds(15, 30));
        ctx.assumeApplicable(!length.isZero(), "-D" + DURATION_PROPERTY + "=0 turns it off");
        // Readers prevent handoffs, so each schedule also runs without them.
        List<Boolean> withReaders = ctx.modes().stream()
                .map(modes -> modes != Modes.EXCLUSIVE)
                .distinct()
                .toList();
        for (long seed : seeds(ctx)) {
            for (boolean readers : withReaders) {
                long before = countEntries(ctx);
                NemesisRun run = new NemesisRun(ctx, Workload.LIGHT, readers, false);
                withReplayHint(ctx, run, seed, DURATION_PROPERTY, length, () -> {
                    run.run(seed, length);
                    run.close();
                    assertNoEntriesRemain(ctx, before);
                });
            }
        }
    }

    @Test
    @Exclusive(inProcess = true)
    @Classified(Category.LIVENESS)
    @Soak
    @Rule({"G7", "C5", "C8"})
    @Title("Load under random faults leaks no resources")
    @Under(Condition.COMBINED_FAULTS)
    @WithReaders
    default void G7_loadUnderFaultsLeaksNoResources(CheckContext ctx) throws Exception {
        boolean isVirtual = ctx.clock().isVirtual();
        Duration length = length(ctx, LOAD_PROPERTY, isVirtual ? 10 : ctx.rounds(0, 60));
        ctx.assumeApplicable(
                !length.isZero(), "this check is slow; enable it with -D" + LOAD_PROPERTY + "=1m or the full profile");
        long seed = seeds(ctx).get(0);
        boolean readers = ctx.modes().contains(Modes.SHARED_HOLDER);
        NemesisRun run = new NemesisRun(ctx, isVirtual ? Workload.MEDIUM : Workload.HEAVY, readers, true);
        withReplayHint(ctx, run, seed, LOAD_PROPERTY, length, () -> {
            // Warm up for a sixth of the time, so that one-time allocations are part of the baseline.
            withoutLibraryLogging(() -> run.run(seed, length.dividedBy(6)));
            TestClient idle = run.closeAllButFirstClient();
            ResourceUsage before = ResourceUsage.whenIdle(ctx, idle);
            String growth;
            boolean poolMayStillFill;
            int loads = 0;
            do {
                int grants = run.log().grants();
                loads++;
                long loadSeed = seed + loads;
                withoutLibraryLogging(() -> run.run(loadSeed, length));
                idle = run.closeAllButFirstClient();
                ResourceUsage.Tolerance tolerance = new ResourceUsage.Tolerance(
                        (isVirtual ? HEAP_TOLERANCE : HEAP_TOLERANCE_ON_REAL_TIME)
                                + (run.log().grants() - grants) * HEAP_TOLERANCE_PER_GRANT,
                        run.servers() - 1);
                ResourceUsage after = ResourceUsage.whenIdle(ctx, idle, before, tolerance);
                report(ctx, "before the load: " + before + "; after it: " + after);
                growth = after.growth(before, tolerance);
                poolMayStillFill = after.grewOnlyInConnections(before, tolerance);
                before = after;
            } while (poolMayStillFill && loads < MAX_LOADS);
            assertTrue(
                    growth.isEmpty(),
                    "with one idle client left, there are %s; live threads: %s",
                    growth,
                    JvmResources.lastingThreadNames());
        });
    }

    /** Suppresses the warning that each of hundreds of workers would log for each fault. */
    private static void withoutLibraryLogging(Action body) throws Exception {
        Level before = LIBRARY_LOGGER.getLevel();
        LIBRARY_LOGGER.setLevel(Level.OFF);
        try {
            body.run();
        } finally {
            LIBRARY_LOGGER.setLevel(before);
        }
    }

    /** Adds the options that reproduce the schedule to the log and to any failure message. */
    private static void withReplayHint(
            CheckContext ctx, NemesisRun run, long seed, String property, Duration length, Action body)
            throws Exception {
        ctx.setSeed(seed);
        String replay = "-D%s=%s -D%s=%s"
                .formatted(SEED_PROPERTY, seed, property, length.toString().substring(2));
        if (!ctx.clock().isVirtual()) {
            LOGGER.log(System.Logger.Level.INFO, "Random faults: replay with {0}", replay);
        }
        try {
            body.run();
        } catch (AssertionError e) {
            throw new AssertionError(e.getMessage() + " (replay with " + replay + "; " + run.summary() + ")", e);
        }
        report(ctx, "seed " + seed + ": " + run.summary());
    }

    private static void report(CheckContext ctx, String text) {
        ctx.log(text);
        if (!ctx.clock().isVirtual()) {
            LOGGER.log(System.Logger.Level.INFO, text);
        }
    }

    private static List<Long> seeds(CheckContext ctx) {
        Long chosen = Long.getLong(SEED_PROPERTY);
        if (chosen != null) {
            return List.of(chosen);
        }
        return ctx.clock().isVirtual()
                ? LongStream.rangeClosed(1, ctx.rounds(SEEDS_ON_VIRTUAL_TIME, 100))
                        .boxed()
                        .toList()
                : List.of(new SplittableRandom().nextLong(1_000_000_000));
    }

    private static long countEntries(CheckContext ctx) throws Exception {
        try {
            return ctx.servers().countEntries();
        } catch (MissingHook e) {
            return Long.MAX_VALUE;
        }
    }

    /** Waits for locks with an unknown outcome to be released in the background or to expire. */
    private static void assertNoEntriesRemain(CheckContext ctx, long before) throws Exception {
        Duration limit = ctx.serverExpiry().plus(ctx.harness().recovery());
        long from = ctx.now();
        long left = countEntries(ctx);
        while (left > before && ctx.since(from).compareTo(limit) < 0) {
            ctx.sleep(Duration.ofMillis(20));
            left = countEntries(ctx);
        }
        if (left > before) {
            // A server that expires nothing by itself, such as an SQL database, relies on the next client to clean up.
            ctx.newClient().close();
            left = countEntries(ctx);
        }
        if (left > before) {
            throw Violation.noProgress(
                    "all clients are closed, but the servers still have %d of their entries", left - before);
        }
    }
}
