package dev.holdfast.spring.internal.tick;

import static java.time.Duration.ofHours;
import static java.time.Duration.ofMinutes;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockRequest;
import java.time.Instant;
import java.time.ZoneId;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class CronTest {
    private static final List<String> LOCKS = List.of("report");
    private static final ZoneId BERLIN = ZoneId.of("Europe/Berlin");
    private static final Instant NOON = Instant.parse("2027-01-05T12:00:00Z");

    private static Cron cron(String expression) {
        return new Cron("reports", "send", expression, BERLIN);
    }

    /** Instances of different versions must ask for the same names. */
    @Test
    void theNamesHaveTheLayoutOfFormat7() {
        assertThat(cron("0 0 * * * *").markName(NOON, LOCKS)).isEqualTo("report#tick-8f53b58125ae-74");
        assertThat(cron("0 0 * * * *").markName(NOON, List.of("x".repeat(301), "y")))
                .isEqualTo("#tick-69e507b28322-74");
        // The next tick, 127 minutes later, has the same slot.
        assertThat(cron("0 3,56 13,16 * * *").markName(NOON.plus(ofMinutes(56)), LOCKS))
                .endsWith("-132");
    }

    @Test
    void theLongestLockNameHasAValidMark() {
        for (String lock : List.of("\u20ac".repeat(300), "x".repeat(1024))) {
            assertThat(LockRequest.of(cron("@daily").markName(NOON, List.of(lock)))
                            .name())
                    .contains("#tick-");
        }
    }

    @Test
    void theNumberOfNamesIsBounded() {
        assertThat(ticks(cron("* * * * * *"), NOON, 400)
                        .map(tick -> cron("* * * * * *").markName(tick, LOCKS))
                        .distinct())
                .hasSize(127);
    }

    @Test
    void aMarkOutlastsTheNextTickButNotTheLongestLease() {
        assertThat(cron("0 0 * * * *").markTime(NOON, NOON.plusSeconds(10)))
                .isEqualTo(ofHours(1).plusSeconds(20));
        assertThat(cron("0 0 3 29 2 *").markTime(NOON, NOON)).isEqualTo(LockRequest.MAX_LEASE);
        assertThat(cron("0 0 0 31 2 *").markTime(NOON, NOON)).isEqualTo(LockRequest.MAX_LEASE);
    }

    /** The second and third schedules have a gap of 127 minutes and of 127 days. The fourth has bursts. */
    @ParameterizedTest
    @ValueSource(
            strings = {
                "0 0 * * * *",
                "0 3,56 0,3 * * *",
                "0 0 0 1,8 1,5 *",
                "* 0 * * * *",
                "4 0 2 * * *",
                "0 */30 * * * *"
            })
    void marksThatCanExistTogetherDiffer(String expression) {
        for (String beforeClocksChange : List.of("2027-03-27T23:00:00Z", "2027-10-30T23:00:00Z")) {
            assertNoOverlap(expression, Instant.parse(beforeClocksChange));
        }
    }

    @Test
    void marksThatCanExistTogetherDifferForRandomSchedules() {
        Random random = new Random(7);
        for (int i = 0; i < 100; i++) {
            String seconds = random.nextInt(60) + "," + random.nextInt(60) + "," + random.nextInt(60);
            assertNoOverlap(seconds + " */" + (1 + random.nextInt(6)) + " * * * *", NOON);
        }
    }

    private static void assertNoOverlap(String expression, Instant start) {
        Cron cron = cron(expression);
        Map<String, Instant> takenUntil = new HashMap<>();
        ticks(cron, start, 150).forEach(tick -> {
            Instant earlier = takenUntil.put(cron.markName(tick, LOCKS), tick.plus(cron.markTime(tick, tick)));
            if (earlier != null) {
                assertThat(earlier).as("%s at %s", expression, tick).isBefore(tick.minusSeconds(30));
            }
        });
    }

    private static Stream<Instant> ticks(Cron cron, Instant start, int count) {
        return Stream.iterate(cron.after(start), cron::after).limit(count);
    }
}
