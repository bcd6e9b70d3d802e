package dev.holdfast.lock.spi;

import dev.holdfast.lock.spi.LockBackend.Observed;
import dev.holdfast.lock.spi.support.ProbeCache;
import java.util.Objects;
import java.util.function.Function;

/**
 * A probe cache: probes the servers in the background and caches the result for {@link LockBackend#observed()}. A
 * backend that needs more of a probe than its guarantees uses {@link ProbeCache} directly.
 *
 * <p>A backend calls {@link #probePeriodically()} once it is open, {@link #again()} whenever it may be talking to a
 * different server process, and {@link #awaitProbe} before it reports a grant. One probe runs at a time, and a failed
 * probe is retried until {@link #close()}: after a second, or after up to ten if it was slow.
 *
 * <p>This class is thread-safe. Only {@link #awaitProbe} blocks.
 */
public final class Lookout {
    /** A probe of the servers; may block. */
    @FunctionalInterface
    public interface Look {
        /** Reads the servers' configuration and returns their guarantees. Is called again after any exception. */
        Observed look() throws BackendException, InterruptedException;
    }

    private final ProbeCache<Observed> cache;
    private volatile boolean hasProbed;

    /**
     * Creates an idle instance.
     *
     * @param opened the result of the probe at open, with which later results are compared
     */
    public Lookout(TimeSource time, Observed opened, Look look) {
        Objects.requireNonNull(look, "look");
        this.cache = new ProbeCache<>(
                time, Objects.requireNonNull(opened, "opened"), Function.identity(), () -> publish(look.look()));
    }

    /** Sets the result of the probe at open, for a backend that creates this object before it has connected. */
    public void opened(Observed seen) {
        cache.publish(seen);
        cache.setBaseline(seen);
        if (hasProbed) {
            // The background result that this call replaced may have been the newer one.
            cache.invalidate();
        }
    }

    /** Probes every 10 seconds from now on, because configuration and replication change without a reconnect. */
    public void probePeriodically() {
        cache.probePeriodically();
    }

    /**
     * Returns the latest result. While the guarantees differ from those at open, calls also trigger probes, so that a
     * repair is noticed quickly: one second apart at first, and up to 10 seconds apart while nothing changes.
     */
    public Observed observed() {
        return cache.observed();
    }

    /** Marks the latest result as outdated and requests a probe that starts after this call. */
    public void again() {
        cache.invalidate();
    }

    /**
     * Waits until a probe that started after the last call of {@link #again()} has succeeded, so that no lock is
     * granted on the strength of a probe of an earlier server process. Returns at once if the result is current.
     *
     * @param deadline an instant of the time source
     * @return whether the result is current; false at the deadline, or if this object is closed
     */
    public boolean awaitProbe(long deadline) throws InterruptedException {
        return cache.awaitProbe(deadline);
    }

    /** Stops probing. A probe that is running ends by itself. */
    public void close() {
        cache.close();
    }

    private void publish(Observed result) {
        hasProbed = true;
        cache.publish(result);
    }
}
