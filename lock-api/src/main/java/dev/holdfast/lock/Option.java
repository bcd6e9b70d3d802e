package dev.holdfast.lock;

import dev.holdfast.lock.internal.config.DurationSyntax;
import dev.holdfast.lock.internal.config.Spelling;
import java.time.Duration;
import java.util.Arrays;
import java.util.Collections;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * For providers only: a typed option of {@link LockOptions}, with its name in a URI, its parser and its default value.
 * An application sets an option by its name, in the URI or with {@link LockOptions.Builder#option}.
 *
 * @param <T> the type of its value
 */
public final class Option<T> {
    private final String name;
    private final T fallback;
    private final Function<String, T> parser;
    private final boolean secret;

    private Option(String name, T fallback, Function<String, T> parser, boolean secret) {
        this.name = Objects.requireNonNull(name, "name");
        this.fallback = Objects.requireNonNull(fallback, "fallback");
        this.parser = Objects.requireNonNull(parser, "parser");
        this.secret = secret;
    }

    /**
     * Creates an option of any type.
     *
     * @param parser converts the text, or throws an IllegalArgumentException that states the expected form; text
     *     that it rejects is tried again without surrounding whitespace, and then in lower case
     */
    public static <T> Option<T> of(String name, T fallback, Function<String, T> parser) {
        return new Option<>(name, fallback, parser, false);
    }

    /** Creates an option whose value is the text itself. */
    public static Option<String> text(String name, String fallback) {
        return of(name, fallback, Function.identity());
    }

    /** Creates an option that is {@code true} or {@code false}. */
    public static Option<Boolean> flag(String name, boolean fallback) {
        return of(name, fallback, text -> switch (text) {
            case "true" -> true;
            case "false" -> false;
            default -> throw new IllegalArgumentException("expected true or false");
        });
    }

    /** Creates an integer option with inclusive bounds. */
    public static Option<Integer> number(String name, int fallback, int min, int max) {
        return of(name, fallback, text -> {
            String expected = "expected a whole number from " + min + " to " + max;
            try {
                int value = Integer.parseInt(text);
                if (value >= min && value <= max) {
                    return value;
                }
            } catch (NumberFormatException e) {
                throw new IllegalArgumentException(expected, e);
            }
            throw new IllegalArgumentException(expected);
        });
    }

    /**
     * Creates a duration option with inclusive bounds, written as for {@link #parseDuration}.
     */
    public static Option<Duration> duration(String name, Duration fallback, Duration min, Duration max) {
        return of(name, fallback, text -> {
            Duration value = parseDuration(text);
            if (value.compareTo(min) < 0 || value.compareTo(max) > 0) {
                throw new IllegalArgumentException("expected " + show(min) + " to " + show(max));
            }
            return value;
        });
    }

    /** Creates an option for comma-separated enum constants, each spelled as by {@link #word}. The default is empty. */
    public static <E extends Enum<E>> Option<Set<E>> anyOf(String name, Class<E> type) {
        return of(name, Set.of(), text -> {
            E[] constants = type.getEnumConstants();
            Set<E> all = EnumSet.noneOf(type);
            for (String word : text.split(",", -1)) {
                all.add(Arrays.stream(constants)
                        .filter(constant -> Spelling.same(constant.name(), word.strip()))
                        .findFirst()
                        .orElseThrow(() -> new IllegalArgumentException("expected a list of "
                                + Arrays.stream(constants).map(Option::word).collect(Collectors.joining(", ")))));
            }
            return Collections.unmodifiableSet(all);
        });
    }

    /** Returns an enum constant as it is spelled in options: {@code NO_FAILOVER} becomes {@code no-failover}. */
    public static String word(Enum<?> constant) {
        return constant.name().toLowerCase(Locale.ROOT).replace('_', '-');
    }

    /** Returns a copy whose value never appears in messages, logs or {@code toString()}. */
    public Option<T> asSecret() {
        return new Option<>(name, fallback, parser, true);
    }

    /** Returns the option's name in a URI. */
    public String name() {
        return name;
    }

    /** Returns the default value. */
    public T fallback() {
        return fallback;
    }

    /** Returns whether the value must be hidden. */
    public boolean isSecret() {
        return secret;
    }

    T parse(String text) {
        try {
            return parser.apply(text);
        } catch (IllegalArgumentException asWritten) {
            // The exact text comes first, so whitespace and letter case keep their meaning wherever they have one.
            for (String variant :
                    secret ? List.<String>of() : List.of(text.strip(), Spelling.lowerCase(text.strip()))) {
                try {
                    return parser.apply(variant);
                } catch (IllegalArgumentException e) {
                    // The problem is reported for the text as it was written.
                }
            }
            throw asWritten;
        }
    }

    @Override
    public String toString() {
        return name;
    }

    /**
     * Parses a duration such as {@code 250ms}, {@code 0.5s}, {@code 5sec}, {@code 1m30s}, {@code 2 hours} or {@code
     * PT5S}, in any letter case. A number without a unit is refused.
     *
     * @throws IllegalArgumentException with the expected form, and a corrected spelling where there is one
     */
    public static Duration parseDuration(String text) {
        return DurationSyntax.parse(text);
    }

    private static String show(Duration d) {
        return d.toMillis() % 1000 == 0 ? d.toSeconds() + "s" : d.toMillis() + "ms";
    }
}
