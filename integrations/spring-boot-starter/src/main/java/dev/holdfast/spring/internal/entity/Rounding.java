package dev.holdfast.spring.internal.entity;

import java.math.BigDecimal;
import java.math.MathContext;
import java.math.RoundingMode;
import java.sql.Timestamp;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoField;
import java.time.temporal.Temporal;
import java.util.Date;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Tells a column's rounding from a change. After a session has saved an entity, its loaded state has the values that it
 * sent, and not those that the database kept. Only the stored value shows the column's real precision.
 */
final class Rounding {
    private static final MathContext FLOAT_DIGITS = new MathContext(6);

    private Rounding() {}

    /** Returns whether a column could turn the sent value into the stored one. */
    static boolean couldStore(@Nullable Object sent, @Nullable Object stored) {
        if (sent instanceof BigDecimal given && stored instanceof BigDecimal kept) {
            // A column without a fixed scale returns whole numbers too, so 0 after 0.40 is a change.
            BigDecimal rounded = kept.scale() > 0 ? given.setScale(kept.scale(), RoundingMode.HALF_UP) : given;
            return rounded.compareTo(kept) == 0;
        }
        if (sent instanceof Float given && Float.isFinite(given) && stored instanceof Float kept) {
            // MySQL returns six digits.
            return new BigDecimal(given).round(FLOAT_DIGITS).floatValue() == kept;
        }
        if (sent instanceof Date given && stored instanceof Date kept) {
            return couldStore(instant(given), instant(kept));
        }
        if (sent instanceof Temporal given
                && stored instanceof Temporal kept
                && kept.isSupported(ChronoField.NANO_OF_SECOND)) {
            return Duration.between(kept, given).abs().compareTo(precision(kept)) < 0;
        }
        if (sent instanceof String given && stored instanceof String padded) {
            return padded.startsWith(given) && padded.substring(given.length()).matches(" *");
        }
        return Objects.deepEquals(sent, stored);
    }

    private static Duration precision(Temporal stored) {
        int nanos = stored.get(ChronoField.NANO_OF_SECOND);
        if (nanos == 0) {
            return Duration.ofSeconds(1);
        }
        return nanos % 1_000_000 == 0 ? Duration.ofMillis(1) : Duration.ofNanos(1000);
    }

    /** JDBC's dates and times do not support {@code toInstant}. */
    @SuppressWarnings("JavaUtilDate")
    private static Instant instant(Date date) {
        return date instanceof Timestamp exact ? exact.toInstant() : Instant.ofEpochMilli(date.getTime());
    }
}
