package dev.holdfast.lock.mysql.internal.named;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;

class MySqlNamesTest {
    /** A small alphabet makes names, namespaces and schemas similar. */
    @Test
    void differentNamesAreDifferentLocks() {
        Random random = new Random(7);
        Set<List<String>> named = new HashSet<>();
        Set<String> locks = new HashSet<>();
        for (int i = 0; i < 20_000; i++) {
            String schema = text(random, "ab", 2);
            String namespace = text(random, "ab", 2);
            String name = text(random, "aAb \0é", 6);
            boolean fresh = named.add(List.of(schema, namespace, name));
            assertThat(locks.add(new MySqlNames(schema, namespace).namedLock(name)))
                    .isEqualTo(fresh);
        }
        assertThat(named).hasSizeGreaterThan(10_000);
    }

    /** A named lock has at most 64 characters, and is case-insensitive. */
    @Test
    void namedLocksFitTheServersLimits() {
        List<String> names = new ArrayList<>(List.of("", "x", "x".repeat(1024), "Aa", "BB"));
        Random random = new Random(8);
        for (int i = 0; i < 1000; i++) {
            names.add(text(random, "xyz😀", 300));
        }
        assertThat(names)
                .allSatisfy(name ->
                        assertThat(new MySqlNames("s", "n").namedLock(name)).matches("holdfast:[a-z0-9]{1,55}"));
    }

    @Test
    void slotDependsOnlyOnTheHashCode() {
        assertThat(MySqlNames.slot("sku:42")).isEqualTo(Math.floorMod("sku:42".hashCode(), 64));
        assertThat(MySqlNames.slot("Aa")).isEqualTo(MySqlNames.slot("BB"));
        assertThat(MySqlNames.slot("polygenelubricants")).isBetween(0, 63);
    }

    private static String text(Random random, String characters, int maxLength) {
        int[] points = characters.codePoints().toArray();
        StringBuilder text = new StringBuilder();
        for (int left = random.nextInt(maxLength + 1); left > 0; left--) {
            text.appendCodePoint(points[random.nextInt(points.length)]);
        }
        return text.toString();
    }
}
