package dev.holdfast.spring.internal.tick;

import dev.holdfast.lock.HoldModel;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.internal.hooks.Mark;
import dev.holdfast.spring.internal.method.LockedMethod;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/** Claims the mark of one tick for one set of locks, and then keeps it or gives it back. Thread-safe. */
public final class TickMark {
    /** A mark that needs a connection could exhaust the application's pool if it lasted until the next tick. */
    private static final Duration MARK_ON_CONNECTION = Duration.ofSeconds(15);

    private record Claim(Mark mark, Lease lease, Instant tick, TickLog log) {}

    /** Is null for a call that needs no mark. */
    private final Tick.@Nullable Due due;

    private final LockedMethod method;
    private final List<LockRequest> requests;
    private final AtomicReference<@Nullable Claim> claim = new AtomicReference<>();
    private volatile boolean begun;
    private volatile boolean blocked;

    TickMark(Tick.@Nullable Due due, LockedMethod method, List<LockRequest> requests) {
        this.due = due;
        this.method = method;
        this.requests = requests;
    }

    /** Returns whether {@link #claim} asks the servers. */
    public boolean isNeeded() {
        return due != null && !begun;
    }

    /**
     * Claims the mark if it is needed, which blocks. {@link #begin} or {@link #giveBack} must follow.
     *
     * @return the requests for the job's locks, or empty if another call has the tick
     */
    public Optional<List<LockRequest>> claim() throws InterruptedException {
        if (!isNeeded()) {
            return Optional.of(requests);
        }
        Tick.Due due = Objects.requireNonNull(this.due);
        CronJob job = due.job();
        Instant now = job.now();
        // An @Async call can wait for its thread until the mark of its own tick has ended.
        Instant tick = due.cron().latest(due.time(), now);
        Mark mark = new Mark(requests.get(0).name());
        LockRequest request = LockRequest.of(due.cron().markName(tick, names()))
                .holdAtLeast(
                        method.client().declared().hold() == HoldModel.CONNECTION
                                ? MARK_ON_CONNECTION
                                : due.cron().markTime(tick, now))
                .ignoreTransactions()
                .owner(mark);
        return job.retry().tryAcquire(method, request, job::now).map(grant -> {
            blocked = false;
            claim.set(new Claim(mark, grant.lease(), tick, job.log()));
            return retrying(grant.retryLeft());
        });
    }

    private List<String> names() {
        return requests.stream().map(LockRequest::name).toList();
    }

    /** The other instances have skipped the tick, so the job's lock gets the rest of the time. A group cannot retry. */
    private List<LockRequest> retrying(Duration rest) {
        LockRequest first = requests.get(0);
        return requests.size() == 1 && first.waitLimit().orElseThrow().isZero()
                ? List.of(first.retryFor(rest))
                : requests;
    }

    /** Leaves the mark to its minimum hold time, because the job is about to run. Does not block. */
    public void begin() {
        Claim held = claim.getAndSet(null);
        if (held != null) {
            begun = true;
            held.mark().keep();
            var unused = held.lease().releaseAsync();
            held.log().started(held.tick(), names());
        }
    }

    /** Reports that the call is skipped. If it has the mark, {@link #giveBack} reports the tick. Does not block. */
    public void skipped() {
        if (claim.get() != null) {
            blocked = true;
        } else if (isNeeded()) {
            method.log().skippedTick();
        } else {
            method.log().skipped(requests);
        }
    }

    /** Frees the mark unless the job has begun, so that a later instance can run the tick. Blocks. */
    public void giveBack() {
        Claim held = claim.getAndSet(null);
        if (held != null) {
            held.lease().close();
            if (blocked) {
                held.log().blocked(held.tick(), names());
            }
        }
    }
}
