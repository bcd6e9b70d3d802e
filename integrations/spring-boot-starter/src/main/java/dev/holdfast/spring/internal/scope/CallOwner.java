package dev.holdfast.spring.internal.scope;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.internal.hooks.ThreadOwner;
import dev.holdfast.spring.internal.method.LockedMethod;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The owner of one lock of a blocking call, and of the annotated calls that reenter it.
 *
 * <p>The owner acts for its thread while the method or its transaction runs there. The thread itself cannot be the owner,
 * because its next call would reenter a lock that an unfinished future still needs.
 */
public class CallOwner implements ThreadOwner {
    private final Thread caller = Thread.currentThread();
    private final LockedMethod method;
    private final LockClient client;
    private final LockRequest request;

    /** Null until the call has its locks. */
    private volatile @Nullable ThreadScopes scopes;

    private volatile boolean reentersThreadsHold;

    private Consumer<String> whenGranted = name -> {};

    protected CallOwner(LockedMethod method, LockRequest request) {
        this.method = method;
        this.client = method.client();
        this.request = request;
    }

    final void entered(ThreadScopes scopes) {
        this.scopes = scopes;
    }

    @Override
    public final boolean actsFor(Thread thread) {
        if (!thread.equals(caller)) {
            return false;
        }
        ThreadScopes entered = scopes;
        if (entered == null) {
            requireSafeUnderThreadsHold();
            reentersThreadsHold = true;
            return true;
        }
        String name = request.name();
        LockScope holder = entered.holding(client, name).orElse(null);
        if (holder == null || !equals(holder.owner(name))) {
            return false;
        }
        if (holder.hasPendingFuture() && !holder.lease(name).isShared()) {
            throw new IllegalStateException(
                    "Cannot reenter " + request + ", which the future of an earlier call in this"
                            + " transaction still needs; wait for that future first");
        }
        return true;
    }

    @Override
    public final @Nullable String keptBecause() {
        ThreadScopes entered = scopes;
        LockScope kept = entered == null ? null : entered.onlyKept(client, request.name(), this);
        return kept == null ? null : kept.keptBecause();
    }

    /** Returns whether the call runs inside other work of its thread, which has the lock from the client. */
    final boolean reentersThreadsHold() {
        return reentersThreadsHold;
    }

    /** Sets the check of the lock's name for a call that begins a new hold. */
    public final void whenGranted(Consumer<String> check) {
        whenGranted = check;
    }

    @Override
    public final void granted() {
        whenGranted.accept(request.name());
    }

    /** Throws if the call cannot reenter a lock which its thread has taken without an annotation. */
    protected void requireSafeUnderThreadsHold() {
        if (method.returnsFuture() && !request.isShared()) {
            throw cannotReenterThreadsHold(
                    "the returned future would run beside the caller. Release the lock before the call");
        }
    }

    protected final IllegalStateException cannotReenterThreadsHold(String reason) {
        return new IllegalStateException(LockedMethod.describe(method.method()) + " cannot reenter " + request
                + ", which its thread holds through reentrant() or asLock(): " + reason);
    }
}
