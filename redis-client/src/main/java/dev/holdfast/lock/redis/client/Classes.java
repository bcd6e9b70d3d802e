package dev.holdfast.lock.redis.client;

import java.lang.invoke.MethodHandles;

/**
 * Initializes classes early. A class whose initializer fails is unusable for good, so a class that only errors or
 * background tasks need must not be first used while the heap is full.
 */
public final class Classes {
    private Classes() {}

    /** Runs the static initializers of these classes, to which the lookup must have access. */
    public static void initialize(MethodHandles.Lookup lookup, Class<?>... classes) {
        for (Class<?> each : classes) {
            try {
                lookup.ensureInitialized(each);
            } catch (IllegalAccessException e) {
                throw new IllegalStateException(e);
            }
        }
    }
}
