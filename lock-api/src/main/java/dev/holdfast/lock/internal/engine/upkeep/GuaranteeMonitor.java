package dev.holdfast.lock.internal.engine.upkeep;

import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.LockRefusedException;
import dev.holdfast.lock.internal.engine.request.EngineConfig;
import dev.holdfast.lock.internal.engine.state.ClientState;
import dev.holdfast.lock.internal.engine.state.LockTable;
import dev.holdfast.lock.internal.engine.task.BackgroundLog;
import dev.holdfast.lock.internal.engine.task.MaintenanceLoop;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.LockBackend.Observed;
import dev.holdfast.lock.spi.support.Mutex;
import java.time.Duration;

/**
 * Enforces a client's requirements against the backend's latest probe. While the servers fall short, acquires are
 * refused, and locks that are held at that point are lost. This class is thread-safe.
 */
public final class GuaranteeMonitor implements MaintenanceLoop.Job {
    private static final long POLL_INTERVAL = Duration.ofSeconds(1).toNanos();

    private final EngineConfig config;
    private final LockBackend backend;
    private final LockTable table;
    private final MaintenanceLoop loop;
    private final BackgroundLog log;

    // Serializes reviews, so that the result for an older probe cannot overwrite that for a newer one.
    private final Mutex reviewLock = new Mutex();
    private volatile Observed reviewed;
    /** The revision of the requirements in the last review. Written after {@link #shortfall}. */
    private volatile int reviewedRevision;
    /** Why the servers no longer meet the requirements, or empty if they do. Written before {@link #reviewed}. */
    private volatile String shortfall = "";

    /** Whether locks may still be held although the servers fall short. */
    private volatile boolean lossesPending;

    /** @param atOpen the probe result at open, which met the requirements */
    public GuaranteeMonitor(EngineConfig config, LockBackend backend, ClientState client, Observed atOpen) {
        this.config = config;
        this.backend = backend;
        this.table = client.table();
        this.loop = client.loop();
        this.log = client.log();
        this.reviewed = atOpen;
    }

    /** Throws {@link LockRefusedException} unless the latest probe meets the requirements. */
    public void requireMet() {
        review();
        String reason = shortfall;
        if (!reason.isEmpty()) {
            throw new LockRefusedException(
                    config.options() + " no longer meets the required guarantees: " + reason, null);
        }
    }

    /** Reviews once per second for as long as locks are in use, because the next renewal may be minutes away. */
    public void watch() {
        if (!config.requirements().isEmpty()) {
            loop.runBy(config.time().nanoTime() + POLL_INTERVAL);
        }
    }

    @Override
    public long run(long now) {
        review();
        return config.requirements().isEmpty() || table.isEmpty() ? MaintenanceLoop.NEVER : POLL_INTERVAL;
    }

    /** Evaluates the backend's latest probe. Costs two comparisons if nothing has changed. */
    @SuppressWarnings("ReferenceEquality") // a backend reports a change by returning a new object
    private void review() {
        if (backend.observed() != reviewed || config.requirements().revision() != reviewedRevision) {
            reviewLock.run(this::evaluateLatest);
        }
        if (lossesPending) {
            lossesPending = false;
            try {
                loseAll(shortfall);
            } catch (Throwable e) {
                lossesPending = true;
                throw e;
            }
        }
    }

    private void evaluateLatest() {
        Observed latest = backend.observed();
        int revision = config.requirements().revision();
        boolean changed = !latest.equals(reviewed);
        if (changed || revision != reviewedRevision) {
            shortfall = String.join("; ", config.requirements().explainShortfall(latest));
            lossesPending = true;
        }
        if (changed) {
            log.log(
                    System.Logger.Level.INFO,
                    "Server configuration of " + config.options() + " changed: " + String.join("; ", latest.reasons()));
        }
        reviewed = latest;
        reviewedRevision = revision;
    }

    private void loseAll(String reason) {
        if (!reason.isEmpty()) {
            LeaseLoss loss = new LeaseLoss(
                    LeaseLoss.Cause.GUARANTEES_LOWERED,
                    "the servers no longer meet the required guarantees: " + reason);
            table.openLocks().forEach(lock -> lock.lose(loss));
        }
    }
}
