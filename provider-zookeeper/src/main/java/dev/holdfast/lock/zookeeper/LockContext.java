package dev.holdfast.lock.zookeeper;

import dev.holdfast.lock.spi.Lookout;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.WaiterLimit;

/**
 * The components of one backend that its queue entries and holds work with.
 *
 * @param operationTimeout the limit for one request, in nanoseconds
 */
record LockContext(
        CuratorClient client,
        SessionManager sessions,
        LockQueue queue,
        ZooKeeperRenewer renewer,
        ZooKeeperReleaser releaser,
        UnresolvedCreates unresolved,
        Lookout lookout,
        WaiterLimit waiterLimit,
        TimeSource time,
        long operationTimeout) {}
