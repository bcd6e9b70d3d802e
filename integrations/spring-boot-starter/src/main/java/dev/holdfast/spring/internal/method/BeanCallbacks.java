package dev.holdfast.spring.internal.method;

import java.lang.reflect.Method;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.Aware;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.beans.factory.InitializingBean;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.beans.factory.support.AbstractBeanDefinition;
import org.springframework.core.annotation.MergedAnnotations;
import org.springframework.util.ClassUtils;

/** Recognizes the methods that Spring calls on a bean itself instead of its proxy: injection, initialization and destruction. */
final class BeanCallbacks {
    static final String PROBLEM =
            "Spring calls this method without the lock, because no proxy intercepts the injection,"
                    + " initialization or destruction of a bean. Move the annotated work to a method of another bean, and"
                    + " call that one";

    private static final Set<String> ANNOTATIONS = Set.of(
            "org.springframework.beans.factory.annotation.Autowired",
            "org.springframework.beans.factory.annotation.Value",
            "jakarta.annotation.PostConstruct",
            "jakarta.annotation.PreDestroy",
            "jakarta.annotation.Resource",
            "jakarta.inject.Inject",
            "javax.annotation.PostConstruct",
            "javax.annotation.PreDestroy",
            "javax.annotation.Resource",
            "javax.inject.Inject");

    private BeanCallbacks() {}

    static boolean isCallback(Method method, Class<?> type, @Nullable BeanDefinition definition) {
        return ANNOTATIONS.stream()
                        .anyMatch(
                                MergedAnnotations.from(method, MergedAnnotations.SearchStrategy.TYPE_HIERARCHY)
                                        ::isPresent)
                || ClassUtils.getAllInterfacesForClassAsSet(type).stream()
                        .flatMap(each -> Stream.of(each.getMethods()))
                        .anyMatch(declared -> isCallbackInterface(declared.getDeclaringClass())
                                && method.equals(ClassUtils.getMostSpecificMethod(declared, type)))
                || (definition != null
                        && method.getParameterCount() == 0
                        && (method.getName().equals(definition.getInitMethodName())
                                || method.getName().equals(destroyMethod(type, definition))));
    }

    private static boolean isCallbackInterface(Class<?> type) {
        return type == InitializingBean.class
                || type == DisposableBean.class
                || (Aware.class.isAssignableFrom(type) && type.getName().startsWith("org.springframework."));
    }

    /** Spring infers a method for a {@code @Bean} without one, and closes any other {@link AutoCloseable}. */
    private static @Nullable String destroyMethod(Class<?> type, BeanDefinition definition) {
        String name = definition.getDestroyMethodName();
        boolean inferred = name == null
                ? AutoCloseable.class.isAssignableFrom(type)
                : name.equals(AbstractBeanDefinition.INFER_METHOD);
        if (!inferred || DisposableBean.class.isAssignableFrom(type)) {
            return name;
        }
        return ClassUtils.hasMethod(type, "close") ? "close" : "shutdown";
    }
}
