package dev.holdfast.compatibility;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import dev.holdfast.compatibility.migrated.MigratedMain;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.expression.spel.standard.SpelExpressionParser;
import org.springframework.expression.spel.support.StandardEvaluationContext;

/** The samples of the migration page. {@link ConsumerIT} runs them on older versions of Spring Boot. */
@Timeout(120)
class MigrationTest {
    @Test
    void theMigratedApplicationWorks() {
        assertThatCode(() -> MigratedMain.main("--holdfast.uri=memory://migrated"))
                .doesNotThrowAnyException();
    }

    @Test
    void theNameForLock4jHasThatLibrarysForm() throws IOException {
        String name =
                Files.readString(Path.of("../../docs/migration.md")).replaceAll("(?s).*\"('lock4j:.*?)\".*", "$1");
        StandardEvaluationContext arguments = new StandardEvaluationContext();
        arguments.setVariables(Map.of("user", 7, "order", 42));
        assertThat(new SpelExpressionParser().parseExpression(name).getValue(arguments))
                .isEqualTo("lock4j:pay#7.42");
    }

    @ParameterizedTest
    @ValueSource(strings = {"DistributedLock.java", "LockHelper.java"})
    void thePageShowsTheTestedSource(String file) throws IOException {
        String source = Files.readString(Path.of("src/test/java/dev/holdfast/compatibility/migrated", file));
        assertThat(Files.readString(Path.of("../../docs/migration.md"))).contains("```java\n" + source + "```\n");
    }
}
