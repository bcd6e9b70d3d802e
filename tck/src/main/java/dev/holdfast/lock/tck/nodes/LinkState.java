package dev.holdfast.lock.tck.nodes;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** The active faults, counters and connections of a {@link Link}. All mutable state is guarded by {@link #lock}. */
final class LinkState {
    private static final int MAX_HELD_REQUESTS = 4;

    final ReentrantLock lock = new ReentrantLock();

    /** Signalled when a fault starts or ends, or a connection closes. */
    final Condition changed = lock.newCondition();

    /** Signalled when queued data has been forwarded or discarded. */
    final Condition sent = lock.newCondition();

    final Set<LinkConnection> connections = new HashSet<>();
    boolean partitioned;
    boolean cut;
    boolean closed;
    boolean dropNextReply;
    boolean delayNextRequest;

    @Nullable
    RequestGate gate;

    @Nullable
    RequestRate rate;

    /** The first requests that the latest delay held back. They outlast the delay, so that a report can show them. */
    final List<byte[]> heldRequests = new ArrayList<>();

    /** Whether the latest delay has ended. Moving the gate does not end a delay. */
    boolean delivered;

    long delayNanos;
    long droppedBytes;
    long delayedBytes;

    /** Forgets the held requests of a delay that has ended. Called with the lock held. */
    void beginDelay() {
        if (delivered) {
            delivered = false;
            heldRequests.clear();
        }
    }

    /** Keeps a copy of a request that is held back. Called with the lock held. */
    void recordHeld(byte[] request, int length) {
        if (heldRequests.size() < MAX_HELD_REQUESTS) {
            heldRequests.add(Arrays.copyOf(request, length));
        }
    }

    /** Changes the faults under the lock, and wakes all forwarding threads. */
    void change(Runnable action) {
        locked(() -> {
            action.run();
            changed.signalAll();
            connections.forEach(LinkConnection::wake);
        });
    }

    void locked(Runnable action) {
        lock.lock();
        try {
            action.run();
        } finally {
            lock.unlock();
        }
    }

    long read(LongSupplier value) {
        lock.lock();
        try {
            return value.getAsLong();
        } finally {
            lock.unlock();
        }
    }
}
