package dev.holdfast.spring.internal.tick;

import dev.holdfast.spring.internal.tick.Tick.Due;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Finds the tick for each call that the scheduler makes of one bean's method. Thread-safe.
 *
 * <p>Spring does not pass the scheduled time. It also drops the ticks that come while a job overruns or waits for a thread,
 * so a late call counts as the latest tick.
 */
public final class CronJob {
    /** The scheduler waits by the monotonic clock, so a call may be early by this part of the interval. */
    private static final int EARLY_DIVISOR = 20;

    /** How soon a call follows another that has taken its tick. */
    private static final Duration FOLLOWING = Duration.ofSeconds(5);

    private final Clock clock;
    private final DefaultRetry retry;
    private final TickLog log;

    /** The last tick that a call has taken from each schedule, or else the time of the start. */
    private final Map<Cron, Instant> taken = new LinkedHashMap<>();

    private @Nullable Due repeated;
    private Instant repeatUntil = Instant.MIN;

    public CronJob(List<Cron> schedules, Clock clock, DefaultRetry retry, TickLog log) {
        this.clock = clock;
        this.retry = retry;
        this.log = log;
        schedules.forEach(cron -> taken.put(cron, clock.instant()));
    }

    /** Returns the tick for a call. If none is due, the application has run the scheduler's task by hand. */
    public synchronized Tick take() {
        Instant now = clock.instant();
        Due due = taken.entrySet().stream()
                .flatMap(each -> due(each.getKey(), each.getValue(), now).stream())
                .min(Comparator.comparing(
                        each -> Duration.between(each.time(), now).abs()))
                .orElse(null);
        if (due == null) {
            due = now.isBefore(repeatUntil) ? repeated : null;
        } else {
            Instant previous = Objects.requireNonNull(taken.put(due.cron(), due.time()));
            if (due.cron().after(previous).isBefore(due.time())) {
                // This may be the late call for an older tick, and the call for the new one may still come.
                repeated = due;
                repeatUntil = (due.time().isAfter(now) ? due.time() : now).plus(FOLLOWING);
            }
        }
        return new Tick(due);
    }

    Instant now() {
        return clock.instant();
    }

    DefaultRetry retry() {
        return retry;
    }

    TickLog log() {
        return log;
    }

    private Optional<Due> due(Cron cron, Instant since, Instant now) {
        Instant latest = cron.latest(since, now);
        Instant next = cron.after(latest);
        Duration tolerance = Duration.between(latest, next).dividedBy(EARLY_DIVISOR);
        Instant tick = Duration.between(now, next).compareTo(tolerance) < 0 ? next : latest;
        return tick.equals(since) ? Optional.empty() : Optional.of(new Due(this, cron, tick));
    }
}
