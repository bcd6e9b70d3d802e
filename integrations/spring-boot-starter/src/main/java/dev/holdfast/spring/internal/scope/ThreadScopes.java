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

    /** Innermost first. */
    private final Deque<LockScope> running = new ArrayDeque<>();

    private final Index holders = new Index();

    /** The holders whose futures have not completed. The scope of a nested call is newer, and would hide them. */
    private final Index pending = new Index();

    private ThreadScopes() {}

    /** Returns the scopes of the current thread. The thread refers to them only while there are any. */
    public static ThreadScopes current() {
        return Objects.requireNonNullElseGet(CURRENT.get(), ThreadScopes::new);
    }

    synchronized void enter(LockScope scope) {
        CURRENT.set(this);
        running.push(scope);
        holders.add(scope);
    }

    synchronized void exitMethod() {
        running.pop();
    }

    synchronized void futureStarted(LockScope scope) {
        pending.add(scope);
    }

    synchronized void futureEnded(LockScope scope) {
        pending.remove(scope);
    }

    synchronized void remove(LockScope scope) {
        holders.remove(scope);
        pending.remove(scope);
        if (holders.byClient.isEmpty() && CURRENT.get() == this) {
            CURRENT.remove();
        }
    }

    /** Returns the scopes of the running methods, innermost first. */
    public synchronized List<LockScope> running() {
        return List.copyOf(running);
    }

    /**
     * Returns the innermost running scope that holds the lock. Otherwise returns one that a transaction keeps: the newest
     * with a pending future, or else the newest.
     */
    public synchronized Optional<LockScope> holding(LockClient client, String name) {
        return running.stream()
                .filter(scope -> scope.client().equals(client) && scope.names().contains(name))
                .findFirst()
                .or(() -> pending.newest(client, name))
                .or(() -> holders.newest(client, name));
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
                .or(() -> holders.byClient.keySet().stream()
                        .flatMap(client -> holding(client, name).stream())
                        .findFirst());
    }

    /** Finds scopes by their locks. */
    private static final class Index {
        final Map<LockClient, Map<String, Deque<LockScope>>> byClient = new HashMap<>();

        void add(LockScope scope) {
            Map<String, Deque<LockScope>> byName = byClient.computeIfAbsent(scope.client(), client -> new HashMap<>());
            for (String name : scope.names()) {
                byName.computeIfAbsent(name, key -> new ArrayDeque<>(1)).push(scope);
            }
        }

        void remove(LockScope scope) {
            byClient.computeIfPresent(scope.client(), (client, byName) -> {
                for (String name : scope.names()) {
                    byName.computeIfPresent(name, (key, all) -> all.remove(scope) && all.isEmpty() ? null : all);
                }
                return byName.isEmpty() ? null : byName;
            });
        }

        Optional<LockScope> newest(LockClient client, String name) {
            return Optional.ofNullable(byClient.getOrDefault(client, Map.of()).get(name))
                    .map(Deque::getFirst);
        }
    }
}
