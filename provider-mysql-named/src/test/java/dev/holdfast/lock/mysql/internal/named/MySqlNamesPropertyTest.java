package dev.holdfast.lock.mysql.internal.named;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.testing.AnyText;
import java.math.BigInteger;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;

/** Properties of the mapping from lock names to named locks. A failure prints its seed, and the next run retries it. */
class MySqlNamesPropertyTest {
    @Provide
    Arbitrary<String> spaces() {
        return AnyText.spaces("", "a", "A", "holdfast", "..", "-");
    }

    @Provide
    Arbitrary<String> names() {
        return AnyText.names(
                "a",
                "A",
                "b",
                "\0",
                "'",
                "\"",
                "`",
                "\\",
                "%",
                "_",
                ";",
                "--",
                "#",
                "/*",
                "*/",
                "') OR 1=1 -- ",
                "holdfast:",
                " ",
                "\t",
                "\u001a",
                "\u00e9",
                "\u00c9",
                "e\u0301",
                "\u00df",
                "ss",
                "\u0130",
                "\ud83d\ude00",
                "x".repeat(199));
    }

    /**
     * Schemas and namespaces cannot contain the NUL separator, so two hashed texts are equal only if all three parts
     * are. The result has at most 64 characters and no upper case, so MySQL distinguishes all results.
     */
    @Property(tries = 5000)
    void namedLockIsTheHashOfSchemaNamespaceAndName(
            @ForAll("spaces") String schema, @ForAll("spaces") String space, @ForAll("names") String name)
            throws Exception {
        String lock = new MySqlNames(schema, space).namedLock(name);
        assertThat(lock).matches("holdfast:[0-9a-z]{1,50}").hasSizeLessThanOrEqualTo(64);
        byte[] text = (schema + "\0" + space + "\0" + name).getBytes(StandardCharsets.UTF_8);
        assertThat(new BigInteger(lock.substring("holdfast:".length()), 36))
                .isEqualTo(
                        new BigInteger(1, MessageDigest.getInstance("SHA-256").digest(text)));
    }

    @Property(tries = 3000)
    void namesThatDifferAtAllAreDifferentLocks(
            @ForAll("spaces") String schema, @ForAll("names") String one, @ForAll("names") String other) {
        MySqlNames names = new MySqlNames(schema, "n");
        assertThat(names.namedLock(one).equals(names.namedLock(other))).isEqualTo(one.equals(other));
        assertThat(names.namedLock(one).equals(names.namedLock(one + "\0"))).isFalse();
        assertThat(names.namedLock(names.namedLock(one))).isNotEqualTo(names.namedLock(one));
        assertThat(MySqlNames.slot(one)).isBetween(0, MySqlNames.SLOTS - 1);
    }
}
