package dev.holdfast.lock.micrometer.internal;

import dev.holdfast.lock.LockClient;
import java.util.Collections;
import java.util.Map;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.concurrent.ConcurrentHashMap;

/** Remembers which clients have metrics, because a framework's module and the application may both bind them. */
public final class Bindings {
    private static final Map<LockClient, Set<Object>> BY_CLIENT = Collections.synchronizedMap(new WeakHashMap<>());

    private Bindings() {}

    /** Records a binding, and returns false if the client has an equal one. The binding must not refer to the client. */
    public static boolean add(LockClient client, Object binding) {
        return BY_CLIENT
                .computeIfAbsent(client, first -> ConcurrentHashMap.newKeySet())
                .add(binding);
    }

    /** Returns whether the client has a binding. */
    public static boolean exist(LockClient client) {
        return BY_CLIENT.containsKey(client);
    }
}
