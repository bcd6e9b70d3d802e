package dev.holdfast.spring.internal.method;

import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.spring.DistributedLock;
import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.aopalliance.intercept.MethodInvocation;
import org.springframework.aop.support.AopUtils;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.core.MethodClassKey;
import org.springframework.core.annotation.AnnotationUtils;
import org.springframework.core.annotation.MergedAnnotation;
import org.springframework.core.env.Environment;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/** Finds the {@link DistributedLock} methods of beans, and rejects a bean that cannot be locked as annotated. */
public final class LockedMethods implements BeanPostProcessor, SmartInitializingSingleton {
    /** The order of the lock's advisor: inside Spring Security's checks, and outside transactions and caching by default. */
    public static final int ADVISOR_ORDER = 10_000;

    private final Environment environment;
    private final ConfigurableListableBeanFactory beans;
    private final Consumer<LockedMethod> prepare;
    private final Map<Class<?>, List<LockedMethod>> validated = new ConcurrentHashMap<>();
    private final Map<MethodClassKey, LockedMethod> methods = new ConcurrentHashMap<>();

    /** Whether the eager beans exist, and so the database's migrations have run. */
    private volatile boolean started;

    /** Takes an action that prepares each method for its calls, once the database's migrations have run. */
    public LockedMethods(
            Environment environment, ConfigurableListableBeanFactory beans, Consumer<LockedMethod> prepare) {
        this.prepare = prepare;
        this.environment = environment;
        this.beans = beans;
    }

    @Override
    public Object postProcessBeforeInitialization(Object bean, String name) {
        Class<?> type = ClassUtils.getUserClass(bean);
        if (!validated.containsKey(type)) {
            // Not computeIfAbsent, because preparing a method can create other beans.
            validated.put(type, validate(type));
        }
        for (LockedMethod locked : Objects.requireNonNull(validated.get(type))) {
            BeanDefinition definition = beans.containsBeanDefinition(name) ? beans.getMergedBeanDefinition(name) : null;
            if (BeanCallbacks.isCallback(locked.method(), type, definition)) {
                throw refusal(locked.method(), BeanCallbacks.PROBLEM);
            }
        }
        return bean;
    }

    private List<LockedMethod> validate(Class<?> type) {
        if (!AnnotationUtils.isCandidateClass(type, DistributedLock.class)) {
            return List.of();
        }
        List<MergedAnnotation<DistributedLock>> onClass = LockAnnotations.search(type);
        if (!onClass.isEmpty()) {
            throw new LockConfigurationException(
                    "@DistributedLock cannot be applied to the class " + type.getName(),
                    List.of("an annotation on a class or interface locks nothing; move @"
                            + onClass.get(0).getRoot().getType().getSimpleName() + " to the methods"));
        }
        List<LockedMethod> found = new ArrayList<>();
        ReflectionUtils.doWithMethods(
                type,
                method -> found.add(get(method, type)),
                ReflectionUtils.USER_DECLARED_METHODS.and(
                        method -> !LockAnnotations.of(method).isEmpty()));
        SelfCalls.check(type, found);
        if (started) {
            found.forEach(prepare);
        }
        return found;
    }

    @Override
    public void afterSingletonsInstantiated() {
        methods.values().forEach(method -> method.checkBackend(beans));
        methods.values().forEach(prepare);
        started = true;
    }

    /**
     * Returns the settings of an annotated method.
     *
     * @throws LockConfigurationException if the method cannot be locked as annotated
     */
    public LockedMethod get(Method method, Class<?> targetClass) {
        Method specific = AopUtils.getMostSpecificMethod(method, targetClass);
        return methods.computeIfAbsent(new MethodClassKey(specific, targetClass), key -> {
            try {
                return new LockedMethod(specific, targetClass, environment, beans);
            } catch (IllegalArgumentException e) {
                throw refusal(specific, String.valueOf(e.getMessage()));
            }
        });
    }

    public LockedMethod get(MethodInvocation call) {
        return get(call.getMethod(), AopUtils.getTargetClass(Objects.requireNonNull(call.getThis())));
    }

    /** Returns the annotated methods of the beans that have been initialized. */
    Stream<LockedMethod> all() {
        return validated.values().stream().flatMap(List::stream);
    }

    /** Returns whether a bean of this class has been initialized, and has annotated methods. */
    public boolean hasValidated(Class<?> type) {
        return !validated.getOrDefault(type, List.of()).isEmpty();
    }

    public static LockConfigurationException refusal(Method method, String problem) {
        return new LockConfigurationException(
                "@DistributedLock cannot be applied to " + LockedMethod.describe(method), List.of(problem));
    }
}
