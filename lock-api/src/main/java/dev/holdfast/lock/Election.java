package dev.holdfast.lock;

import dev.holdfast.lock.internal.engine.pattern.Campaign;
import java.util.Optional;

/** A candidate that campaigns for leadership until it is closed. See {@link LockClient#elect}. Thread-safe. */
public final class Election implements AutoCloseable {
    private final Campaign campaign;

    Election(Campaign campaign) {
        this.campaign = campaign;
    }

    /**
     * Returns the lease of the current term, or empty if this candidate does not lead. Like {@link Lease#isHeld()}, it
     * does not block and sends no request. To see which candidate leads, use {@link LockClient#inspect}.
     *
     * <p>To step down, release the lease. The body is then interrupted, the lock becomes free when the body has returned,
     * and the candidate campaigns again.
     */
    public Optional<Lease> leadership() {
        return campaign.leadership();
    }

    /**
     * Stops campaigning and interrupts the body. The lock is renewed until the body returns, and released only then, so
     * no successor starts beside it.
     *
     * <p>This method waits for that release for at most the {@linkplain LockOptions#CLOSE_TIMEOUT close timeout}, unless
     * the body calls it. It is idempotent, and preserves the caller's interrupt flag.
     */
    @Override
    public void close() {
        campaign.close();
    }
}
