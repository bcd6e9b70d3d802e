package dev.holdfast.spring;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.Option;
import dev.holdfast.spring.internal.connection.HoldfastProperties;
import dev.holdfast.spring.internal.name.NameExpression;
import dev.holdfast.spring.internal.name.NameParser;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.BeanFactoryUtils;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.convert.DurationStyle;
import org.springframework.core.KotlinDetector;
import org.springframework.core.MethodParameter;
import org.springframework.core.ReactiveAdapterRegistry;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.core.env.Environment;
import org.springframework.scheduling.annotation.Async;
import org.springframework.util.function.SingletonSupplier;

/** The validated and merged {@link DistributedLock} annotations of one method. */
final class LockedMethod {
    private static final System.Logger LOGGER = System.getLogger(LockedMethod.class.getPackageName());
    private static final Duration DEFAULT_WAIT = Duration.ofSeconds(10);
    private static final String FLUX = "reactor.core.publisher.Flux";
    private static final Set<String> REACTOR_TYPES = Set.of("reactor.core.publisher.Mono", FLUX);

    private final Method method;
    private final Environment environment;
    private final boolean skipIfBusy;
    private final int permits;
    private final boolean reactive;
    /** Either "finish" or "cancel", or empty if the application has not chosen. */
    private final String onCancel;

    private final @Nullable FencedMethod fenced;
    private final Duration wait;
    private final String clientName;
    private final Supplier<LockClient> client;
    private final List<Lock> locks = new ArrayList<>();
    private final SkippedCalls skipped = new SkippedCalls();
    private final AtomicBoolean warnedAboutEntities = new AtomicBoolean();
    private final AtomicBoolean warnedAboutCancellation = new AtomicBoolean();

    /** One name of an annotation, with that annotation's mode and durations. */
    private record Lock(
            NameExpression name,
            boolean shared,
            Optional<Duration> lease,
            Optional<Duration> holdAtLeast,
            Optional<Duration> maxHold) {
        LockRequest request(String evaluatedName) {
            LockRequest request = LockRequest.of(evaluatedName).awaitOnClose();
            request = shared ? request.shared() : request;
            request = lease.map(request::lease).orElse(request);
            request = holdAtLeast.map(request::holdAtLeast).orElse(request);
            return maxHold.map(request::maxHold).orElse(request);
        }

        List<Optional<Duration>> durations() {
            return List.of(lease, holdAtLeast, maxHold);
        }
    }

    /** Reads the annotations, and throws an IllegalArgumentException if the method cannot be locked as annotated. */
    LockedMethod(
            Method method,
            Class<?> targetClass,
            List<DistributedLock> annotations,
            Environment environment,
            ListableBeanFactory beans) {
        this.method = method;
        this.environment = environment;
        skipIfBusy = common(annotations, "skipIfBusy", DistributedLock::skipIfBusy);
        permits = common(annotations, "permits", DistributedLock::permits);
        require(
                permits >= 1 && permits <= LockRequest.MAX_PERMITS,
                "permits = " + permits + " is invalid; use 1 to " + LockRequest.MAX_PERMITS);
        reactive = isReactive(method);
        checkSignature();
        onCancel = onCancel(common(annotations, "onCancel", each -> resolve(each.onCancel())));
        clientName = common(annotations, "client", each -> resolve(each.client()));
        client = client(clientName, beans);
        wait = annotations.stream()
                .flatMap(each -> duration("waitUpTo", each.waitUpTo(), LockRequest::waitUpTo).stream())
                .min(Comparator.naturalOrder())
                .orElse(skipIfBusy ? Duration.ZERO : DEFAULT_WAIT);
        Map<String, List<Optional<Duration>>> durationsByName = new HashMap<>();
        for (DistributedLock annotation : annotations) {
            require(annotation.name().length > 0, "it has no name");
            Optional<Duration> lease = duration("lease", annotation.lease(), LockRequest::lease);
            Optional<Duration> minimum = duration("holdAtLeast", annotation.holdAtLeast(), LockRequest::holdAtLeast);
            Optional<Duration> maximum = duration("maxHold", annotation.maxHold(), LockRequest::maxHold);
            require(
                    minimum.isEmpty() || maximum.isEmpty() || minimum.get().compareTo(maximum.get()) <= 0,
                    "holdAtLeast is longer than maxHold; shorten the first or raise the second");
            if (annotation.shared()) {
                require(permits == 1, "shared = true admits any number of readers; remove either shared or permits");
                require(
                        minimum.isEmpty(),
                        "holdAtLeast would not keep other readers out; remove either shared or holdAtLeast");
            }
            List<Optional<Duration>> durations = List.of(lease, minimum, maximum);
            for (String written : annotation.name()) {
                String name = resolve(written);
                require(
                        durationsByName.computeIfAbsent(name, key -> durations).equals(durations),
                        "its annotations give the name \"" + name + "\" different durations; remove one of them");
                NameParser parser = new NameParser(name, method, targetClass, beans);
                locks.add(new Lock(parser.parse(this::warn), annotation.shared(), lease, minimum, maximum));
            }
        }
        requireOneNameForPermits(durationsByName.size());
        if (common(annotations, "fenced", DistributedLock::fenced)) {
            checkFenced(targetClass);
            fenced = new FencedMethod(method, targetClass, new HoldfastProperties(environment), beans);
        } else {
            fenced = null;
        }
    }

