package dev.holdfast.spring.internal.scope;

import dev.holdfast.lock.LockClient;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The scopes that one thread can reenter: those of its running methods, and those that its transactions keep. A
 * transaction can keep thousands, so no operation visits all of them.
 *
 * <p>Access is synchronized because a JTA transaction can complete on another thread.
 */
public final class ThreadScopes {
    private static final ThreadLocal<@Nullable ThreadScopes> CURRENT = new ThreadLocal<>();

    // All scopes are listed newest first.
    private final Deque<LockScope> running = new ArrayDeque<>();
    private final Map<LockClient, Map<String, Deque<LockScope>>> holders = new HashMap<>();

    private ThreadScopes() {}

    /** Returns the scopes of the current thread. The thread refers to them only while there are any. */
    public static ThreadScopes current() {
        return Objects.requireNonNullElseGet(CURRENT.get(), ThreadScopes::new);
    }

    synchronized void enter(LockScope scope) {
        CURRENT.set(this);
        running.push(scope);
        Map<String, Deque<LockScope>> byName = holders.computeIfAbsent(scope.client(), client -> new HashMap<>());
        for (String name : scope.names()) {
            byName.computeIfAbsent(name, key -> new ArrayDeque<>(1)).push(scope);
        }
    }

    synchronized void exitMethod() {
        running.pop();
    }

    synchronized void remove(LockScope scope) {
        Map<String, Deque<LockScope>> byName = holders.get(scope.client());
        if (byName == null) {
            return; // The scope of a lock from the client is not listed.
        }
        for (String name : scope.names()) {
            byName.computeIfPresent(name, (key, scopes) -> scopes.remove(scope) && scopes.isEmpty() ? null : scopes);
        }
        if (byName.isEmpty()) {
            holders.remove(scope.client());
        }
        if (holders.isEmpty() && CURRENT.get() == this) {
            CURRENT.remove();
        }
    }

    /** Returns the scopes of the running methods, innermost first. */
    public synchronized List<LockScope> running() {
        return List.copyOf(running);
    }

    /** Returns the innermost running scope that holds the lock, or else the newest that a transaction keeps. */
    public synchronized Optional<LockScope> holding(LockClient client, String name) {
        return running.stream()
                .filter(scope -> scope.client().equals(client) && scope.names().contains(name))
                .findFirst()
                .or(() -> Optional.ofNullable(
                                holders.getOrDefault(client, Map.of()).get(name))
                        .map(Deque::getFirst));
    }

    /** Returns the owner's scope of the lock if its method and its future have ended, so that only transactions keep it. */
    synchronized @Nullable LockScope onlyKept(LockClient client, String name, Object owner) {
        return holding(client, name)
                .filter(scope ->
                        owner.equals(scope.owner(name)) && !running.contains(scope) && !scope.hasPendingFuture())
                .orElse(null);
    }

    /** Returns a scope like {@link #holding(LockClient, String)}, for any client. */
    public synchronized Optional<LockScope> holding(String name) {
        return running.stream()
                .filter(scope -> scope.names().contains(name))
                .findFirst()
                .or(() -> holders.keySet().stream()
                        .flatMap(client -> holding(client, name).stream())
                        .findFirst());
    }
}
