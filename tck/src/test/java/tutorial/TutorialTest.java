package tutorial;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockProviders;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Verifies that the tutorial shows the sources that the build compiles. */
class TutorialTest {
    private static final Path PAGE = Path.of("../docs/writing-a-provider.md");
    private static final Pattern LISTING = Pattern.compile("```java\n(.*?)```", Pattern.DOTALL);
    private static final Pattern CLASS_NAME = Pattern.compile("final class (\\w+)");
    private static final Pattern OMISSION = Pattern.compile("^ *// \\.\\.\\.\n", Pattern.MULTILINE);

    @ParameterizedTest
    @ValueSource(strings = {"MiniRedisProvider", "RedisScripts", "MiniRedisBackend", "MiniRedisTck"})
    void pageLinksToTheSource(String type) throws Exception {
        assertThat(Files.readString(PAGE)).contains("(../tck/src/test/java/tutorial/" + type + ".java)");
        assertThat(source(type)).doesNotContain(".internal.");
    }

    @Test
    void eachListingEqualsItsSourceExceptForMarkedOmissions() throws Exception {
        String page = Files.readString(PAGE);
        List<String> listings =
                LISTING.matcher(page).results().map(match -> match.group(1)).toList();
        assertThat(listings).isNotEmpty();
        for (String listing : listings) {
            var className = CLASS_NAME.matcher(listing);
            assertThat(className.find()).as("a class in %s", listing).isTrue();
            String expected = Arrays.stream(OMISSION.split(listing, -1))
                    .map(Pattern::quote)
                    .collect(Collectors.joining(".*"));
            assertThat(source(className.group(1))).matches(Pattern.compile(expected, Pattern.DOTALL));
        }
    }

    @Test
    void tckGuideContainsItsTestClass() throws Exception {
        String source = source("MyProviderTck");
        assertThat(Files.readString(Path.of("../docs/tck.md"))).contains("```java\n" + source + "```\n");
    }

    @Test
    void providerIsRegisteredAndReportsAllInvalidOptions() {
        assertThatThrownBy(() -> LockProviders.open("mini-redis://localhost:1,localhost:2?poll-interval=1h"))
                .isInstanceOf(LockConfigurationException.class)
                .hasMessageContainingAll("give exactly one host", "poll-interval");
    }

    private static String source(String type) throws Exception {
        return Files.readString(Path.of("src/test/java/tutorial", type + ".java"));
    }
}
