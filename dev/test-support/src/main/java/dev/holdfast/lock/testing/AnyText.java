package dev.holdfast.lock.testing;

import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;

/**
 * Generators of namespaces and lock names for property tests.
 *
 * <p>Providers share only the generators: each property test asserts its backend's own key encoding.
 */
public final class AnyText {
    private AnyText() {}

    /** Generates valid namespaces, favouring the given ones, which are special to the backend. */
    public static Arbitrary<String> spaces(String... special) {
        return Arbitraries.oneOf(
                Arbitraries.of(special),
                Arbitraries.strings()
                        .withCharRange('a', 'z')
                        .withCharRange('A', 'Z')
                        .numeric()
                        .withChars("._-")
                        .ofMaxLength(64));
    }

    /**
     * Generates lock names from arbitrary Unicode and the given pieces, which are special to the backend or its key
     * encoding.
     */
    public static Arbitrary<String> names(String... pieces) {
        Arbitrary<String> unicode = Arbitraries.integers()
                .between(0, 0x10ffff)
                .filter(c -> c < 0xd800 || c > 0xdfff)
                .map(Character::toString);
        return Arbitraries.oneOf(Arbitraries.of(pieces), unicode)
                .list()
                .ofMinSize(1)
                .ofMaxSize(12)
                .map(list -> String.join("", list));
    }
}
