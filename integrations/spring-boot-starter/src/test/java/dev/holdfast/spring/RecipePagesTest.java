package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RecipePagesTest {
    @ParameterizedTest
    @CsvSource({"jobs.md, OutboxLeader.java", "spring-boot.md, ReactorLocks.java", "testing.md, CheckoutTest.java"})
    void thePageShowsTheTestedSource(String page, String file) throws IOException {
        String source = Files.readString(Path.of("src/test/java/dev/holdfast/spring/recipes", file));
        assertThat(Files.readString(Path.of("../../docs", page))).contains("```java\n" + source + "```\n");
    }
}
