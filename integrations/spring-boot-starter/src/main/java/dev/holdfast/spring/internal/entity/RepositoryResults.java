package dev.holdfast.spring.internal.entity;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.data.projection.TargetAware;
import org.springframework.data.repository.core.support.RepositoryFactoryBeanSupport;
import org.springframework.data.util.Streamable;

/**
 * Counts the entities that a Spring Data repository returns as found. A query returns the session's old copy in place
 * of the row that it has read, and Hibernate has no event for that. Loaded only if Spring Data is present.
 */
public final class RepositoryResults implements BeanPostProcessor {
    @Override
    public Object postProcessBeforeInitialization(Object bean, String name) {
        if (bean instanceof RepositoryFactoryBeanSupport<?, ?, ?> repository) {
            MethodInterceptor check = RepositoryResults::check;
            repository.addRepositoryFactoryCustomizer(
                    factory -> factory.addRepositoryProxyPostProcessor((proxy, information) -> proxy.addAdvice(check)));
        }
        return bean;
    }

    private static @Nullable Object check(MethodInvocation call) throws Throwable {
        Object result = call.proceed();
        List<SessionWatch> watches = StaleEntities.onThread();
        // A save returns its argument, which the flush checks.
        if (watches.isEmpty() || call.getMethod().getName().startsWith("save")) {
            return result;
        }
        if (result instanceof Stream<?> rows) {
            return rows.peek(row -> found(row, watches));
        }
        found(result, watches);
        return result;
    }

    private static void found(@Nullable Object result, List<SessionWatch> watches) {
        List<Object> values = new ArrayList<>();
        collect(result, values);
        watches.forEach(watch -> watch.found(values));
    }

    private static void collect(@Nullable Object value, List<Object> values) {
        if (value instanceof Optional<?> optional) {
            collect(optional.orElse(null), values);
        } else if (value instanceof Collection || value instanceof Streamable) {
            ((Iterable<?>) value).forEach(each -> collect(each, values));
        } else if (value instanceof Object[] row) {
            collect(Arrays.asList(row), values);
        } else if (value instanceof TargetAware projection) {
            collect(projection.getTarget(), values);
        } else if (value != null) {
            values.add(value);
        }
    }
}
