package dev.holdfast.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** The native-image metadata of each backend module covers the module's resources. The test builds no image. */
class NativeImageResourcesTest {
    private static final Pattern INCLUDE = Pattern.compile("\"pattern\": \"([^\"]+)\"");
    private static final Pattern CLASS_NAME = Pattern.compile("\"[a-z.]+\\.[A-Z]\\w+\"");

    static List<String> modules() throws IOException {
        try (Stream<Path> folders = Files.list(Path.of(".."))) {
            return folders.map(folder -> folder.getFileName().toString())
                    .filter(name -> name.startsWith("provider-") || name.equals("redis-client"))
                    .sorted()
                    .toList();
        }
    }

    @ParameterizedTest
    @MethodSource("modules")
    void everyResourceIsIncluded(String module) throws IOException {
        Path root = Path.of("..", module, "src", "main", "resources");
        Path metadata = root.resolve("META-INF/native-image/dev.holdfast/holdfast-" + module + "/resource-config.json");
        List<String> patterns = INCLUDE.matcher(Files.exists(metadata) ? Files.readString(metadata) : "")
                .results()
                .map(match -> match.group(1))
                .toList();
        try (Stream<Path> files = Files.walk(root)) {
            assertThat(files.filter(Files::isRegularFile)
                            .map(file -> root.relativize(file).toString().replace(File.separatorChar, '/')))
                    .filteredOn(name -> !name.startsWith("META-INF/"))
                    .allMatch(name -> patterns.stream().anyMatch(name::matches), "is included by " + metadata);
        }
    }

    /** {@code Lookup.ensureInitialized} needs no registration. */
    @ParameterizedTest
    @MethodSource("modules")
    void everyClassThatIsLoadedByNameIsRegistered(String module) throws IOException {
        Path main = Path.of("..", module, "src", "main");
        Path metadata = main.resolve(
                "resources/META-INF/native-image/dev.holdfast/holdfast-" + module + "/reflect-config.json");
        try (Stream<Path> files = Files.walk(main.resolve("java"))) {
            assertThat(files.filter(Files::isRegularFile)).isNotEmpty().allSatisfy(file -> {
                String source = Files.readString(file);
                if (source.contains("Class.forName(")) {
                    assertThat(CLASS_NAME.matcher(source).results())
                            .isNotEmpty()
                            .allSatisfy(name -> assertThat(metadata).content().contains("\"name\": " + name.group()));
                }
            });
        }
    }
}
