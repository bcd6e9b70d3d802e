package dev.holdfast.spring.internal.tick;

import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.internal.hooks.Mark;
import dev.holdfast.lock.spi.support.NameHashing;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.time.ZonedDateTime;
import java.util.List;
import org.springframework.scheduling.support.CronExpression;

/**
 * One cron schedule of one bean's method. Names the marks of its ticks, and tells how long each must last.
 *
 * <p>The names form a ring, because MongoDB keeps a document for each name. Servers store them, so their form never changes.
 */
public final class Cron {
    /** How far the instances' clocks may differ. */
    private static final Duration SKEW = Duration.ofSeconds(30);

    /** A prime above twice the skew in seconds, which divides the period of no schedule. */
    private static final long SLOTS = 127;

    /** Leaves room for the suffix within the longest lock name, whatever the characters. */
    private static final int MAX_PREFIX_CHARS = 300;

    private final String id;
    private final CronExpression expression;
    private final ZoneId zone;

    public Cron(String bean, String method, String expression, ZoneId zone) {
        this.id = String.join("\n", bean, method, expression);
        this.expression = CronExpression.parse(expression);
        this.zone = zone;
    }

    /** Returns the first tick after the given time, or {@link Instant#MAX} if there is none. */
    Instant after(Instant time) {
        ZonedDateTime next = expression.next(time.atZone(zone));
        return next == null ? Instant.MAX : next.toInstant();
    }

    /** Returns the last tick up to {@code now}, or {@code since} if no tick has followed that time. */
    Instant latest(Instant since, Instant now) {
        Instant latest = since;
        for (Instant next = after(since); !next.isAfter(now); next = after(next)) {
            latest = next;
        }
        return latest;
    }

    /** Returns the name of a tick's mark. The hash separates jobs that share their locks. */
    String markName(Instant tick, List<String> locks) {
        String prefix = locks.get(0).length() <= MAX_PREFIX_CHARS ? locks.get(0) : "";
        String hash = NameHashing.sha256Hex(id + "\n" + String.join("\n", locks));
        return Mark.name(prefix, hash, slot(tick) + SLOTS * collisions(tick));
    }

    /** Returns how long a mark must last from now. A call counts as the latest tick, so the next tick ends that need. */
    Duration markTime(Instant tick, Instant now) {
        Duration time = Duration.between(now, after(tick)).plus(SKEW);
        return time.compareTo(LockRequest.MAX_LEASE) < 0 ? time : LockRequest.MAX_LEASE;
    }

    private static long slot(Instant tick) {
        return tick.getEpochSecond() % SLOTS;
    }

    /** Returns a number that differs from that of a later tick in the same slot, if the two marks can exist together. */
    private int collisions(Instant tick) {
        Instant next = after(tick);
        for (Instant later = next; isWithinReach(later, next); later = after(later)) {
            if (slot(later) == slot(tick)) {
                return collisions(later) + 1;
            }
        }
        return 0;
    }

    /** A mark outlasts the next tick by the skew, and an instance can ask for a later one that much too early. */
    private static boolean isWithinReach(Instant later, Instant next) {
        return later.isBefore(Instant.MAX) && !later.isAfter(next.plus(SKEW.multipliedBy(2)));
    }
}
