package dev.holdfast.spring.internal.method;

import dev.holdfast.spring.internal.OptionalLibraries;
import java.io.ByteArrayInputStream;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;
import java.util.concurrent.Future;
import java.util.stream.Stream;
import org.springframework.core.KotlinDetector;
import org.springframework.core.MethodParameter;
import org.springframework.core.ReactiveAdapterRegistry;
import org.springframework.core.ResolvableType;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.scheduling.annotation.Async;
import org.springframework.util.Assert;

/** Tells how a method delivers its result, and refuses a signature under which the starter cannot hold a lock. */
public final class MethodSignature {
    private static final String FLUX = "reactor.core.publisher.Flux";
    private static final Set<String> REACTOR_TYPES = Set.of("reactor.core.publisher.Mono", FLUX);

    /** The results whose work runs after the method has returned. */
    private static final Set<String> LATE_TYPES = Set.of(
            "java.io.InputStream",
            "java.util.concurrent.Callable",
            "java.util.stream.BaseStream",
            "org.springframework.web.context.request.async.DeferredResult",
            "org.springframework.web.context.request.async.WebAsyncTask",
            "org.springframework.web.servlet.mvc.method.annotation.ResponseBodyEmitter",
            "org.springframework.web.servlet.mvc.method.annotation.StreamingResponseBody");

    private static final String HTTP_ENTITY = "org.springframework.http.HttpEntity";

    private MethodSignature() {}

    /** Returns whether the method returns a Mono or Flux, or is a suspending function. */
    public static boolean isReactive(Method method) {
        return KotlinDetector.isSuspendingFunction(method)
                || REACTOR_TYPES.contains(method.getReturnType().getName());
    }

    static boolean returnsFlux(Method method) {
        return method.getReturnType().getName().equals(FLUX);
    }

    static boolean returnsFuture(Method method) {
        return Future.class.isAssignableFrom(method.getReturnType()) || method.getReturnType() == CompletionStage.class;
    }

    /** Returns whether the method's work can continue after the call has returned. */
    static boolean isAsynchronous(Method method, Class<?> targetClass) {
        return isReactive(method)
                || returnsFuture(method)
                || AnnotatedElementUtils.hasAnnotation(method, Async.class)
                || AnnotatedElementUtils.hasAnnotation(targetClass, Async.class);
    }

    /** Throws an IllegalArgumentException if the method cannot be locked. */
    static void check(Method method, Class<?> targetClass, boolean skipIfBusy) {
        Assert.isTrue(
                (method.getModifiers() & (Modifier.PRIVATE | Modifier.STATIC | Modifier.FINAL)) == 0,
                "a Spring proxy cannot intercept a private, static or final method; make it public and non-final");
        ResolvableType result = ResolvableType.forMethodReturnType(method, targetClass);
        requireFinishedResult(result);
        Class<?> type = method.getReturnType();
        if (KotlinDetector.isSuspendingFunction(method)) {
            checkSuspending(method, skipIfBusy);
            return;
        }
        if (Future.class.isAssignableFrom(type) || CompletionStage.class.isAssignableFrom(type)) {
            Assert.isTrue(
                    type == CompletableFuture.class
                            || type == CompletionStage.class
                            || (type == Future.class && AnnotatedElementUtils.hasAnnotation(method, Async.class)),
                    "the completion of a " + type.getSimpleName() + " cannot be observed; return a CompletableFuture");
            Assert.isTrue(
                    !skipIfBusy || result.resolveGeneric() == Void.class,
                    "skipIfBusy has no result for the future; return a CompletableFuture<Void>");
            return;
        }
        Assert.isTrue(
                isReactive(method) || !isReactiveType(type),
                "the reactive type " + type.getName() + " is not supported; return a Mono or a Flux");
        Assert.isTrue(
                !skipIfBusy || isReactive(method) || type == void.class || type == Optional.class,
                "skipIfBusy has no result to return; return void or an Optional");
    }

    private static void requireFinishedResult(ResolvableType result) {
        Class<?> type = result.toClass();
        for (Class<?> each : withSupertypes(type).toList()) {
            if (each.getName().equals(HTTP_ENTITY)) {
                requireFinishedResult(result.as(each).getGeneric());
            }
            Assert.isTrue(
                    !LATE_TYPES.contains(each.getName()) || type == ByteArrayInputStream.class,
                    () -> "the work of its " + type.getSimpleName()
                            + " would run after the lock is released; return the"
                            + " finished value, or remove the annotation and take the lock from the LockClient inside"
                            + " that work");
        }
    }

    static Stream<Class<?>> withSupertypes(Class<?> type) {
        Stream<Class<?>> direct =
                Stream.concat(Stream.ofNullable(type.getSuperclass()), Stream.of(type.getInterfaces()));
        return Stream.concat(Stream.of(type), direct.flatMap(MethodSignature::withSupertypes));
    }

    private static void checkSuspending(Method method, boolean skipIfBusy) {
        Assert.isTrue(
                OptionalLibraries.COROUTINES,
                "a suspending function needs kotlinx-coroutines-reactor and kotlin-reflect; add both dependencies");
        MethodParameter result = new MethodParameter(method, -1);
        Class<?> type = result.getParameterType();
        Assert.isTrue(
                !isReactiveType(type) && !Future.class.isAssignableFrom(type),
                "a suspending function that returns a " + type.getSimpleName() + " ends before its work; return the"
                        + " value, or a Flux without suspend");
        Assert.isTrue(
                !skipIfBusy || type == void.class || (type != Optional.class && result.isOptional()),
                "skipIfBusy has no result to return; return Unit or a nullable type");
    }

    private static boolean isReactiveType(Class<?> type) {
        return Flow.Publisher.class.isAssignableFrom(type)
                || ReactiveAdapterRegistry.getSharedInstance().getAdapter(type) != null;
    }
}
