package dev.holdfast.spring.internal.tick;

import dev.holdfast.lock.HoldModel;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.Scope;
import dev.holdfast.lock.internal.hooks.Mark;
import dev.holdfast.spring.internal.method.LockedMethod;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.ProxyMethodInvocation;

/** The tick of one call by the scheduler, which all attempts of a {@code @Retryable} share. Thread-safe. */
public final class Tick {
    /** The tick of any other call, which claims no mark. */
    public static final Tick NONE = new Tick(null, Instant.MIN, Clock.systemUTC(), new DefaultRetry());

    private static final String ATTRIBUTE = Tick.class.getName();

    /** A mark that needs a connection could exhaust the application's pool if it lasted until the next tick. */
    private static final Duration MARK_ON_CONNECTION = Duration.ofSeconds(15);

    private record Claim(Mark mark, Lease lease) {}

    private final @Nullable Cron cron;
    private final Instant time;
    private final Clock clock;
    private final DefaultRetry defaultRetry;
    private final AtomicReference<@Nullable Claim> claim = new AtomicReference<>();
    private volatile boolean begun;

    Tick(@Nullable Cron cron, Instant time, Clock clock, DefaultRetry defaultRetry) {
        this.cron = cron;
        this.time = time;
        this.clock = clock;
        this.defaultRetry = defaultRetry;
    }

    public static Tick of(MethodInvocation call) {
        return call instanceof ProxyMethodInvocation proxied && proxied.getUserAttribute(ATTRIBUTE) instanceof Tick tick
                ? tick
                : NONE;
    }

    public void attachTo(ProxyMethodInvocation call) {
        call.setUserAttribute(ATTRIBUTE, this);
    }

    /** Returns whether the call needs a mark. Within one process, the other "instances" would be cached test contexts. */
    public boolean needsMark(LockedMethod method) {
        return cron != null && !begun && method.client().declared().scope() != Scope.PROCESS;
    }

    /**
     * Claims the mark if the call needs one, which blocks. {@link #begin} or {@link #giveBack} must follow.
     *
     * @return the requests for the job's locks, or empty if another call has the tick
     */
    public Optional<List<LockRequest>> claim(LockedMethod method, List<LockRequest> requests)
            throws InterruptedException {
        if (!needsMark(method)) {
            return Optional.of(requests);
        }
        long startedAtNanos = System.nanoTime();
        Duration retry = Collections.max(List.of(method.retryTime(), defaultRetry.at(clock.instant())));
        Mark mark = new Mark(requests.get(0).name());
        LockClient client = method.client();
        Optional<Lease> lease;
        try {
            lease = client.tryAcquire(request(client, requests).owner(mark).retryFor(retry));
        } catch (LockException e) {
            defaultRetry.failed(clock.instant());
            throw e;
        }
        defaultRetry.responded();
        lease.ifPresent(granted -> claim.set(new Claim(mark, granted)));
        return lease.map(granted -> retrying(requests, retry.minusNanos(System.nanoTime() - startedAtNanos)));
    }

    private LockRequest request(LockClient client, List<LockRequest> locks) {
        Cron schedule = Objects.requireNonNull(cron);
        Instant now = clock.instant();
        // An @Async call can wait for its thread until the mark of its own tick has ended.
        Instant tick = schedule.latest(time, now);
        return LockRequest.of(schedule.markName(
                        tick, locks.stream().map(LockRequest::name).toList()))
                .holdAtLeast(
                        client.declared().hold() == HoldModel.CONNECTION
                                ? MARK_ON_CONNECTION
                                : schedule.markTime(tick, now))
                .ignoreTransactions();
    }

    /** The other instances have skipped the tick, so the job's lock gets the rest of the time. A group cannot retry. */
    private static List<LockRequest> retrying(List<LockRequest> requests, Duration rest) {
        LockRequest first = requests.get(0);
        return requests.size() == 1 && first.waitLimit().orElseThrow().isZero()
                ? List.of(first.retryFor(rest.isNegative() ? Duration.ZERO : rest))
                : requests;
    }

    /** Leaves the mark to its minimum hold time, because the job is about to run. Does not block. */
    public void begin() {
        Claim held = claim.getAndSet(null);
        if (held != null) {
            begun = true;
            held.mark().keep();
            var unused = held.lease().releaseAsync();
        }
    }

    /** Frees the mark unless the job has begun, so that a later instance can run the tick. Blocks. */
    public void giveBack() {
        Claim held = claim.getAndSet(null);
        if (held != null) {
            held.lease().close();
        }
    }
}
