package dev.holdfast.lock.cli.demo;

import dev.holdfast.lock.LeaseState;
import java.time.Duration;
import java.util.OptionalLong;

/** A lock client that the demo controls, in this process or in a child process. It holds one lease at a time. */
interface DemoClient extends AutoCloseable {
    /** Acquires a lock and keeps the lease. */
    Grant acquire(Request request) throws InterruptedException;

    /** Returns the client's own view of its lease. */
    LeaseStatus leaseStatus() throws InterruptedException;

    /** Returns a write that carries the lease's token, whether or not the lease is still held. */
    Write write(int value) throws InterruptedException;

    /** Releases the lease. */
    void release() throws InterruptedException;

    /** Runs the workload to its end. */
    void run(CounterWorkload workload) throws InterruptedException;

    /** Returns whether {@link #pause} really suspends the client, including its renewals. */
    boolean canBePaused();

    /** Suspends the client if that is possible, and returns a description of what was done. */
    String pause();

    /** Ends the pause, and returns a description of what was done. */
    String resume();

    @Override
    void close();

    /** Ends the client immediately, without releasing its lease. */
    void kill();

    /**
     * A request for a lock.
     *
     * @param lock the lock name
     * @param lease the lease duration
     * @param renewed whether the lease is renewed in the background
     * @param timeout the longest wait for the lock
     */
    record Request(String lock, Duration lease, boolean renewed, Duration timeout) {}

    /**
     * A granted lock.
     *
     * @param token the fencing token; empty if the provider has none
     * @param lease the effective lease duration
     */
    record Grant(OptionalLong token, Duration lease) {}

    /**
     * A client's view of its lease.
     *
     * @param state the lease state
     * @param remaining the time until the lease expires
     * @param lossReason why the lease was lost; empty if it was not
     */
    record LeaseStatus(LeaseState state, Duration remaining, String lossReason) {}

    /**
     * A write as it arrives at the protected resource.
     *
     * @param value the new value
     * @param token the writer's fencing token, if any
     * @param ownerId the owner ID of the writer's lease
     */
    record Write(int value, OptionalLong token, String ownerId) {}
}
