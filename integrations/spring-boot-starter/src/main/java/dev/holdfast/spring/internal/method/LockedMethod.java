package dev.holdfast.spring.internal.method;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import java.lang.reflect.Method;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.core.env.Environment;
import org.springframework.util.function.SingletonSupplier;

/** Builds the lock requests for the calls of one annotated method, and refuses calls that cannot reenter a lock. */
public final class LockedMethod {
    private final Method method;
    private final Class<?> targetClass;
    private final MethodLog log;
    private final MethodSettings settings;
    private final boolean reactive;
    private final Supplier<LockClient> client;

    /** Reads the annotations, and throws an IllegalArgumentException if the method cannot be locked as annotated. */
    LockedMethod(Method method, Class<?> targetClass, Environment environment, ListableBeanFactory beans) {
        this.method = method;
        this.targetClass = targetClass;
        log = new MethodLog(method);
        settings = new AnnotationParser(method, targetClass, environment, beans).parse();
        reactive = MethodSignature.isReactive(method);
        client = SingletonSupplier.of(() -> settings.client().isEmpty()
                ? beans.getBean(LockClient.class)
                : beans.getBean(settings.client(), LockClient.class))::obtain;
    }

    /**
     * Returns a request for each distinct name, in the order in which {@link LockClient#acquireAll} takes locks. A name
     * that occurs in both modes is locked exclusively.
     */
    public List<LockRequest> requests(Object target, @Nullable Object[] arguments) {
        Map<String, NamedLock> byName = new TreeMap<>();
        for (NamedLock lock : settings.locks()) {
            for (String name : lock.name().evaluate(target, arguments)) {
                byName.merge(name, lock, (first, second) -> {
                    if (!first.durations().equals(second.durations())) {
                        throw new IllegalArgumentException(
                                "Lock \"" + name + "\" is requested twice with different settings");
                    }
                    return first.shared() ? second : first;
                });
            }
        }
        if (byName.isEmpty()) {
            throw new IllegalArgumentException(
                    "The name of " + describe(method) + " is an empty collection; a call needs at least one lock");
        }
        settings.checkNameCount(byName.size());
        return byName.entrySet().stream()
                .map(each -> each.getValue().request(each.getKey()))
                .map(request -> request.waitUpTo(settings.waitUpTo()).retryFor(settings.retryFor()))
                .map(request -> permits() > 1 ? request.permits(permits()) : request)
                .toList();
    }

    /** Refuses a call that would reenter a lock with another number of permits, and so could wait for its caller. */
    public void requireSamePermits(LockRequest request, int held) {
        if (permits() != held) {
            throw new IllegalArgumentException(
                    describe(method) + " has permits = " + permits()
                            + ", but its caller holds " + request.name() + " with permits = " + held
                            + "; give this method's lock another name, and stop the old instances before you deploy that change");
        }
    }

    /** Refuses an exclusive request of a caller that holds the lock shared, and so would wait for itself. */
    public void requireNoUpgrade(LockRequest request, boolean heldShared) {
        if (heldShared && !request.isShared()) {
            throw new IllegalStateException(describe(method) + " cannot upgrade the lock " + request.name()
                    + ": its caller or its transaction holds that lock with shared = true. Call it after the reading"
                    + " method and its transaction have ended, or lock exclusively from the start");
        }
    }

    /** Refuses shared locks on a client that is known to lack them. Opens no client, so a lazy bean stays lazy. */
    void checkBackend(ConfigurableListableBeanFactory beans) {
        if (!settings.hasSharedLock()) {
            return;
        }
        Stream<String> candidates = settings.client().isEmpty()
                ? Stream.of(beans.getBeanNamesForType(LockClient.class, true, false))
                : Stream.of(settings.client());
        if (!candidates.allMatch(beans::containsSingleton)) {
            return;
        }
        LockClient open = client();
        // A client that has not connected yet claims nothing, but gives no reason against shared locks.
        List<String> reasons = open.observations().stream()
                .filter(observation -> observation.contains("shared locks"))
                .toList();
        if (!open.guarantees().sharedLocks() && !(open.declared().sharedLocks() && reasons.isEmpty())) {
            throw LockedMethods.refusal(
                    method,
                    "shared = true needs shared locks, which " + open + " does not offer"
                            + (reasons.isEmpty() ? "" : " (" + String.join("; ", reasons) + ")")
                            + "; see docs/concepts.md#read-write-locks");
        }
    }

    public static String describe(Method method) {
        return method.getDeclaringClass().getName() + "." + method.getName();
    }

    public Method method() {
        return method;
    }

    public Class<?> targetClass() {
        return targetClass;
    }

    public MethodLog log() {
        return log;
    }

    public LockClient client() {
        return client.get();
    }

    public int permits() {
        return settings.permits();
    }

    public boolean skipIfBusy() {
        return settings.skipIfBusy();
    }

    public boolean statesWait() {
        return settings.statesWait();
    }

    /** Returns whether the method skips only a call that overlaps another, and the application has not said so. */
    boolean leavesMinimumHoldOpen() {
        return skipIfBusy() && isExclusive() && !settings.statesMinimumHold();
    }

    /** Returns how long a call retries in an outage. At most one of the two attributes is positive. */
    public Duration retryTime() {
        return settings.waitUpTo().plus(settings.retryFor());
    }

    /** Returns whether one of the method's locks admits only one holder. */
    public boolean isExclusive() {
        return permits() == 1 && !settings.locks().stream().allMatch(NamedLock::shared);
    }

    /** Returns false only if the annotations show that the other method has a lock which this one lacks. */
    boolean mayHoldLocksOf(LockedMethod other) {
        return other.settings.locks().stream()
                .allMatch(needed -> settings.locks().stream().anyMatch(held -> held.mayCover(needed)));
    }

    public boolean isFenced() {
        return settings.fenced();
    }

    /** Returns either "finish" or "cancel", or an empty text if the application has not chosen. */
    public String onCancel() {
        return settings.onCancel();
    }

    /** Returns the rest of the wait limit for a call that began at the given {@link System#nanoTime}. */
    public Duration remainingWait(long startedAtNanos) {
        long limitNanos = TimeUnit.NANOSECONDS.convert(settings.waitUpTo());
        return Duration.ofNanos(Math.max(0, limitNanos - (System.nanoTime() - startedAtNanos)));
    }

    public boolean isReactive() {
        return reactive;
    }

    public boolean returnsFuture() {
        return MethodSignature.returnsFuture(method);
    }

    public boolean returns(Class<?> type) {
        return method.getReturnType() == type;
    }
}
