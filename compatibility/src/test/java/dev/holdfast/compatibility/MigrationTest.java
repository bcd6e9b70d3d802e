package dev.holdfast.compatibility;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import dev.holdfast.compatibility.migrated.MigratedMain;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The samples of the migration page. {@link ConsumerIT} runs them on older versions of Spring Boot. */
@Timeout(120)
class MigrationTest {
    @Test
    void theMigratedApplicationWorks() {
        assertThatCode(() -> MigratedMain.main("--holdfast.uri=memory://migrated"))
                .doesNotThrowAnyException();
    }

    @ParameterizedTest
    @ValueSource(strings = {"DistributedLock.java", "LockHelper.java"})
    void thePageShowsTheTestedSource(String file) throws IOException {
        String source = Files.readString(Path.of("src/test/java/dev/holdfast/compatibility/migrated", file));
        assertThat(Files.readString(Path.of("../docs/migration.md"))).contains("```java\n" + source + "```\n");
    }
}
