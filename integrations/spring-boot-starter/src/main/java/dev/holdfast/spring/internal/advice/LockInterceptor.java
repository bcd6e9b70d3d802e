package dev.holdfast.spring.internal.advice;

import dev.holdfast.spring.DistributedLock;
import dev.holdfast.spring.internal.blocking.BlockingLocking;
import dev.holdfast.spring.internal.method.LockedMethod;
import dev.holdfast.spring.internal.method.LockedMethods;
import dev.holdfast.spring.internal.reactive.ReactiveLocking;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;

/** Runs a {@link DistributedLock} method under its locks. */
public final class LockInterceptor implements MethodInterceptor {
    private final LockedMethods methods;
    private final BlockingLocking blocking;

    public LockInterceptor(LockedMethods methods, BlockingLocking blocking) {
        this.methods = methods;
        this.blocking = blocking;
    }

    @Override
    public @Nullable Object invoke(MethodInvocation call) throws Throwable {
        LockedMethod method = methods.get(call);
        return method.isReactive() ? ReactiveLocking.lock(method, call) : blocking.lock(method, call);
    }
}
