package dev.holdfast.lock.tck.internal.adapter;

import dev.holdfast.lock.tck.LockAdapter;
import dev.holdfast.lock.tck.internal.catalog.LockKind;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;

/**
 * The lock under test, as its user describes it.
 *
 * @param kind never {@link LockKind#EXTENSIBLE_LEASE}, which only a call of the adapter can show
 * @param lease the declared length of all leases or sessions; otherwise the short lease of the checks
 * @param declared whether the user has declared that length
 */
public record AdaptedLock(
        List<InetSocketAddress> servers, Connector connector, LockKind kind, Duration lease, boolean declared) {
    /** Creates adapters for any number of servers. */
    public interface Connector {
        LockAdapter connect(List<InetSocketAddress> servers) throws Exception;
    }

    /** Describes a lock with a fixed lease. */
    public static AdaptedLock of(List<InetSocketAddress> servers, Connector connector) {
        return new AdaptedLock(servers, connector, LockKind.FIXED_LEASE, Duration.ofSeconds(1), false);
    }

    public AdaptedLock declare(LockKind kind, Duration lease) {
        return new AdaptedLock(servers, connector, kind, lease, true);
    }

    AdaptedLock at(List<InetSocketAddress> addresses) {
        return new AdaptedLock(addresses, connector, kind, lease, declared);
    }

    LockAdapter connect() throws Exception {
        return connector.connect(servers);
    }
}