    private void checkFenced(Class<?> targetClass) {
        boolean asynchronous = returnsFuture()
                || AnnotatedElementUtils.hasAnnotation(method, Async.class)
                || AnnotatedElementUtils.hasAnnotation(targetClass, Async.class);
        require(
                !reactive && !asynchronous,
                "fenced = true does not support reactive or asynchronous methods; move the lock and the transaction"
                        + " to a blocking method of another bean");
        require(
                permits == 1 && locks.stream().noneMatch(Lock::shared),
                "fenced = true admits one holder at a time; remove either fenced, or shared and permits");
        require(OptionalLibraries.JDBC, "fenced = true needs JDBC or JPA transactions; add spring-jdbc");
        require(
                OptionalLibraries.TRANSACTION_LISTENERS,
                "fenced = true cannot observe commits before Spring Framework 6.1; upgrade to Spring Boot 3.2 or newer");
    }

    private boolean returnsFuture() {
        return Future.class.isAssignableFrom(method.getReturnType()) || returns(CompletionStage.class);
    }

    /** Returns null unless the method is fenced. */
    @Nullable
    FencedMethod fenced() {
        return fenced;
    }

    void prepareFence() {
        if (fenced != null) {
            fenced.prepare();
        }
    }

    private String onCancel(String attribute) {
        require(
                !attribute.equals("finish") || !method.getReturnType().getName().equals(FLUX),
                "a Flux may never end, so onCancel cannot let it finish; return a Mono");
        String value = attribute.isEmpty()
                ? new HoldfastProperties(environment).onCancel().orElse("")
                : attribute;
        require(
                Set.of("", "finish", "cancel").contains(value),
                (attribute.isEmpty() ? "holdfast.on-cancel" : "onCancel") + " = \"" + value
                        + "\" is invalid; use finish or cancel");
        return value;
    }

    private void requireOneNameForPermits(int names) {
        if (permits > 1 && names > 1) {
            throw new IllegalArgumentException("permits = " + permits + " needs one name, but name has " + names
                    + " values; take the other locks in a nested method");
        }
    }

    /** Refuses a call that would reenter a lock with another number of permits, and so could wait for its caller. */
    void requireSamePermits(LockRequest request, int held) {
        if (permits != held) {
            throw new IllegalArgumentException(
                    describe(method) + " has permits = " + permits + ", but its caller holds " + request.name()
                            + " with permits = " + held + "; use the same value, or another name");
        }
    }

    /** Refuses an exclusive request of a caller that holds the lock shared, and so would wait for itself. */
    void requireNoUpgrade(LockRequest request, boolean heldShared) {
        if (heldShared && !request.isShared()) {
            throw new IllegalStateException(describe(method) + " cannot upgrade the lock " + request.name()
                    + ": its caller or its transaction holds that lock with shared = true. Call it after the reading"
                    + " method and its transaction have ended, or lock exclusively from the start");
        }
    }

    /** Refuses a call that cannot reenter a lock which its thread has taken without an annotation. */
    void requireSafeUnderThreadsHold(LockRequest request) {
        if (fenced != null || (returnsFuture() && !request.isShared())) {
            throw new IllegalStateException(describe(method) + " cannot reenter " + request + ", which its thread holds"
                    + " through reentrant() or asLock(): "
                    + (fenced != null
                            ? "the fence would not cover the caller's reads. Take the lock first in a method with fenced = true"
                            : "the returned future would run beside the caller. Release the lock before the call"));
        }
    }

