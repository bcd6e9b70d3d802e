package dev.holdfast.lock.tck.internal.checks;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertTrue;
import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.failure;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.tck.Rule;
import dev.holdfast.lock.tck.internal.catalog.Exclusive;
import dev.holdfast.lock.tck.internal.catalog.Soak;
import dev.holdfast.lock.tck.internal.catalog.Title;
import dev.holdfast.lock.tck.internal.fixture.Action;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Describe;
import dev.holdfast.lock.tck.internal.fixture.JvmResources;
import dev.holdfast.lock.tck.internal.fixture.Task;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import dev.holdfast.lock.tck.internal.trial.LocalWaiters;
import dev.holdfast.lock.tck.internal.trial.ServerEntries;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

/** Checks that a client does not leak or pin threads, connections, memory or server entries. */
public interface ResourceChecks {
    int CALLERS = 20;

    @Test
    @Exclusive(inProcess = true)
    @Rule({"C5", "P5"})
    @Title("A closed client leaves no threads")
    default void C5_noThreadIsLeft(CheckContext ctx) throws Exception {
        ctx.assumeApplicable(!ctx.clock().isVirtual(), "on virtual time, the test clock owns the threads");
        // Start the threads that all clients share. Close this client, because its periodic probe could start another.
        TestClient first = ctx.newClient();
        exercise(ctx, first);
        first.close();
        Set<Thread> before = Thread.getAllStackTraces().keySet();
        for (int i = 0; i < ctx.rounds(2, 3); i++) {
            TestClient a = ctx.newClient();
            exercise(ctx, a);
            a.close();
        }
        try {
            ctx.timing()
                    .waitUntil(
                            "the threads of closed clients end",
                            Duration.ofSeconds(8),
                            () -> JvmResources.clientThreadsExcept(before).isEmpty());
        } catch (AssertionError e) {
            Set<Thread> alive = JvmResources.clientThreadsExcept(before);
            Map<List<StackTraceElement>, String> stacks = new LinkedHashMap<>();
            for (Thread thread : alive) {
                stacks.computeIfAbsent(
                        List.of(thread.getStackTrace()), stack -> Describe.stack(thread.getName(), stack));
            }
            throw failure(
                    "%s; these threads are still alive: %s%s",
                    e.getMessage(), JvmResources.sortedNames(alive), String.join("", stacks.values()));
        }
    }

    /** Makes a client do everything that might start a thread. */
    private static void exercise(CheckContext ctx, TestClient a) throws Exception {
        String x = ctx.newLockName();
        Lease held = a.assertAcquires(ctx.request(x));
        held.onLost(loss -> {});
        Task<Object> waiter = ctx.startTask("a waiter", () -> {
            a.assertReleases(a.assertAcquiresWithin(Duration.ofSeconds(5), ctx.request(x), "it is released"));
            return x;
        });
        // Long enough for a renewal.
        ctx.sleep(ctx.lease().multipliedBy(3).dividedBy(8));
        a.assertReleases(held);
        waiter.get(Duration.ofSeconds(6));
    }

    @Test
    @Rule({"P5", "R7", "W5"})
    @Title("Waiting virtual threads do not pin their carriers")
    default void P5_waitingVirtualThreadsDoNotPinTheirCarriers(CheckContext ctx) throws Exception {
        ctx.assumeApplicable(!ctx.clock().isVirtual(), "virtual threads need real time");
        int version = Runtime.version().feature();
        ctx.assumeApplicable(version >= 21, "Java " + version + " has no virtual threads");
        TestClient a = ctx.newClient();
        List<TestClient> clients = List.of(ctx.newClient(), ctx.newClient(), ctx.newClient(), ctx.newClient());
        String x = ctx.newLockName();
        Lease held = a.assertAcquires(ctx.requestWithDefaultLease(x));
        List<CompletableFuture<Void>> waiters = new ArrayList<>();
        for (int i = 0; i < 100; i++) {
            TestClient client = clients.get(i % clients.size());
            waiters.add(onVirtualThread(() -> client.assertReleases(client.assertAcquiresWithin(
                    Duration.ofSeconds(30),
                    ctx.request(x),
                    "a hundred virtual threads wait for it and release it at once"))));
        }
        ctx.sleep(Duration.ofMillis(300));
        // This thread gets a carrier only if no waiter pins one. Any thread may release a lease.
        long from = ctx.now();
        CompletableFuture<Void> release = onVirtualThread(() -> a.assertReleases(held));
        ctx.timing()
                .waitUntil(
                        "a virtual thread runs while a hundred others wait",
                        CheckContext.RESPONSE_LIMIT,
                        release::isDone);
        release.get();
        CompletableFuture<Void> all = CompletableFuture.allOf(waiters.toArray(CompletableFuture<?>[]::new));
        ctx.timing().waitUntil("all 100 virtual threads get the lock", Duration.ofSeconds(10), all::isDone);
        all.get();
        ctx.log("a hundred virtual threads took " + Describe.duration(ctx.since(from)));
    }

