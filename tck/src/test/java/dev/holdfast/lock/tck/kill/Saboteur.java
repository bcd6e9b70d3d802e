package dev.holdfast.lock.tck.kill;

import java.util.Arrays;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Supplier;

/**
 * A backend with one deliberate defect.
 *
 * @param name describes the defect
 * @param fair whether the underlying memory server queues waiters
 * @param durable whether the underlying memory server keeps its data when killed
 * @param interceptor creates the defective behaviour anew for each run
 * @param message a fragment of the expected failure message
 * @param detectedBy the check that must detect the defect
 * @param mayFail all checks that may fail, including {@code detectedBy}
 */
record Saboteur(
        String name,
        boolean fair,
        boolean durable,
        Supplier<BackendInterceptor> interceptor,
        String message,
        String detectedBy,
        Set<String> mayFail) {

    /** Creates a saboteur on a fair, durable server. */
    static Saboteur of(
            String name,
            Supplier<BackendInterceptor> interceptor,
            String message,
            String detectedBy,
            String... others) {
        Set<String> mayFail = new TreeSet<>(Arrays.asList(others));
        mayFail.add(detectedBy);
        return new Saboteur(name, true, true, interceptor, message, detectedBy, mayFail);
    }

    Saboteur onUnfairServer() {
        return new Saboteur(name, false, durable, interceptor, message, detectedBy, mayFail);
    }

    Saboteur onVolatileServer() {
        return new Saboteur(name, fair, false, interceptor, message, detectedBy, mayFail);
    }

    @Override
    public String toString() {
        return name;
    }
}