    /** Refuses shared locks on a client that is known to lack them. Opens no client, so a lazy bean stays lazy. */
    void checkBackend(ConfigurableListableBeanFactory beans) {
        if (locks.stream().noneMatch(Lock::shared)) {
            return;
        }
        Stream<String> candidates = clientName.isEmpty()
                ? Stream.of(beans.getBeanNamesForType(LockClient.class, true, false))
                : Stream.of(clientName);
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
                            + "; remove shared, or use a backend that docs/shared-locks.md lists");
        }
    }

    static String describe(Method method) {
        return method.getDeclaringClass().getName() + "." + method.getName();
    }

    private String resolve(String text) {
        return environment.resolveRequiredPlaceholders(text);
    }

    private static <T> T common(
            List<DistributedLock> annotations, String name, Function<DistributedLock, T> attribute) {
        List<T> values = annotations.stream().map(attribute).distinct().toList();
        require(
                values.size() == 1,
                "its annotations differ in " + name + "; give them the same value, or lock in two nested methods");
        return values.get(0);
    }

    /** Checks the bean's name without creating the bean, which may have to wait for the database's initialization. */
    private static Supplier<LockClient> client(String name, ListableBeanFactory beans) {
        if (name.isEmpty()) {
            return SingletonSupplier.of(() -> beans.getBean(LockClient.class))::obtain;
        }
        Class<?> type = beans.containsBean(name) ? beans.getType(name, false) : Void.class;
        if (type != null && !type.isAssignableFrom(LockClient.class)) {
            throw new IllegalArgumentException("client = \"" + name + "\" is not a LockClient bean; use one of "
                    + List.of(
                            BeanFactoryUtils.beanNamesForTypeIncludingAncestors(beans, LockClient.class, true, false)));
        }
        return SingletonSupplier.of(() -> beans.getBean(name, LockClient.class))::obtain;
    }

    private void checkSignature() {
        require(
                (method.getModifiers() & (Modifier.PRIVATE | Modifier.STATIC | Modifier.FINAL)) == 0,
                "a Spring proxy cannot intercept a private, static or final method; make it public and non-final");
        Class<?> type = method.getReturnType();
        if (KotlinDetector.isSuspendingFunction(method)) {
            checkSuspending();
            return;
        }
        if (Future.class.isAssignableFrom(type) || CompletionStage.class.isAssignableFrom(type)) {
            require(
                    type == CompletableFuture.class
                            || type == CompletionStage.class
                            || (type == Future.class && AnnotatedElementUtils.hasAnnotation(method, Async.class)),
                    "the completion of a " + type.getSimpleName() + " cannot be observed; return a CompletableFuture");
        } else {
            require(
                    reactive || !isReactiveType(type),
                    "the reactive type " + type.getName() + " is not supported; return a Mono or a Flux");
        }
        require(
                !skipIfBusy || reactive || type == void.class || type == Optional.class,
                "skipIfBusy has no result to return; return void or an Optional");
    }

    private void checkSuspending() {
        require(
                OptionalLibraries.COROUTINES,
                "a suspending function needs kotlinx-coroutines-reactor and kotlin-reflect; add both dependencies");
        MethodParameter result = new MethodParameter(method, -1);
        Class<?> type = result.getParameterType();
        require(
                !isReactiveType(type) && !Future.class.isAssignableFrom(type),
                "a suspending function that returns a " + type.getSimpleName() + " ends before its work; return the"
                        + " value, or a Flux without suspend");
        require(
                !skipIfBusy || type == void.class || (type != Optional.class && result.isOptional()),
                "skipIfBusy has no result to return; return Unit or a nullable type");
    }

    private static boolean isReactiveType(Class<?> type) {
        return Flow.Publisher.class.isAssignableFrom(type)
                || ReactiveAdapterRegistry.getSharedInstance().getAdapter(type) != null;
    }

    /** Parses a duration, and lets the request's setter check its range. */
    private Optional<Duration> duration(
            String attribute, String written, BiFunction<LockRequest, Duration, LockRequest> setter) {
        String text = resolve(written);
        if (text.isEmpty()) {
            return Optional.empty();
        }
        require(!text.matches("0*[1-9]\\d*"), attribute + " needs a unit, such as " + text + "ms or " + text + "s");
        try {
            Duration duration = parseDuration(text);
            var unused = setter.apply(LockRequest.of(attribute), duration);
            return Optional.of(duration);
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException(attribute + " = \"" + text + "\" is invalid: " + e.getMessage(), e);
        }
    }

    /** Accepts the spellings of URIs, and those that only Spring Boot has, such as 0 and 500us. */
    private static Duration parseDuration(String text) {
        try {
            return Option.parseDuration(text);
        } catch (IllegalArgumentException expectedForm) {
            try {
                return DurationStyle.detectAndParse(text);
            } catch (IllegalArgumentException e) {
                throw expectedForm;
            }
        }
    }

    private static void require(boolean condition, String problem) {
        if (!condition) {
            throw new IllegalArgumentException(problem);
        }
    }

    private void warn(String problem) {
        LOGGER.log(System.Logger.Level.WARNING, "@DistributedLock on " + describe(method) + ": " + problem);
    }

    boolean finishesOnCancel() {
        return onCancel.equals("finish");
    }

    void warnAboutCancellation() {
        if (onCancel.isEmpty() && !warnedAboutCancellation.getAndSet(true)) {
            warn("the caller cancelled running work, so a request in flight may take effect after the lock is released."
                    + " Set onCancel = \"finish\" or holdfast.on-cancel=finish to let the work finish under its lock,"
                    + " or choose cancel to accept the risk. This warning is logged once per method");
        }
    }

    void logFailureAfterCancellation(Throwable failure) {
        LOGGER.log(System.Logger.Level.WARNING, describe(method) + " failed after its caller had cancelled", failure);
    }

    void warnAboutLoadedEntities() {
        if (!warnedAboutEntities.getAndSet(true)) {
            warn("the persistence context has entities that were loaded before the lock was acquired. JPA does not"
                    + " reload them, so changing one can overwrite the previous holder's update. Set"
                    + " spring.jpa.open-in-view=false, load entities only under the lock, or call"
                    + " EntityManager.refresh on them. This warning is logged once per method");
        }
    }

    /**
     * Returns a request for each distinct name, in the order in which {@link LockClient#acquireAll} takes locks. A name
     * that occurs in both modes is locked exclusively.
     */
    List<LockRequest> requests(Object target, @Nullable Object[] arguments) {
        Map<String, Lock> byName = new TreeMap<>();
        for (Lock lock : locks) {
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
        requireOneNameForPermits(byName.size());
        return byName.entrySet().stream()
                .map(each -> each.getValue().request(each.getKey()).waitUpTo(wait))
                .map(request -> permits > 1 ? request.permits(permits) : request)
                .toList();
    }

    int permits() {
        return permits;
    }

    /** Returns whether the method returns a Mono or Flux, or is a suspending function. */
    static boolean isReactive(Method method) {
        return KotlinDetector.isSuspendingFunction(method)
                || REACTOR_TYPES.contains(method.getReturnType().getName());
    }

    boolean isReactive() {
        return reactive;
    }

    boolean returns(Class<?> type) {
        return method.getReturnType() == type;
    }

    LockClient client() {
        return client.get();
    }

    long waitNanos() {
        return TimeUnit.NANOSECONDS.convert(wait);
    }

    boolean skipIfBusy() {
        return skipIfBusy;
    }

    void logSkipped(List<LockRequest> requests) {
        long count = skipped.add(System.nanoTime());
        if (count > 0) {
            LOGGER.log(
                    System.Logger.Level.INFO,
                    "Skipped " + describe(method)
                            + (count > 1 ? " " + count + " times since the last such message" : "")
                            + ", because " + requests.get(0) + (requests.size() > 1 ? " or another of its locks" : "")
                            + " was busy. If no instance runs the method, find the holder with holdfast list");
        }
    }

    @Nullable
    Object resultIfSkipped() {
        return method.getReturnType() == Optional.class ? Optional.empty() : null;
    }

    /** Returns whether the declared return type allows a {@link CompletableFuture} as the result. */
    boolean canReturnCompletableFuture() {
        return method.getReturnType().isAssignableFrom(CompletableFuture.class);
    }
}