    private static CompletableFuture<Void> onVirtualThread(Action body) throws Exception {
        CompletableFuture<Void> done = new CompletableFuture<>();
        Runnable task = () -> {
            try {
                body.run();
                done.complete(null);
            } catch (Exception | AssertionError e) {
                done.completeExceptionally(e);
            }
        };
        Thread.class.getMethod("startVirtualThread", Runnable.class).invoke(null, task);
        return done;
    }

    @Test
    @Exclusive
    @Rule("C5")
    @Title("A closed client leaves no entries on the servers")
    default void C5_noEntryIsLeftOnTheServers(CheckContext ctx) throws Exception {
        long before = ctx.servers().countEntries();
        TestClient a = ctx.newClient().watchReleases();
        TestClient b = ctx.newClient();
        List<Task<Object>> waiters = new ArrayList<>();
        for (String x : ctx.newLockNames(10)) {
            a.assertAcquires(ctx.requestWithDefaultLease(x));
            waiters.add(
                    LocalWaiters.start(ctx, b, () -> b.tryAcquire(ctx.request(x).waitUpTo(Duration.ofSeconds(60)))));
        }
        // These round trips let the last waiter subscribe or queue.
        b.warmUp();
        b.close();
        a.close();
        for (Task<Object> waiter : waiters) {
            waiter.assertEndsWithin(Duration.ofSeconds(5));
        }
        long left = ServerEntries.awaitBaseline(ctx, before, Duration.ofSeconds(3));
        assertTrue(left == 0, "both clients are closed, and the servers have %d entries left", left);
    }

    @Test
    @Rule("C5")
    @Title("A closed client leaves no connections")
    default void C5_noConnectionIsLeft(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient();
        int open = a.route().connections();
        exercise(ctx, a);
        ctx.assumeApplicable(
                a.route().connections() > 0,
                "the client keeps no connection between requests (%d after opening)".formatted(open));
        a.close();
        ctx.timing()
                .waitUntil(
                        "the connections of a closed client are closed",
                        Duration.ofSeconds(3),
                        () -> a.route().connections() == 0);
    }

    @Test
    @Exclusive(inProcess = true)
    @Rule("C7")
    @Title("Library threads are daemon threads")
    default void C7_libraryThreadsAreDaemons(CheckContext ctx) throws Exception {
        ctx.assumeApplicable(!ctx.clock().isVirtual(), "on virtual time, the test clock owns the threads");
        Set<Thread> before = Thread.getAllStackTraces().keySet();
        TestClient a = ctx.newClient();
        exercise(ctx, a);
        // A short-lived thread, such as one that shuts down an earlier client, does not keep the JVM alive.
        long limit = ctx.now() + Duration.ofSeconds(3).toNanos();
        Set<String> live = nonDaemonThreads(before);
        while (!live.isEmpty() && ctx.now() - limit < 0) {
            ctx.sleep(Duration.ofMillis(20));
            live = nonDaemonThreads(before);
        }
        assertTrue(live.isEmpty(), "these threads prevent the JVM from exiting: %s", live);
    }

