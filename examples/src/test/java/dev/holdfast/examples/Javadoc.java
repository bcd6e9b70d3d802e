package dev.holdfast.examples;

import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Finds the Java examples in the Javadoc. They are code tags inside {@code pre}; other listings use plain {@code pre}. */
final class Javadoc {
    static final Path OVERVIEW = Markdown.ROOT.resolve("lock-api/src/main/javadoc/overview.html");
    static final Path API = Markdown.ROOT.resolve("lock-api/src/main/java/dev/holdfast/lock");
    static final Path JDBC = Markdown.ROOT.resolve("integrations/jdbc/src/main/java/dev/holdfast/lock/jdbc");
    static final Path STARTER =
            Markdown.ROOT.resolve("integrations/spring-boot-starter/src/main/java/dev/holdfast/spring");

    private static final Pattern EXAMPLE = Pattern.compile("<pre>\\{@code\n(.*?)}</pre>", Pattern.DOTALL);
    private static final Pattern MARGIN = Pattern.compile("^ +\\*(?!/) ?", Pattern.MULTILINE);

    private Javadoc() {}

    /** Returns the sources of the types with which a user starts. */
    static List<Path> entryTypes() {
        return List.of(
                API.resolve("LockProviders.java"),
                API.resolve("LockClient.java"),
                API.resolve("LockRequest.java"),
                API.resolve("Lease.java"),
                API.resolve("spi/LockProvider.java"),
                JDBC.resolve("TransactionFence.java"),
                JDBC.resolve("JdbcTokenGuard.java"),
                STARTER.resolve("DistributedLock.java"));
    }

    /** Returns the examples of the overview, and of the entry types and their members. */
    static Stream<Markdown.Block> examples() {
        return Stream.concat(Stream.of(OVERVIEW), entryTypes().stream()).flatMap(Javadoc::examples);
    }

    private static Stream<Markdown.Block> examples(Path file) {
        String text = text(file);
        return EXAMPLE.matcher(text).results().map(example -> {
            int line = (int) text.substring(0, example.start(1)).lines().count();
            return new Markdown.Block(Markdown.name(file), line, "java", example.group(1));
        });
    }

    /** Returns whether the comment of the top-level type has an example before its second paragraph. */
    static boolean opensWithExample(Path source) {
        String text = text(source);
        int start = text.indexOf("\n/**");
        if (start < 0) {
            return false;
        }
        String comment = text.substring(start, text.indexOf("*/", start));
        return EXAMPLE.matcher(comment.split("<p>", -1)[0])
                .results()
                .anyMatch(example -> !example.group(1).isBlank());
    }

    /** Returns the text of a file without the asterisks that begin the lines of its comments. */
    static String text(Path file) {
        return MARGIN.matcher(Markdown.text(file)).replaceAll("");
    }
}
