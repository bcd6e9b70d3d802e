package dev.holdfast.lock.tck;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.tck.internal.runner.Catalog;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Compares CASES.md, which describes its own format, with the checks and the test sources. */
class CasesTest {
    private static final Pattern SUPERCLASS = Pattern.compile("(?m)^[a-z ]*class \\w+ extends (\\w+)");

    @Test
    void everyNamedTestExists() throws IOException {
        List<String> rows = Files.readAllLines(Path.of("CASES.md")).stream()
                .filter(line -> line.startsWith("| R-"))
                .toList();
        List<String> missing = new ArrayList<>();
        for (String row : rows) {
            String[] cells = row.replaceAll("[ `()]", "").split("\\|", -1);
            for (String group : cells[4].split(";", -1)) {
                int colon = group.indexOf(':');
                for (String name : group.substring(colon + 1).split(",", -1)) {
                    if (!isCheck(name) && (colon < 0 || !isTest(group.substring(0, colon), name))) {
                        missing.add(cells[1] + ": " + name);
                    }
                }
            }
        }
        assertThat(rows).hasSizeGreaterThan(100);
        assertThat(missing).as("tests in CASES.md that do not exist").isEmpty();
    }

    private static boolean isCheck(String name) {
        return Catalog.checks().stream().anyMatch(check -> check.name().equals(name));
    }

    /** Returns whether the module has a class, or a declared or inherited {@code Class.method}, of this name. */
    private static boolean isTest(String module, String name) throws IOException {
        String[] parts = name.split("\\.", 2);
        Optional<Path> file = sourceFile(module, parts[0]);
        if (file.isEmpty() || parts.length == 1) {
            return file.isPresent();
        }
        String source = Files.readString(file.get());
        Matcher superclass = SUPERCLASS.matcher(source);
        return source.contains(" " + parts[1] + "(")
                || (superclass.find() && isTest(module, superclass.group(1) + "." + parts[1]));
    }

    private static Optional<Path> sourceFile(String module, String className) throws IOException {
        for (String directory :
                List.of(module, "provider-" + module, "integrations/" + module, "dev/" + module, "dev/test-support")) {
            Path sources = Path.of("..", directory, "src");
            if (Files.isDirectory(sources)) {
                try (Stream<Path> files = Files.walk(sources)) {
                    Optional<Path> found = files.filter(file -> file.endsWith(className + ".java"))
                            .findAny();
                    if (found.isPresent()) {
                        return found;
                    }
                }
            }
        }
        return Optional.empty();
    }
}
