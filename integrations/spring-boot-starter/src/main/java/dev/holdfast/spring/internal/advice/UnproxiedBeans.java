package dev.holdfast.spring.internal.advice;

import dev.holdfast.spring.internal.method.LockAnnotations;
import dev.holdfast.spring.internal.method.LockedMethods;
import java.lang.reflect.Method;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.SpringProxy;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.BeanFactoryPostProcessor;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.util.ClassUtils;

/** Refuses an annotated singleton that Spring has created without a proxy. A test's mock is registered, not created. */
public final class UnproxiedBeans implements BeanFactoryPostProcessor, SmartInitializingSingleton {
    private final Map<String, Object> created = new ConcurrentHashMap<>();
    private @Nullable ConfigurableListableBeanFactory beans;
    private volatile boolean started;

    /** Only a post-processor that is added this early sees the beans that other post-processors need. */
    @Override
    public void postProcessBeanFactory(ConfigurableListableBeanFactory factory) {
        beans = factory;
        factory.addBeanPostProcessor(new BeanPostProcessor() {
            @Override
            public Object postProcessBeforeInitialization(Object bean, String name) {
                if (!started
                        && !(bean instanceof SpringProxy)
                        && !bean.getClass().getName().startsWith("org.springframework.")) {
                    created.put(name, bean);
                }
                return bean;
            }
        });
    }

    @Override
    @SuppressWarnings("ReferenceEquality")
    public void afterSingletonsInstantiated() {
        started = true;
        created.forEach((name, bean) -> {
            if (Objects.requireNonNull(beans).getSingleton(name) == bean) {
                requireNoAnnotation(name, ClassUtils.getUserClass(bean));
            }
        });
        created.clear();
    }

    private static void requireNoAnnotation(String name, Class<?> type) {
        List<Method> annotated;
        try {
            annotated = LockAnnotations.methodsOf(type);
        } catch (IllegalStateException | LinkageError unreadable) {
            return; // A library's post-processor can have methods for an optional dependency.
        }
        if (!annotated.isEmpty()) {
            throw LockedMethods.refusal(
                    annotated.get(0),
                    "Spring has given the bean " + name
                            + " no proxy, so it takes no lock. That happens to an @Aspect, and"
                            + " to a bean that a BeanPostProcessor needs. Move the method to another bean, and inject that"
                            + " one with @Lazy");
        }
    }
}
