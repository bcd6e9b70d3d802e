package dev.holdfast.spring.internal.tick;

import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.Scope;
import dev.holdfast.spring.internal.method.LockedMethod;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.ProxyMethodInvocation;

/**
 * The tick of one call by the scheduler. Other advice can repeat that call: a retry with the same locks, or an aspect with
 * those of each tenant. Thread-safe.
 */
public final class Tick {
    /** The tick of any other call, which claims no mark. */
    public static final Tick NONE = new Tick(null);

    private static final String ATTRIBUTE = Tick.class.getName();

    /** A scheduled time of a job. */
    record Due(CronJob job, Cron cron, Instant time) {}

    private final @Nullable Due due;
    private final Map<List<String>, TickMark> marks = new ConcurrentHashMap<>();

    Tick(@Nullable Due due) {
        this.due = due;
    }

    public static Tick of(MethodInvocation call) {
        return call instanceof ProxyMethodInvocation proxied && proxied.getUserAttribute(ATTRIBUTE) instanceof Tick tick
                ? tick
                : NONE;
    }

    public void attachTo(ProxyMethodInvocation call) {
        call.setUserAttribute(ATTRIBUTE, this);
    }

    /** Returns the mark for these locks. Within one process, the other "instances" would be cached test contexts. */
    public TickMark markFor(LockedMethod method, List<LockRequest> requests) {
        if (due == null || method.client().declared().scope() == Scope.PROCESS) {
            return new TickMark(null, method, requests);
        }
        return marks.computeIfAbsent(
                requests.stream().map(LockRequest::name).toList(), names -> new TickMark(due, method, requests));
    }
}
