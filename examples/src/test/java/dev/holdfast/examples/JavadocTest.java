package dev.holdfast.examples;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Compares the Javadoc with the code that it lists. {@link SamplesTest} compiles its examples. */
class JavadocTest {
    @Test
    void overviewListsEveryExportedType() throws IOException {
        List<String> links;
        try (Stream<Path> files = Files.walk(Javadoc.API)) {
            links = files.filter(file -> file.toString().endsWith(".java"))
                    .filter(file -> Markdown.text(file).contains("\npublic "))
                    .map(file -> Javadoc.API.relativize(file))
                    .filter(file -> !file.startsWith("internal"))
                    .map(file -> file.toString().replace(".java", "").replaceAll("[/\\\\]", "."))
                    .map(type -> "{@link dev.holdfast.lock." + type + "}")
                    .toList();
        }
        assertThat(links).hasSizeGreaterThan(50);
        assertThat(Markdown.text(Javadoc.OVERVIEW)).contains(links);
    }

    @Test
    void fenceTableMatchesItsScript() {
        String script = Markdown.text(Markdown.ROOT.resolve(
                "integrations/jdbc/src/main/resources/dev/holdfast/lock/jdbc/R__holdfast_fence.sql"));
        assertThat(Javadoc.text(Javadoc.JDBC.resolve("TransactionFence.java"))).containsIgnoringWhitespaces(script);
        assertThat(Javadoc.text(Javadoc.STARTER.resolve("DistributedLock.java")))
                .containsIgnoringWhitespaces(script);
    }
}
