package dev.holdfast.lock;

/**
 * A kind of failure. {@link LockGuarantees} states which faults a backend survives, and the TCK injects every fault
 * that it can.
 */
public enum Fault {
    /** The holder's process dies. */
    CLIENT_CRASH,
    /**
     * The holder's process stops for longer than its lease while the monotonic clock keeps running, as in a garbage
     * collection pause or after SIGSTOP. A machine suspend is not covered, because the clock may stop too; only a fenced
     * transaction or a token check protects data across a suspend.
     */
    CLIENT_PAUSE,
    /** The network silently drops the holder's packets in both directions. */
    CLIENT_PARTITION,
    /** A server, a proxy or an idle timeout closes a connection, possibly without the holder noticing. */
    CONNECTION_RESET,
    /** The server executes a request, but its response never arrives. */
    REPLY_LOST,
    /** A request reaches the server after its caller has given up. */
    LATE_REQUEST,
    /** A server is killed and restarts with its disk intact. */
    SERVER_RESTART,
    /** Like {@link #SERVER_RESTART}, but data that the server had not synced to disk is lost. */
    POWER_LOSS,
    /** A minority of the nodes is down, possibly including the leader. */
    NODE_LOSS,
    /** A minority of the nodes is partitioned from the others. */
    NODE_PARTITION,
    /** A replica is promoted in place of its primary. */
    FAILOVER,
    /** The wall clock of one node jumps, forward or backward. */
    CLOCK_JUMP,
    /** The server reaches its memory limit. */
    MEMORY_PRESSURE,
    /** A node restarts without its data. Reports can name this fault, but no provider may claim to survive it. */
    EMPTY_RESTART,
    /** A node restarts with older data. Reports can name this fault, but no provider may claim to survive it. */
    BACKUP_RESTORE;

    /** Returns whether a provider may claim to survive this fault. */
    public boolean isClaimable() {
        return this != EMPTY_RESTART && this != BACKUP_RESTORE;
    }

    boolean isNodeFault() {
        return this == NODE_LOSS || this == NODE_PARTITION;
    }
}
