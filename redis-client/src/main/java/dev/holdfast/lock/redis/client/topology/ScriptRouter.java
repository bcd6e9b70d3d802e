package dev.holdfast.lock.redis.client.topology;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.redis.client.Classes;
import dev.holdfast.lock.redis.client.HashSlots;
import dev.holdfast.lock.redis.client.RedisConnector.Outcome;
import dev.holdfast.lock.redis.client.RedisConnector.Reply;
import dev.holdfast.lock.redis.client.RedisErrors;
import dev.holdfast.lock.redis.client.RedisScript;
import dev.holdfast.lock.redis.client.ScriptRunner;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.BackendException.Kind;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Backoff;
import dev.holdfast.lock.spi.support.Deadlines;
import java.lang.invoke.MethodHandles;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.stream.IntStream;

/**
 * Sends each script to the primary of its first key, and repeats it elsewhere only if it is known to have had no effect.
 * This class is thread-safe.
 */
final class ScriptRouter implements ScriptRunner {
    /** The pause after TRYAGAIN, and between redirects while members disagree. */
    private static final Backoff PAUSES = new Backoff(Duration.ofMillis(2), Duration.ofMillis(50));

    /** An outdated route to a migrating slot takes MOVED and then ASK. */
    private static final int REDIRECTS_WITHOUT_PAUSE = 2;

    /** How long after its deadline a connector may return. */
    private static final long TOLERANCE = Duration.ofMillis(100).toNanos();

    /** How long a batch waits for migrations in total. A stuck one would otherwise delay the renewals of other locks. */
    private static final long BATCH_PATIENCE = Duration.ofMillis(50).toNanos();

    static {
        Classes.initialize(MethodHandles.lookup(), Redirect.class);
    }

    private final Router router;
    private final NodeScripts scripts;
    private final TimeSource time;

    ScriptRouter(Router router, NodeScripts scripts, TimeSource time) {
        this.router = router;
        this.scripts = scripts;
        this.time = time;
    }

    @Override
    public Reply run(RedisScript script, long deadline, byte[]... call) throws BackendException, InterruptedException {
        // The rest of the time is for a one-key release, which follows a handoff that cannot run.
        return run(script, call, deadline - (deadline - time.nanoTime()) / 2, deadline);
    }

    private Reply run(RedisScript script, byte[][] call, long migrationDeadline, long deadline)
            throws BackendException, InterruptedException {
        int slot = HashSlots.slot(call[0]);
        InetSocketAddress server = router.ownerOf(slot, deadline);
        boolean asking = false;
        for (int failures = 1; ; failures++) {
            Reply reply;
            try {
                reply = scripts.run(router.nodes().get(server), script, asking, call, deadline);
            } catch (BackendException e) {
                Redirect redirect = Redirect.parse(RedisErrors.errorResponse(e), server);
                if (redirect != null) {
                    follow(redirect, e, failures, deadline);
                } else if (!isMigrating(e)) {
                    awaitOtherOwner(slot, server, e, deadline);
                } else if (!pause(failures, migrationDeadline)) {
                    throw RedisErrors.notSent(
                            "The Cluster",
                            "slot " + slot + " is migrating (TRYAGAIN); finish the migration if it is stuck",
                            e);
                }
                asking = redirect != null && !redirect.permanent();
                server = redirect != null ? redirect.target() : router.ownerOf(slot, deadline);
                continue;
            }
            if (!asking && !router.isPrimary(server)) {
                throw replaced(server, script);
            }
            return reply;
        }
    }

    /**
     * A script with several keys cannot start while its slot migrates, unless one server has all of them. It then fails
     * if it uses a key that it has deleted, which the provider's scripts do only before they grant or release.
     */
    private static boolean isMigrating(BackendException failure) {
        String error = RedisErrors.errorResponse(failure);
        return error.startsWith("TRYAGAIN") || error.contains("non local key");
    }

    private void follow(Redirect redirect, BackendException cause, int failures, long deadline)
            throws BackendException, InterruptedException {
        if (redirect.permanent()) {
            router.moved(redirect);
        }
        if (failures > REDIRECTS_WITHOUT_PAUSE && !pause(failures, deadline)) {
            throw RedisErrors.notSent(
                    "The Cluster",
                    "slot " + redirect.slot() + " was migrating or changing its primary until the deadline",
                    cause);
        }
    }

    /** Returns if the slot turns out to have another owner and the request had no effect. Otherwise throws. */
    private void awaitOtherOwner(int slot, InetSocketAddress server, BackendException failure, long deadline)
            throws BackendException, InterruptedException {
        if (!failure.isTransient()) {
            throw failure;
        }
        if (failure.kind() == Kind.UNCLEAR) {
            router.refreshSoon();
            throw failure;
        }
        if (router.isPrimary(server)) {
            router.refreshAndWait(deadline);
        } else {
            router.refreshSoon();
        }
        InetSocketAddress owner = router.ownerOf(slot, deadline);
        if (owner.equals(server) || !pause(1, deadline)) {
            throw failure;
        }
    }

