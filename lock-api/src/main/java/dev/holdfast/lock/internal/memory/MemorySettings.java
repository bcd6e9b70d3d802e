package dev.holdfast.lock.internal.memory;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.Option;
import java.util.List;

/**
 * The parsed options of the memory backend.
 *
 * @param server the name of a server that this process shares
 * @param namespace separates the locks of different applications
 * @param fair whether waiters queue on the server
 * @param operationTimeout the time limit for one request, in nanoseconds
 */
record MemorySettings(String server, String namespace, boolean fair, long operationTimeout) {
    /** Whether waiters are served in order of arrival. */
    static final Option<Boolean> FAIR = Option.flag("fair", true);

    static final List<Option<?>> OPTIONS = List.of(FAIR);

    static MemorySettings of(LockOptions options) {
        LockOptions.Reader in = options.reader(OPTIONS);
        var hosts = options.hosts(0);
        in.require(hosts.size() <= 1, "the memory backend takes at most one server name, as in memory://jobs");
        in.require(
                options.user().isEmpty() && options.password().isEmpty(),
                "the memory backend takes no user or password");
        in.require(options.path().isEmpty(), "the memory backend takes no path; use the namespace option");
        MemorySettings settings = new MemorySettings(
                hosts.isEmpty() ? "" : hosts.get(0).getHostString(),
                in.get(LockOptions.NAMESPACE),
                in.get(FAIR),
                in.get(LockOptions.OPERATION_TIMEOUT).toNanos());
        in.finish();
        return settings;
    }
}
