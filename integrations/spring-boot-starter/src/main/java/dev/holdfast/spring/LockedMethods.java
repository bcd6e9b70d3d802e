package dev.holdfast.spring;

import dev.holdfast.lock.LockConfigurationException;
import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Method;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.aopalliance.intercept.MethodInvocation;
import org.springframework.aop.support.AopUtils;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.core.MethodClassKey;
import org.springframework.core.annotation.AnnotationUtils;
import org.springframework.core.annotation.MergedAnnotation;
import org.springframework.core.annotation.MergedAnnotations;
import org.springframework.core.annotation.MergedAnnotations.SearchStrategy;
import org.springframework.core.env.Environment;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/** Finds the {@link DistributedLock} methods of beans, and rejects a bean that cannot be locked as annotated. */
final class LockedMethods implements BeanPostProcessor, SmartInitializingSingleton {
    private final Environment environment;
    private final ConfigurableListableBeanFactory beans;
    private final Set<Class<?>> validated = ConcurrentHashMap.newKeySet();
    private final Map<MethodClassKey, LockedMethod> methods = new ConcurrentHashMap<>();

    /** Whether the eager beans exist, and so the database's migrations have run. */
    private volatile boolean started;

    LockedMethods(Environment environment, ConfigurableListableBeanFactory beans) {
        this.environment = environment;
        this.beans = beans;
    }

    @Override
    public Object postProcessBeforeInitialization(Object bean, String name) {
        Class<?> type = ClassUtils.getUserClass(bean);
        if (!validated.contains(type) && AnnotationUtils.isCandidateClass(type, DistributedLock.class)) {
            List<MergedAnnotation<DistributedLock>> onClass = search(type);
            if (!onClass.isEmpty()) {
                throw new LockConfigurationException(
                        "@DistributedLock cannot be applied to the class " + type.getName(),
                        List.of("an annotation on a class or interface locks nothing; move @"
                                + onClass.get(0).getRoot().getType().getSimpleName() + " to the methods"));
            }
            ReflectionUtils.doWithMethods(
                    type,
                    method -> validate(method, type),
                    ReflectionUtils.USER_DECLARED_METHODS.and(
                            method -> !annotations(method).isEmpty()));
            validated.add(type);
        }
        return bean;
    }

    private void validate(Method method, Class<?> type) {
        LockedMethod locked = get(method, type);
        if (started) {
            locked.prepareFence();
        }
    }

    @Override
    public void afterSingletonsInstantiated() {
        methods.values().forEach(method -> method.checkBackend(beans));
        methods.values().forEach(LockedMethod::prepareFence);
        started = true;
    }

    /**
     * Returns the settings of an annotated method.
     *
     * @throws LockConfigurationException if the method cannot be locked as annotated
     */
    LockedMethod get(Method method, Class<?> targetClass) {
        Method specific = AopUtils.getMostSpecificMethod(method, targetClass);
        return methods.computeIfAbsent(new MethodClassKey(specific, targetClass), key -> {
            try {
                return new LockedMethod(specific, targetClass, annotations(specific), environment, beans);
            } catch (IllegalArgumentException e) {
                throw refusal(specific, String.valueOf(e.getMessage()));
            }
        });
    }

    LockedMethod get(MethodInvocation call) {
        return get(call.getMethod(), AopUtils.getTargetClass(Objects.requireNonNull(call.getThis())));
    }

    static LockConfigurationException refusal(Method method, String problem) {
        return new LockConfigurationException(
                "@DistributedLock cannot be applied to " + LockedMethod.describe(method), List.of(problem));
    }

    static boolean isAnnotated(Method method, Class<?> targetClass) {
        return !annotations(AopUtils.getMostSpecificMethod(method, targetClass)).isEmpty();
    }

    /** Returns a method's annotations. Those of an overriding method replace those of the overridden one. */
    static List<DistributedLock> annotations(Method method) {
        List<MergedAnnotation<DistributedLock>> all = search(method);
        return all.stream()
                .filter(each -> all.stream().noneMatch(other -> replaces(other, each)))
                .map(MergedAnnotation::synthesize)
                .distinct()
                .toList();
    }

    private static List<MergedAnnotation<DistributedLock>> search(AnnotatedElement element) {
        return MergedAnnotations.from(element, SearchStrategy.TYPE_HIERARCHY).stream(DistributedLock.class)
                .toList();
    }

    private static Class<?> declarer(MergedAnnotation<DistributedLock> annotation) {
        return ((Method) Objects.requireNonNull(annotation.getSource())).getDeclaringClass();
    }

    /** Never drops the annotation that Spring's search finds first, because released versions lock with that one. */
    private static boolean replaces(MergedAnnotation<DistributedLock> one, MergedAnnotation<DistributedLock> other) {
        return one.getAggregateIndex() < other.getAggregateIndex()
                && declarer(one) != declarer(other)
                && declarer(other).isAssignableFrom(declarer(one));
    }
}
