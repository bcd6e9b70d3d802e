package dev.holdfast.lock.bench;

import dev.holdfast.lock.LockOptions;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Replaces the semaphore of {@link Workload#PERMITS} with one plain lock per permit. Each thread always takes the same
 * lock, so the result shows how many permits a backend keeps in use if no caller has to search for a free one.
 */
record SemaphoreControl(Peer locks) implements Peer.Opener {
    private static final int LOCKS = Workload.PERMITS.permits();
    private static final AtomicInteger THREADS = new AtomicInteger();

    /** Each run starts new threads, whose consecutive numbers spread them evenly over the locks. */
    private static final ThreadLocal<Integer> LOCK = ThreadLocal.withInitial(() -> THREADS.getAndIncrement() % LOCKS);

    /** Returns the control. Calls with the same argument return equal peers, which share their results. */
    static Peer of(Peer locks) {
        return new Peer("control: " + LOCKS + " plain " + locks.name() + " locks", new SemaphoreControl(locks));
    }

    @Override
    public Peer.Client open(LockOptions servers) throws Exception {
        Peer.Client client = locks.opener().open(servers);
        return new Peer.Client(name -> client.lock(name + "-" + LOCK.get()), client.resources());
    }
}
