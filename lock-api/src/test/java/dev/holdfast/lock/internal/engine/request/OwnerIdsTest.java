package dev.holdfast.lock.internal.engine.request;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Base64;
import org.junit.jupiter.api.Test;

class OwnerIdsTest {
    /** Copies of a snapshot share all state, and an owner ID must be unguessable. */
    @Test
    void everyAcquisitionHasNewRandomBits() {
        OwnerIds ids = new OwnerIds();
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
}
