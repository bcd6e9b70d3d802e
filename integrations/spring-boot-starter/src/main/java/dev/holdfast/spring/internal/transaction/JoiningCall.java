package dev.holdfast.spring.internal.transaction;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseState;
import dev.holdfast.spring.internal.method.LockedMethod;
import dev.holdfast.spring.internal.scope.LockScope;
import dev.holdfast.spring.internal.transaction.CallerTransactions.Callers;
import org.jspecify.annotations.Nullable;

/** One blocking call of an annotated method, as it joins its caller's transactions and sessions. */
public final class JoiningCall {
    private final LockedMethod method;
    private final Callers callers;
    private final StaleReads staleReads;

    /** The first lock that the call does not reenter, and that guards data. One check serves all of them. */
    private @Nullable String newLock;

    public JoiningCall(LockedMethod method, Callers callers, StaleReads staleReads) {
        this.method = method;
        this.callers = callers;
        this.staleReads = staleReads;
    }

    /** Throws if the method would read data from before this lock, or release it before a commit. */
    public void beforeNewLock(String name) {
        if (newLock == null && staleReads.guardsData(name)) {
            DynamicDataSourceTransactions.requireNone(name, method);
            staleReads.requireNoSnapshot(name, callers.joined());
            newLock = name;
        }
    }

    /** Makes the transactions keep the locks. */
    public void join(LockScope scope) {
        callers.joined().forEach(transaction -> transaction.keep(scope));
    }

    /** Runs after the claim of a fence, because an overtaken holder can commit until then. */
    public void beforeMethod(LockScope scope) {
        if (newLock != null) {
            Lease lease = scope.lease(newLock);
            staleReads.distrustSessions(newLock, callers.suspended(), () -> lease.state() != LeaseState.RELEASED);
        }
    }
}