    /** Returns false, without a pause, if too little time is left for another request. */
    private boolean pause(int failures, long deadline) throws InterruptedException {
        long now = time.nanoTime();
        long pause = PAUSES.jitteredNanos(failures);
        if (deadline - now < 2 * pause) {
            return false;
        }
        time.await(new CompletableFuture<>(), now + pause);
        return true;
    }

    /** The new primary may lack the effect of a request that its predecessor confirmed, or may have received it. */
    private static BackendException replaced(InetSocketAddress server, RedisScript script) {
        return new BackendException(
                Kind.UNCLEAR,
                LockOptions.show(server) + " ceased to be the primary during " + script + "; the outcome is unknown",
                null);
    }

    @Override
    public List<Outcome> runEach(RedisScript script, List<byte[][]> calls, long deadline) throws InterruptedException {
        Batch batch = new Batch(script, calls, deadline);
        Map<InetSocketAddress, List<Integer>> byServer = new LinkedHashMap<>();
        for (int i = 0; i < calls.size(); i++) {
            try {
                InetSocketAddress owner = router.ownerOf(HashSlots.slot(calls.get(i)[0]), deadline);
                byServer.computeIfAbsent(owner, server -> new ArrayList<>()).add(i);
            } catch (BackendException e) {
                batch.outcomes.set(i, new Outcome(null, e));
            }
        }
        batch.run(byServer);
        return batch.results();
    }

    /** The calls of one {@link #runEach}. */
    private final class Batch {
        private final RedisScript script;
        private final List<byte[][]> calls;
        private final long deadline;
        private final long migrationDeadline;
        private final AtomicReferenceArray<Outcome> outcomes;

        Batch(RedisScript script, List<byte[][]> calls, long deadline) {
            this.script = script;
            this.calls = calls;
            this.deadline = deadline;
            migrationDeadline = Deadlines.earlier(time.nanoTime() + BATCH_PATIENCE, deadline);
            outcomes = new AtomicReferenceArray<>(calls.size());
        }

        /** Uses the servers concurrently, so that a silent one does not use up the time of the others. */
        void run(Map<InetSocketAddress, List<Integer>> byServer) throws InterruptedException {
            List<CompletableFuture<?>> running = new ArrayList<>();
            for (var part : byServer.entrySet()) {
                if (byServer.size() == 1) {
                    runOn(part.getKey(), part.getValue());
                } else {
                    running.add(Queries.start(time, () -> runOn(part.getKey(), part.getValue())));
                }
            }
            if (!running.isEmpty()) {
                time.await(CompletableFuture.allOf(running.toArray(CompletableFuture<?>[]::new)), deadline + TOLERANCE);
            }
        }

        private void runOn(InetSocketAddress server, List<Integer> indexes) throws InterruptedException {
            List<Outcome> received = send(server, indexes);
            if (!router.isPrimary(server)) {
                Outcome unknown = new Outcome(null, replaced(server, script));
                received = received.stream()
                        .map(outcome -> outcome.reply() == null ? outcome : unknown)
                        .toList();
            }
            for (int i = 0; i < indexes.size(); i++) {
                outcomes.set(indexes.get(i), received.get(i));
            }
            for (int index : indexes) {
                BackendException failure = outcomes.get(index).failure();
                if (failure != null) {
                    repeatIfRedirected(index, server, failure);
                }
            }
        }

        private List<Outcome> send(InetSocketAddress server, List<Integer> indexes) throws InterruptedException {
            try {
                return scripts.runEach(
                        router.nodes().get(server),
                        script,
                        indexes.stream().map(calls::get).toList(),
                        deadline);
            } catch (BackendException e) {
                return Collections.nCopies(indexes.size(), new Outcome(null, e));
            }
        }

        private void repeatIfRedirected(int index, InetSocketAddress server, BackendException failure)
                throws InterruptedException {
            if (Redirect.parse(RedisErrors.errorResponse(failure), server) != null || isMigrating(failure)) {
                try {
                    Reply reply = ScriptRouter.this.run(script, calls.get(index), migrationDeadline, deadline);
                    outcomes.set(index, new Outcome(reply, null));
                } catch (BackendException e) {
                    outcomes.set(index, new Outcome(null, e));
                }
            } else if (failure.isTransient()) {
                router.refreshSoon();
            }
        }

        List<Outcome> results() {
            Outcome late = new Outcome(null, RedisErrors.noReply("A primary", script.toString(), true, null));
            return IntStream.range(0, calls.size())
                    .mapToObj(outcomes::get)
                    .map(outcome -> outcome == null ? late : outcome)
                    .toList();
        }
    }
}
