package dev.holdfast.spring;

import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockRequest;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;
import java.util.concurrent.Future;
import java.util.function.BiFunction;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.convert.DurationStyle;
import org.springframework.core.KotlinDetector;
import org.springframework.core.ReactiveAdapterRegistry;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.scheduling.annotation.Async;

/** The validated {@link DistributedLock} settings of one method. */
final class LockedMethod {
    private final Method method;
    private final boolean skipIfBusy;
    private final List<NameExpression> names;
    private final List<UnaryOperator<LockRequest>> settings = new ArrayList<>();

    private LockedMethod(Method method, DistributedLock annotation, UnaryOperator<String> placeholders) {
        this.method = method;
        this.skipIfBusy = annotation.skipIfBusy();
        checkSignature();
        require(annotation.name().length > 0, "it has no name");
        this.names = Stream.of(annotation.name())
                .map(name -> new NameExpression(placeholders.apply(name), method))
                .toList();
        addSetting("waitUpTo", placeholders.apply(annotation.waitUpTo()), LockRequest::waitUpTo);
        addSetting("lease", placeholders.apply(annotation.lease()), LockRequest::lease);
        addSetting("holdAtLeast", placeholders.apply(annotation.holdAtLeast()), LockRequest::holdAtLeast);
        addSetting("maxHold", placeholders.apply(annotation.maxHold()), LockRequest::maxHold);
        // Rejects invalid durations now instead of at the first call.
        request("validation");
    }

    /**
     * Reads the annotation of a method, or of the method that it overrides.
     *
     * @throws LockConfigurationException if the method cannot be locked as annotated
     */
    static Optional<LockedMethod> of(Method method, UnaryOperator<String> placeholders) {
        try {
            return Optional.ofNullable(AnnotatedElementUtils.findMergedAnnotation(method, DistributedLock.class))
                    .map(annotation -> new LockedMethod(method, annotation, placeholders));
        } catch (IllegalArgumentException | org.springframework.expression.ParseException e) {
            throw new LockConfigurationException(
                    "@DistributedLock cannot be applied to "
                            + method.getDeclaringClass().getName() + "." + method.getName(),
                    List.of(String.valueOf(e.getMessage())));
        }
    }

    private void checkSignature() {
        require(
                (method.getModifiers() & (Modifier.PRIVATE | Modifier.STATIC | Modifier.FINAL)) == 0,
                "a Spring proxy cannot intercept a private, static or final method; make it public and non-final");
        Class<?> type = method.getReturnType();
        if (Future.class.isAssignableFrom(type) || CompletionStage.class.isAssignableFrom(type)) {
            require(
                    type == CompletableFuture.class
                            || type == CompletionStage.class
                            || (type == Future.class && AnnotatedElementUtils.hasAnnotation(method, Async.class)),
                    "the completion of a " + type.getSimpleName() + " cannot be observed; return a CompletableFuture");
        } else {
            require(
                    !KotlinDetector.isSuspendingFunction(method)
                            && !Flow.Publisher.class.isAssignableFrom(type)
                            && ReactiveAdapterRegistry.getSharedInstance().getAdapter(type) == null,
                    "a reactive or suspending method returns before its work runs; return a value or a"
                            + " CompletableFuture");
        }
        require(
                !skipIfBusy || type == void.class || type == Optional.class,
                "skipIfBusy has no result to return; return void or an Optional");
    }

    private void addSetting(String attribute, String text, BiFunction<LockRequest, Duration, LockRequest> setter) {
        if (!text.isEmpty()) {
            require(!text.matches("0*[1-9]\\d*"), attribute + " needs a unit, such as " + text + "ms or " + text + "s");
            Duration duration = DurationStyle.detectAndParse(text);
            settings.add(request -> setter.apply(request, duration));
        }
    }

    private static void require(boolean condition, String problem) {
        if (!condition) {
            throw new IllegalArgumentException(problem);
        }
    }

    List<String> names(@Nullable Object target, @Nullable Object[] arguments) {
        return names.stream()
                .flatMap(name -> name.evaluate(target, arguments).stream())
                .distinct()
                .toList();
    }

    LockRequest request(String name) {
        LockRequest request = LockRequest.of(name).awaitOnClose();
        for (UnaryOperator<LockRequest> setting : settings) {
            request = setting.apply(request);
        }
        return request;
    }

    boolean skipIfBusy() {
        return skipIfBusy;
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
