package dev.holdfast.spring.internal.advice;

import dev.holdfast.spring.DistributedLock;
import dev.holdfast.spring.internal.blocking.BlockingLocking;
import dev.holdfast.spring.internal.method.LockedMethod;
import dev.holdfast.spring.internal.method.LockedMethods;
import dev.holdfast.spring.internal.reactive.ReactiveLocking;
import java.util.stream.Stream;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.framework.AopProxyUtils;

/** Runs a {@link DistributedLock} method under its locks. */
public final class LockInterceptor implements MethodInterceptor {
    private final LockedMethods methods;
    private final BlockingLocking blocking;

    public LockInterceptor(LockedMethods methods, BlockingLocking blocking) {
        this.methods = methods;
        this.blocking = blocking;
    }

    /** Returns the proxy that locks a bean's methods, which can be inside other proxies, or null if there is none. */
    public static @Nullable Advised proxyIn(@Nullable Object bean) {
        if (!(bean instanceof Advised proxy)) {
            return null;
        }
        return Stream.of(proxy.getAdvisors()).anyMatch(advisor -> advisor.getAdvice() instanceof LockInterceptor)
                ? proxy
                : proxyIn(AopProxyUtils.getSingletonTarget(bean));
    }

    @Override
    public @Nullable Object invoke(MethodInvocation call) throws Throwable {
        LockedMethod method = methods.get(call);
        return method.isReactive() ? ReactiveLocking.lock(method, call) : blocking.lock(method, call);
    }
}
