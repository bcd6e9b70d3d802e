package dev.holdfast.lock.internal.engine.request;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.memory.VirtualTime;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Base64;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Random;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class OwnerIdsTest {
    private static final Instant ASKED = Instant.parse("2027-01-09T03:00:00.123Z");

    /** Pins stored format 8. */
    @ParameterizedTest
    @CsvSource({
        "'', false, aL4Y3_7c9UZvDvtokvlNaT.z",
        "web.4711, false, aL4Y3_7c9UZvDvtokvlNaT.z.web.4711",
        "web.4711, true, aL4Y3_7c9UZvDvtokvlNaT.Rz.web.4711"
    })
    void theLayoutIsFixedAndTheReleaseReadsIt(String label, boolean shared, String id) {
        OwnerIds ids = new OwnerIds(new VirtualTime(), ASKED::toEpochMilli, new Random(1));
        assertThat(ids.ownerId(35, label, shared)).isEqualTo(id);
        assertThat(holder(id).askedAt()).contains(ASKED);
        assertThat(holder(id).label().orElse("")).isEqualTo(label);
        assertThat(holder(id).isShared()).isEqualTo(shared);

        // These are the patterns with which clients of format 7 read the label and the mode.
        Matcher labelled = Pattern.compile("(?:[A-Za-z0-9_-]{22}\\.R?[0-9a-z]+\\.|connection \\d.* from )(.+)")
                .matcher(id);
        assertThat(labelled.matches() ? labelled.group(1) : "").isEqualTo(label);
        assertThat(id.matches("[A-Za-z0-9_-]{22}\\.R[0-9a-z]+(?:\\..+)?")).isEqualTo(shared);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "kq3ZAAAAAAAAAAAAAAAAAA.1",
                "kq3ZAAAAAAAAAAAAAAAAAQ.1.web.4711",
                "kq3ZAAAAAAAAAAAAAAAAAg.R1",
                "kq3ZAAAAAAAAAAAAAAAAAw.1.T.1",
                "connection 12, event 345 from 10.0.0.1:5555",
                "0b1e7c2e-5a1d-4c58-9f0e-3f1c2d4b5a69:1",
                ""
            })
    void anOlderOrForeignIdHasNoTime(String id) {
        assertThat(holder(id).askedAt()).isEmpty();
    }

    @Test
    void theTimeIsThatOfTheWallClock() {
        Instant before = Instant.now().truncatedTo(ChronoUnit.MILLIS);
        String id = new OwnerIds(new VirtualTime()).ownerId(1, "", false);
        assertThat(holder(id).askedAt().orElseThrow()).isBetween(before, Instant.now());
    }

    private static LockStatus.Holder holder(String id) {
        return new LockStatus.Holder(id, OptionalLong.empty(), Optional.empty());
    }

    /** Copies of a snapshot share all state, and an owner ID must be unguessable. */
    @Test
    void everyAcquisitionHasNewRandomBits() {
        OwnerIds ids = new OwnerIds(new VirtualTime());
        int count = 1000;
        int[] set = new int[84];
        for (int i = 0; i < count; i++) {
            byte[] bytes =
                    Base64.getUrlDecoder().decode(ids.ownerId(1, "", false).substring(7, 21) + "AA");
            for (int bit = 0; bit < set.length; bit++) {
                set[bit] += bytes[bit / 8] >> (7 - bit % 8) & 1;
            }
        }
        for (int ones : set) {
            assertThat(ones).isBetween(count * 35 / 100, count * 65 / 100);
        }
    }

    @Test
    void copiesWhoseGeneratorsShareTheirStateDifferByTheClock() throws Exception {
        VirtualTime time = new VirtualTime();
        String first = new OwnerIds(time, ASKED::toEpochMilli, new Random(1)).ownerId(1, "", false);
        time.run(() -> {
            time.sleep(Duration.ofNanos(1));
            return true;
        });
        assertThat(new OwnerIds(time, ASKED::toEpochMilli, new Random(1)).ownerId(1, "", false))
                .isNotEqualTo(first);
    }
}
