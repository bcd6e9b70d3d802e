package dev.holdfast.lock.internal.engine.request;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.memory.VirtualTime;
import java.time.Duration;
import java.util.Base64;
import java.util.Random;
import org.junit.jupiter.api.Test;

class OwnerIdsTest {
    /** Copies of a snapshot share all state, and an owner ID must be unguessable. */
    @Test
    void everyAcquisitionHasNewRandomBits() {
        OwnerIds ids = new OwnerIds(new VirtualTime());
        int count = 1000;
        int[] set = new int[128];
        for (int i = 0; i < count; i++) {
            byte[] bytes =
                    Base64.getUrlDecoder().decode(ids.ownerId(1, "", false).replace(".1", ""));
            assertThat(bytes).hasSize(16);
            for (int bit = 0; bit < set.length; bit++) {
                set[bit] += bytes[bit / 8] >> (bit % 8) & 1;
            }
        }
        for (int ones : set) {
            assertThat(ones).isBetween(count * 35 / 100, count * 65 / 100);
        }
    }

    @Test
    void copiesWhoseGeneratorsShareTheirStateDifferByTheClock() throws Exception {
        VirtualTime time = new VirtualTime();
        String first = new OwnerIds(time, new Random(1)).ownerId(1, "", false);
        time.run(() -> {
            time.sleep(Duration.ofNanos(1));
            return true;
        });
        assertThat(new OwnerIds(time, new Random(1)).ownerId(1, "", false)).isNotEqualTo(first);
    }
}
