package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Named.named;

import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The limits on a configuration, and on the messages about it. */
class OptionLimitsTest {
    private static final String HUGE = "hush".repeat(20_000);

    private static String options(int count) {
        return IntStream.range(0, count).mapToObj(i -> "o" + i + "=hush").collect(Collectors.joining("&"));
    }

    private static void assertRefused(ThrowingCallable call, String reason) {
        assertThatThrownBy(call)
                .isInstanceOf(LockConfigurationException.class)
                .extracting(Throwable::getMessage)
                .satisfies(message -> assertThat(message.length()).isLessThan(4100))
                .asString()
                .contains(reason)
                .doesNotContain("hush");
    }

    @Test
    void acceptsAUriAtTheLimits() {
        String password = "p".repeat(65_536 - "redis://:@host".length());
        assertThat(LockOptions.parse("redis://:" + password + "@host").password())
                .contains(password);
        assertThat(LockOptions.parse("redis://host?" + options(256)).option("o255"))
                .contains("hush");
        assertRefused(() -> LockOptions.parse("redis://:p" + password + "@host"), "65537 characters");
        assertRefused(() -> LockOptions.parse("redis://host?" + options(257)), "257 options and the limit is 256");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {"redis://:%s@host", "redis://host/%s", "redis://%s", " 'jdbc:mysql://h/d?password=%s' ", "%s"})
    void refusesALongUri(String form) {
        assertRefused(() -> LockProviders.open(form.formatted(HUGE)), "the limit is 65536");
    }

    @Test
    void shortensTheMessageOfEveryException() {
        assertThat(new LockRefusedException("Cannot open " + HUGE + ": the remedy", null).getMessage())
                .hasSizeLessThanOrEqualTo(4100)
                .endsWith("the remedy");
    }

    @Test
    void refusesAConfiguredUriThatTheJvmCouldNotDecode() {
        System.setProperty(LockProviders.URI_PROPERTY, "memory://hush/m\uFFFD\uFFFDnchen");
        try {
            assertRefused(() -> LockProviders.open(), "LC_ALL=C.UTF-8");
        } finally {
            System.clearProperty(LockProviders.URI_PROPERTY);
        }
    }

    @Test
    void stopsAtTheFirstInvalidRequirements() {
        assertThatThrownBy(() -> Require.parse("a,".repeat(30_000)))
                .isInstanceOfSatisfying(
                        LockConfigurationException.class,
                        e -> assertThat(e.problems()).hasSize(20));
    }

    static Stream<Named<Consumer<LockOptions.Builder>>> largeParts() {
        return Stream.of(
                named("scheme", builder -> builder.scheme(HUGE)),
                named("user", builder -> builder.user(HUGE)),
                named("password", builder -> builder.password(HUGE)),
                named("path", builder -> builder.path(HUGE)),
                named("option name", builder -> builder.option(HUGE, "")),
                named("option value", builder -> builder.option("password", HUGE)),
                named("hosts", builder -> IntStream.range(0, 20_000).forEach(i -> builder.host("", 6379))),
                named("host credentials", builder -> {
                    IntStream.range(0, 3).forEach(i -> builder.host("h" + i, 1, "", HUGE.substring(40_000)));
                }),
                named("options", builder -> IntStream.range(0, 257).forEach(i -> builder.option("o" + i, "hush"))));
    }

    @ParameterizedTest
    @MethodSource("largeParts")
    void aBuilderHasTheSameLimits(Consumer<LockOptions.Builder> part) {
        LockOptions.Builder builder = LockOptions.builder("memory");
        part.accept(builder);
        assertRefused(builder::build, "the limit is ");
    }

    static Stream<Named<String>> invalidUris() {
        return Stream.of(
                named("unknown options", "memory://:hush@h?" + options(256)),
                named("options without values", "memory:?" + "hush&".repeat(10_000)),
                named("repeated options", "memory:?" + "a=hush&".repeat(9000)),
                named("invalid hosts", "memory://" + "hush:hush,".repeat(6000)),
                named("long host", "memory://" + "hush".repeat(64)),
                named("control characters", "memory:?connect=" + "%01".repeat(20_000)),
                named("requirements", "memory:?require=" + "x,".repeat(10_000)),
                named("scheme", "x".repeat(60_000) + "://:hush@h"),
                named("endpoints", "a:2379,".repeat(9000) + "b:2379"));
    }

    @ParameterizedTest
    @MethodSource("invalidUris")
    void aMessageIsShortWhateverTheUri(String uri) {
        assertRefused(() -> LockProviders.open(uri), "\n  - ");
    }

    @Test
    void aMessageCountsTheProblemsThatItOmits() {
        assertThatThrownBy(() -> LockProviders.open("memory:?" + options(256)))
                .isInstanceOfSatisfying(LockConfigurationException.class, e -> {
                    assertThat(e.problems()).hasSize(256);
                    long listed = e.getMessage().lines().count() - 2;
                    assertThat(e.getMessage()).endsWith("and " + (256 - listed) + " more");
                });
    }

    @Test
    void toStringIsShortAndKeepsWholeCharacters() {
        assertThat(LockOptions.parse("etcd://:hush@h/" + "x".repeat(60_000)).toString())
                .hasSizeLessThanOrEqualTo(2000)
                .startsWith("etcd://:***@h/xxx");
        for (String start : new String[] {"", "x"}) {
            String message =
                    new LockConfigurationException(start + "\uD83D\uDD12".repeat(1000) + start, List.of()).getMessage();
            assertThat(message.codePoints()).containsAnyOf(0x1F512).noneMatch(c -> c >= 0xD800 && c <= 0xDFFF);
        }
    }
}
