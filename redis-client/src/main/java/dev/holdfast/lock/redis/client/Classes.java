package dev.holdfast.lock.redis.client;

/**
 * Initializes classes early. A class whose initializer fails is unusable for good, so a class that only errors or
 * background tasks need must not be first used while the heap is full.
 */
public final class Classes {
    private Classes() {}

    /** Runs the static initializers of these classes. */
    public static void initialize(Class<?>... classes) {
        for (Class<?> each : classes) {
            try {
                Class.forName(each.getName(), true, each.getClassLoader());
            } catch (ClassNotFoundException e) {
                throw new IllegalStateException(e);
            }
        }
    }
}
