package dev.holdfast.lock.cli.process;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class KillScheduleTest {
    private static final long SECOND = 1_000_000_000;

    @ParameterizedTest
    @CsvSource({"PT30S, PT2S", "PT2S, PT2S", "PT30S, PT1H", "PT0.1S, PT0S", "PT24H, PT8760H"})
    void killsBeforeExpiryAndLeavesTimeForARenewal(Duration lease, Duration grace) {
        KillSchedule schedule = new KillSchedule(grace, 0);
        schedule.update(0, lease);
        assertThat(schedule.terminateAt()).isGreaterThanOrEqualTo(lease.toNanos() / 2);
        assertThat(schedule.killAt(schedule.terminateAt()))
                .isGreaterThanOrEqualTo(schedule.terminateAt())
                .isLessThan(lease.toNanos());
    }

    @Test
    void renewalsAllowAGracePeriodLongerThanTheLease() {
        KillSchedule schedule = new KillSchedule(Duration.ofSeconds(60), 0);
        schedule.update(0, Duration.ofSeconds(30));
        assertThat(schedule.killAt(0)).isEqualTo(29 * SECOND);
        schedule.update(50 * SECOND, Duration.ofSeconds(30));
        assertThat(schedule.killAt(0)).isEqualTo(60 * SECOND);
    }

    @Test
    void anExpiredLeaseLeavesNoGracePeriod() {
        KillSchedule schedule = new KillSchedule(Duration.ofSeconds(2), 0);
        schedule.update(0, Duration.ofSeconds(30));
        schedule.update(40 * SECOND, Duration.ZERO);
        assertThat(schedule.killAt(40 * SECOND)).isLessThan(40 * SECOND);
    }
}
