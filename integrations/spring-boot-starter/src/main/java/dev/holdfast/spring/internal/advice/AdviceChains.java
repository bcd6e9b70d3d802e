package dev.holdfast.spring.internal.advice;

import dev.holdfast.spring.internal.OptionalLibraries;
import dev.holdfast.spring.internal.method.LockAnnotations;
import dev.holdfast.spring.internal.method.LockedMethods;
import dev.holdfast.spring.internal.method.MethodSignature;
import dev.holdfast.spring.internal.reactive.ReactiveLocking;
import dev.holdfast.spring.internal.transaction.CallerTransactions;
import java.lang.reflect.Method;
import java.util.Collection;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.aopalliance.intercept.MethodInterceptor;
import org.springframework.aop.Advisor;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.support.AopUtils;
import org.springframework.aop.support.StaticMethodMatcherPointcutAdvisor;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.config.SmartInstantiationAwareBeanPostProcessor;
import org.springframework.cache.interceptor.CacheInterceptor;
import org.springframework.cache.interceptor.CacheOperation;
import org.springframework.cache.interceptor.CacheOperationSource;
import org.springframework.cache.interceptor.CacheableOperation;
import org.springframework.util.ReflectionUtils;

/**
 * Checks the order of a locked bean's advice, and appends {@link ReactiveLocking#run} to that of its reactive methods. No
 * advisor's order could guarantee that position, because Spring's transactions have the lowest precedence by default.
 */
public final class AdviceChains implements SmartInstantiationAwareBeanPostProcessor {
    private final LockedMethods methods;
    private final BeanFactory beans;
    private final Predicate<String> ignoredByTransactions;

    public AdviceChains(LockedMethods methods, BeanFactory beans, Predicate<String> ignoredByTransactions) {
        this.methods = methods;
        this.beans = beans;
        this.ignoredByTransactions = ignoredByTransactions;
    }

    @Override
    public Object getEarlyBeanReference(Object bean, String name) {
        return postProcessAfterInitialization(bean, name);
    }

    @Override
    public Object postProcessAfterInitialization(Object bean, String name) {
        Advised proxy = LockInterceptor.proxyIn(bean);
        if (proxy != null && Stream.of(proxy.getAdvisors()).noneMatch(Innermost.class::isInstance)) {
            Class<?> type = AopUtils.getTargetClass(proxy);
            checkCaching(proxy.getAdvisors(), type);
            Innermost innermost = new Innermost(methods, ignoredByTransactions);
            Method[] reactive = ReflectionUtils.getUniqueDeclaredMethods(
                    type, ReflectionUtils.USER_DECLARED_METHODS.and(method -> innermost.matches(method, type)));
            if (reactive.length > 0) {
                Stream.of(reactive).forEach(method -> checkTransaction(proxy.getAdvisors(), method, type));
                proxy.addAdvisor(innermost);
            }
        }
        return bean;
    }

    /** Refuses a writer whose cache changes outside its lock. A method that only caches its result is no writer. */
    private static void checkCaching(Advisor[] advisors, Class<?> type) {
        for (int i = 0; !(advisors[i].getAdvice() instanceof LockInterceptor); i++) {
            if (advisors[i].getAdvice() instanceof CacheInterceptor caching) {
                CacheOperationSource source = Objects.requireNonNull(caching.getCacheOperationSource());
                for (Method method : LockAnnotations.methodsOf(type)) {
                    Collection<CacheOperation> operations = source.getCacheOperations(method, type);
                    if (operations != null && !operations.stream().allMatch(CacheableOperation.class::isInstance)) {
                        throw LockedMethods.refusal(
                                method,
                                "caching is ordered before the lock, so the next holder could read the cache before"
                                        + " this method changes it; remove the order of @EnableCaching");
                    }
                }
            }
        }
    }

    private void checkTransaction(Advisor[] advisors, Method method, Class<?> type) {
        boolean locked = false;
        for (Advisor advisor : advisors) {
            locked |= advisor.getAdvice() instanceof LockInterceptor;
            String problem = OptionalLibraries.TRANSACTIONS
                    ? CallerTransactions.reactiveProblem(advisor.getAdvice(), locked, method, type, beans)
                    : null;
            if (problem != null) {
                throw LockedMethods.refusal(method, problem);
            }
        }
    }

    @SuppressWarnings("serial")
    private static final class Innermost extends StaticMethodMatcherPointcutAdvisor {
        Innermost(LockedMethods methods, Predicate<String> ignoredByTransactions) {
            super((MethodInterceptor) call -> ReactiveLocking.run(methods.get(call), call, ignoredByTransactions));
        }

        /** Validates nothing, because the type can be a JDK proxy with final methods, such as a repository's. */
        @Override
        public boolean matches(Method method, Class<?> type) {
            return LockAnnotations.isAnnotated(method, type)
                    && MethodSignature.isReactive(AopUtils.getMostSpecificMethod(method, type));
        }
    }
}
