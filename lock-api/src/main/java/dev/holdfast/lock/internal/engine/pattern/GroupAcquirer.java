package dev.holdfast.lock.internal.engine.pattern;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.internal.Names;
import dev.holdfast.lock.internal.engine.LockEngine;
import dev.holdfast.lock.internal.engine.request.RequestSpec;
import dev.holdfast.lock.internal.engine.request.RetryPolicy;
import dev.holdfast.lock.internal.engine.task.AsyncPools;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Deadlines;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Acquires several locks, all or none. A call waits for a lock only while it holds none with a later name, so groups
 * cannot deadlock. It takes the first lock alone, so that equal groups contend only for that one, and the others in
 * {@linkplain GroupRound rounds}.
 */
public final class GroupAcquirer {
    /** How long past the wait limit a failed call may wait for its releases, which keeps it within rule W2. */
    private static final long ROLLBACK_GRACE = Duration.ofMillis(200).toNanos();
    /** The least time that a failed call waits for its releases. */
    private static final long MIN_ROLLBACK_TIME = Duration.ofMillis(50).toNanos();
    /** The size of the round after a conflict. It then doubles, which keeps the wasted requests in proportion. */
    private static final int CAUTIOUS_ROUND = 8;
    /** The longest that a call without a wait gives another group's round to return a lock. */
    private static final long MAX_COURTESY = Duration.ofMillis(100).toNanos();

    private final LockEngine engine;
    private final TimeSource time;

    /** Creates an acquirer. */
    public GroupAcquirer(LockEngine engine) {
        this.engine = engine;
        this.time = engine.config().time();
    }

    /** Acquires all locks, by default waiting for 10 seconds in total. */
    public List<Lease> acquire(List<RequestSpec> requests) throws InterruptedException {
        return acquire(requests, false).orElseThrow();
    }

    /** Acquires all locks, by default without waiting. Returns empty if one of them stays busy. */
    public Optional<List<Lease>> tryAcquire(List<RequestSpec> requests) throws InterruptedException {
        return acquire(requests, true);
    }

    private Optional<List<Lease>> acquire(List<RequestSpec> requests, boolean emptyIfBusy) throws InterruptedException {
        List<RequestSpec> sorted = sortedByName(requests);
        sorted.forEach(engine::requireSupported);
        // An upgrade must fail before the wait for an earlier name.
        sorted.subList(1, sorted.size()).forEach(engine::requireNoUpgrade);
        long wait = sorted.stream()
                .mapToLong(request -> request.waitNanosOr(-1))
                .filter(nanos -> nanos >= 0)
                .min()
                .orElse(emptyIfBusy ? 0 : LockEngine.DEFAULT_WAIT);
        long startedAt = time.nanoTime();
        long deadline = startedAt + wait;
        List<Lease> leases = new ArrayList<>(sorted.size());
        boolean complete = false;
        // A short wait may take an operation timeout (rule W1).
        long limit = Deadlines.later(
                deadline + ROLLBACK_GRACE,
                new RetryPolicy(time, engine.config().operationTimeout(), startedAt, wait).firstResponseDeadline());
        try {
            long nextWait = wait;
            int roundSize = AsyncPools.REQUEST_THREADS;
            while (leases.size() < sorted.size()) {
                RequestSpec bounded = sorted.get(leases.size()).withWait(nextWait);
                Optional<Lease> lease = emptyIfBusy ? engine.tryAcquire(bounded) : Optional.of(engine.acquire(bounded));
                if (lease.isEmpty()) {
                    return Optional.empty();
                }
                leases.add(lease.get());
                long roundsStartedAt = time.nanoTime();
                boolean conflict = !acquireInRounds(sorted, leases, roundSize, deadline, limit);
                roundSize = CAUTIOUS_ROUND;
                long now = time.nanoTime();
                // Two overlapping rounds can each get a lock that the other needs. A short wait lets one of them win.
                nextWait = wait == 0 && conflict
                        ? Math.min(MAX_COURTESY, 2 * (now - roundsStartedAt))
                        : Math.max(0, deadline - now);
            }
            // An early lease can be lost during the wait for a later one.
            leases.forEach(Lease::ensureHeld);
            complete = true;
            return Optional.of(engine.kept().deliver(sorted, leases));
        } catch (InterruptedException e) {
            limit = time.nanoTime();
            throw e;
        } finally {
            if (!complete) {
                rollBack(leases, limit);
            }
        }
    }

    /** Adds the following locks to the leases, and returns false at the first conflict. A single last lock is left. */
    private boolean acquireInRounds(
            List<RequestSpec> sorted, List<Lease> leases, int firstSize, long deadline, long limit)
            throws InterruptedException {
        for (int size = firstSize;
                sorted.size() - leases.size() > 1;
                size = Math.min(2 * size, AsyncPools.REQUEST_THREADS)) {
            if (Deadlines.hasPassed(time, deadline)) {
                size = AsyncPools.REQUEST_THREADS;
            }
            GroupRound round = new GroupRound(
                    engine, sorted.subList(leases.size(), Math.min(sorted.size(), leases.size() + size)));
            boolean acquired;
            try {
                acquired = round.acquireInto(leases, deadline);
            } catch (Throwable e) {
                // The caller rolls them back with the others.
                leases.addAll(round.end());
                round.reportFailure(e);
                throw e;
            }
            if (!acquired) {
                rollBack(round.end(), limit);
                return false;
            }
        }
        return true;
    }

    private void rollBack(List<Lease> leases, long limit) {
        for (int i = 0; i < leases.size(); i++) {
            engine.handleOf(leases.get(i)).withhold();
        }
        long deadline = Deadlines.later(limit, time.nanoTime() + MIN_ROLLBACK_TIME);
        engine.releaseAll(leases, Deadlines.earlier(deadline, engine.config().operationDeadline()));
    }

    /** Releases the leases of a group concurrently, within one operation timeout. */
    public void release(List<Lease> leases) {
        if (leases.size() == 1) {
            leases.get(0).close();
        } else {
            engine.releaseAll(leases, engine.config().operationDeadline());
        }
    }

    private static List<RequestSpec> sortedByName(List<RequestSpec> requests) {
        if (requests.isEmpty()) {
            throw new IllegalArgumentException("A lock group needs at least one request");
        }
        Map<String, RequestSpec> byName = new TreeMap<>();
        for (RequestSpec request : requests) {
            request.requireConsistent();
            request.requireNoPermits("acquireAll()", "acquire the permit separately");
            if (request.retryNanos() > 0 && requests.size() > 1) {
                throw request.contradiction("retryFor()", "other locks", "use waitUpTo(), which also retries");
            }
            RequestSpec other = byName.put(request.name(), request);
            if (other != null && !other.equals(request)) {
                throw new IllegalArgumentException(
                        "Lock " + Names.quoted(request.name()) + " is requested twice with different settings");
            }
        }
        return List.copyOf(byName.values());
    }
}
