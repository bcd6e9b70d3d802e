package dev.holdfast.lock.tck.internal.nemesis;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.failure;

import dev.holdfast.lock.FencedResource;
import dev.holdfast.lock.Fencing;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.StaleTokenException;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Describe;
import dev.holdfast.lock.tck.internal.fixture.Violation;
import dev.holdfast.lock.tck.process.History;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.OptionalLong;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * Checks the workers' observations for overlapping holds, token regressions, lost updates and late calls. Thread-safe.
 */
public final class HistoryChecker {
    private static final int RECENT_LINES = 30;
    /** Longer than any hold, including stalls of the machine. */
    private static final Duration RETENTION = Duration.ofSeconds(30);

    private final CheckContext ctx;
    private final History history = new History();
    private final Queue<String> violations = new ConcurrentLinkedQueue<>();
    private final Set<Property> violated = ConcurrentHashMap.newKeySet();
    private final Deque<String> recentLines = new ArrayDeque<>();
    private final boolean ordered;
    private final Duration slack;
    private final AtomicInteger grants = new AtomicInteger();
    private final AtomicInteger busy = new AtomicInteger();
    private final AtomicInteger failed = new AtomicInteger();

    /** Creates a checker; {@code slack} is the time by which a call may exceed its limit. */
    public HistoryChecker(CheckContext ctx, Duration slack) {
        this.slack = slack;
        this.ctx = ctx;
        ordered = ctx.effective().fencing().compareTo(Fencing.ORDERED) >= 0;
    }

    /** Adds all holds to the report. */
    public void includeInReport() {
        ctx.events().include(history);
    }

    /** Discards all but the newest hold of each lock. */
    public void compact() {
        history.forget(ctx.now());
    }

    /** A lock and the fenced counter that its holders increment. */
    public static final class Counter {
        private final String name;
        private final FencedResource fence;
        /** Odd during a revocation. An attempt that overlaps a revocation may not really hold the lock. */
        private final AtomicInteger revocations = new AtomicInteger();

        private int value;
        private int updates;

        Counter(String name) {
            this.name = name;
            fence = FencedResource.inMemory(name);
        }

        String name() {
            return name;
        }

        int revocations() {
            return revocations.get();
        }

        void toggleRevocation() {
            revocations.incrementAndGet();
        }
    }

    /** One acquisition attempt of a worker, and the resulting hold. */
    public final class AcquireCall {
        private final String worker;
        private final Counter counter;
        private final int revocations;
        private final long requestedAt = ctx.now();
        private int valueRead = -1;

        AcquireCall(String worker, Counter counter) {
            this.worker = worker;
            this.counter = counter;
            revocations = counter.revocations();
        }

        private boolean isUnaffectedByRevocation() {
            return revocations % 2 == 0 && counter.revocations() == revocations;
        }

        void ended(Duration wait) {
            long now = ctx.now();
            Duration limit = wait.plus(ctx.operationTimeout()).plus(slack);
            Duration took = Duration.ofNanos(now - requestedAt);
            if (took.compareTo(limit.plus(ctx.clock().stalls(requestedAt, now))) > 0) {
                recordViolation(
                        Property.PROGRESS,
                        "%s waited %s for %s, and the limit is %s",
                        worker,
                        Describe.duration(took),
                        counter.name,
                        Describe.duration(limit));
            }
        }

        void granted(Lease lease) {
            long now = ctx.now();
            grants.incrementAndGet();
            note(worker + " acquired " + lease);
            if (isUnaffectedByRevocation()) {
                OptionalLong token = ordered ? lease.findToken() : OptionalLong.empty();
                history.granted(worker, counter.name, lease.id(), token, requestedAt, now);
            }
            access(lease, () -> valueRead = counter.value);
        }

        /** Returns whether the lease is held, and records that in the history. */
        boolean holds(Lease lease) {
            long now = ctx.now();
            if (!lease.isHeld()) {
                return false;
            }
            if (isUnaffectedByRevocation()) {
                history.held(lease.id(), now);
            }
            return true;
        }

        /** Increments the value read at the grant, even if the lease has expired meanwhile. */
        void update(Lease lease) {
            if (valueRead < 0) {
                return;
            }
            access(lease, () -> {
                counter.value = valueRead + 1;
                counter.updates++;
            });
        }

        private void access(Lease lease, FencedResource.Action<RuntimeException> action) {
            if (!ordered) {
                return;
            }
            try {
                counter.fence.admit(lease, action);
            } catch (StaleTokenException e) {
                note(worker + " is fenced off: " + e.getMessage());
                if (holds(lease) && isUnaffectedByRevocation()) {
                    recordViolation(
                            Property.TOKEN_ORDER,
                            "%s holds %s, but the fenced resource rejects its token: %s;"
                                    + " holds overlap, or tokens do not rise",
                            worker,
                            Describe.lease(lease),
                            e.getMessage());
                }
            }
        }

        void released(Lease lease, Object outcome) {
            note(worker + " released " + lease + ": " + outcome);
        }
    }

    public void recordBusy() {
        busy.incrementAndGet();
    }

    public void failed(String worker, Exception e) {
        failed.incrementAndGet();
        note(worker + " failed: " + e.getMessage());
    }

    public void recordViolation(Property property, String text, @Nullable Object... args) {
        violated.add(property);
        violations.add(String.valueOf(failure(text, args).getMessage()));
    }

    public void note(String text) {
        String line = "%.3f ms  %s".formatted(ctx.now() / 1e6, text);
        synchronized (recentLines) {
            recentLines.add(line);
            if (recentLines.size() > RECENT_LINES) {
                recentLines.remove();
            }
        }
    }

    public int grants() {
        return grants.get();
    }

    /** Returns the violations found so far. */
    public List<String> violations() {
        if (violations.addAll(history.violations())) {
            violated.add(Violation.brokenBy(history));
        }
        history.forget(ctx.now() - RETENTION.toNanos());
        return List.copyOf(violations);
    }

    /** Also checks the counters for lost updates. Call it after all workers have stopped. */
    public List<String> violations(List<Counter> counters) {
        for (Counter counter : counters) {
            if (counter.value != counter.updates) {
                recordViolation(
                        Property.EXCLUSION,
                        "%d updates of the counter of %s were accepted, but its value is %d",
                        counter.updates,
                        counter.name,
                        counter.value);
            }
        }
        return violations();
    }

    /** Returns the properties that the violations found so far break. */
    Set<Property> violated() {
        return violated;
    }

    public List<String> recentLines() {
        synchronized (recentLines) {
            return List.copyOf(recentLines);
        }
    }

    @Override
    public String toString() {
        return grants + " grants, " + busy + " busy responses, " + failed + " failed attempts";
    }
}