    private static Set<String> nonDaemonThreads(Set<Thread> before) {
        return JvmResources.clientThreadsExcept(before).stream()
                .filter(t -> !t.isDaemon())
                .map(Thread::getName)
                .collect(Collectors.toCollection(TreeSet::new));
    }

    @Test
    @Exclusive
    @Rule("C8")
    @Title("Idle locks use no server memory")
    default void C8_idleLocksUseNoServerMemory(CheckContext ctx) throws Exception {
        long before = ctx.servers().countEntries();
        TestClient a = ctx.newClient();
        TestClient b = ctx.newClient();
        int rounds = ctx.rounds(100, 5000);
        for (String x : ctx.newLockNames(rounds)) {
            Lease held = a.assertAcquires(ctx.request(x));
            if (rounds <= 100) {
                b.assertBusyOrUnavailable(ctx.request(x).waitUpTo(Duration.ofMillis(1)), "A holds it");
            }
            a.assertReleases(held);
        }
        // A request that B gave up may be granted late, and its lock may then stay until it expires (X4).
        long left = ServerEntries.awaitBaseline(ctx, before, ctx.serverExpiry().plusSeconds(3));
        assertTrue(
                left == 0, "%d locks were acquired and released, and the servers have %d entries left", rounds, left);
    }

    @Test
    @Exclusive(inProcess = true)
    @Soak
    @Rule("C8")
    @Title("Idle locks use no client memory")
    default void C8_idleLocksUseNoClientMemory(CheckContext ctx) throws Exception {
        LockClient locks = ctx.newClient().lockClient();
        int names = ctx.rounds(500, 3_000);
        String tail = "-".repeat(990);
        acquireAndReleaseLocks(ctx, locks, 200, "warm-up" + tail);
        long limit = 100_000 + names * 400L;
        long growth = medianGrowth(ctx, locks, names, tail, limit);
        if (growth >= limit) {
            // A leak grows again. A pool, a cache of fixed size or a busy JVM does not.
            growth = medianGrowth(ctx, locks, names, tail, limit);
        }
        assertTrue(
                growth < limit,
                "for every %d locks with 1000-character names that were acquired and released, the heap has grown by %d bytes",
                names,
                growth);
    }

    /** Returns the median heap growth of three rounds, because JVM activity can disturb a single measurement. */
    private static long medianGrowth(CheckContext ctx, LockClient locks, int names, String tail, long limit)
            throws Exception {
        List<Long> grown = new ArrayList<>();
        long before = JvmResources.usedHeap();
        for (int round = 0; round < 3; round++) {
            acquireAndReleaseLocks(ctx, locks, names, tail);
            long now = settledHeap(ctx, before + limit);
            grown.add(now - before);
            before = now;
        }
        grown.sort(null);
        return grown.get(1);
    }

    private static void acquireAndReleaseLocks(CheckContext ctx, LockClient locks, int count, String tail)
            throws Exception {
        List<Task<Object>> callers = new ArrayList<>();
        for (int caller = 0; caller < CALLERS; caller++) {
            callers.add(ctx.startTask("a caller", () -> {
                for (int i = 0; i < count / CALLERS; i++) {
                    String x = ctx.newLockName() + tail;
                    // The wait lets the client retry while its connection pool is exhausted.
                    Lease lease = locks.tryAcquire(
                                    ctx.request(x).waitUpTo(ctx.harness().recovery()))
                            .orElseThrow(() -> failure("an unused lock is busy: %s", x));
                    lease.release();
                }
                return tail;
            }));
        }
        for (Task<Object> caller : callers) {
            caller.get(Duration.ofMinutes(5));
        }
    }

    /** Returns the heap size once it is below the limit, or after 3 s. Client libraries keep sent data for a moment. */
    private static long settledHeap(CheckContext ctx, long limit) throws InterruptedException {
        long from = ctx.now();
        long now = JvmResources.usedHeap();
        while (now >= limit && ctx.since(from).compareTo(Duration.ofSeconds(3)) < 0) {
            ctx.sleep(Duration.ofSeconds(1));
            now = JvmResources.usedHeap();
        }
        return now;
    }
}
