package dev.holdfast.spring.internal.tick;

import static dev.holdfast.spring.internal.StarterLog.LOG;

import dev.holdfast.lock.LockException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.spring.internal.method.LockedMethod;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/** Logs the ticks of one job that this instance has started or could not start, and remembers the last of each. */
public final class TickLog {
    /** The ticks with one outcome. Thread-safe. */
    static final class Series {
        private static final Duration LOG_INTERVAL = Duration.ofMinutes(1);

        private Instant last = Instant.EPOCH;
        private Instant lastLogged = Instant.EPOCH;

        /** Returns whether the tick is to be logged at the outcome's own level. Each tenant's call of a tick is. */
        private synchronized boolean add(Instant tick) {
            last = tick;
            if (Duration.between(lastLogged, tick).abs().compareTo(LOG_INTERVAL) >= 0) {
                lastLogged = tick;
            }
            return tick.equals(lastLogged);
        }

        synchronized long lastEpochSecond() {
            return last.getEpochSecond();
        }
    }

    final Series started = new Series();
    final Series blocked = new Series();
    private final LockedMethod job;

    public TickLog(LockedMethod job) {
        this.job = job;
    }

    void started(Instant tick, List<String> locks) {
        LOG.log(
                started.add(tick) ? Level.INFO : Level.DEBUG,
                () -> "Running " + describe(tick) + " under " + LockRequest.of(locks.get(0)));
    }

    /** Asks the servers for the holder, which blocks. The mark is free again, so the tick may still run. */
    void blocked(Instant tick, List<String> locks) {
        LOG.log(
                blocked.add(tick) ? Level.WARNING : Level.DEBUG,
                () -> "Could not start " + describe(tick) + ", because " + cause(locks)
                        + ". The tick is missed unless another instance runs it; see"
                        + " docs/operations.md#a-job-did-not-run");
    }

    private String describe(Instant tick) {
        return "the tick " + tick + " of " + LockedMethod.describe(job.method());
    }

    private String cause(List<String> locks) {
        try {
            for (String lock : locks) {
                Optional<LockStatus.Holder> holder = job.client().inspect(lock).flatMap(LockStatus::holder);
                if (holder.isPresent()) {
                    return LockRequest.of(lock) + " is held by " + describe(holder.get());
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } catch (LockException | IllegalStateException unavailableOrClosed) {
            LOG.log(Level.DEBUG, "Could not find the holder that blocks a tick", unavailableOrClosed);
        }
        return LockRequest.of(locks.get(0)) + (locks.size() > 1 ? " or another of its locks" : "") + " was busy";
    }

    private static String describe(LockStatus.Holder holder) {
        return holder.label().orElse(holder.id())
                + holder.askedAt()
                        .map(time -> ", which asked for it at " + time)
                        .orElse("");
    }
}
