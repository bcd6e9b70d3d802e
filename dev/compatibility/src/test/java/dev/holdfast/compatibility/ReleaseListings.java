package dev.holdfast.compatibility;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.Option;
import dev.holdfast.lock.spi.LockProvider;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.bson.Document;

/**
 * Lists the documented types, the options and the Spring properties of a release. {@code dev/compatibility/move-gate} runs
 * this file from source with the release's CLI as the class path, so it cannot use other test classes.
 *
 * <p>A type is documented if the manual names the type or its package, or if the type is nested in a documented type or
 * appears in one of its signatures.
 */
final class ReleaseListings {
    /** The README and the pages under {@code docs}, except those for contributors. */
    private static final Pattern MANUAL = Pattern.compile(
            "README\\.md|docs/(?!architecture|benchmarks|decisions|development|internals|verdicts).*\\.md");

    private static final String SPRING_METADATA =
            "integrations/spring-boot-starter/src/main/resources/META-INF/spring-configuration-metadata.json";

    private static final Pattern QUALIFIED_NAME = Pattern.compile("dev\\.holdfast(?:\\.[\\w$]+)+");
    private static final Pattern WORD = Pattern.compile("\\w+");

    private ReleaseListings() {}

    /** The lines of one type in a module's {@code api.txt}. */
    private record Type(String module, String name, String lines) {
        String packageName() {
            return name.substring(0, name.lastIndexOf('.'));
        }

        /** Returns the qualified name of the top-level type that this type is, or is nested in. */
        String outermost() {
            return name.replaceFirst("\\$.*", "");
        }
    }

    /** Takes the directory of the release's sources, and the directory for the listings. */
    public static void main(String[] arguments) throws IOException {
        Path sources = Path.of(arguments[0]);
        Path listings = Path.of(arguments[1]);
        Map<String, String> byModule = documented(types(sources), manual(sources)).stream()
                .collect(Collectors.toMap(Type::module, Type::lines, String::concat));
        for (Map.Entry<String, String> module : byModule.entrySet()) {
            Files.writeString(listings.resolve(module.getKey() + ".txt"), module.getValue());
        }
        Files.writeString(listings.resolve("options.txt"), options());
        Files.writeString(listings.resolve("aliases.txt"), aliases());
        Files.writeString(listings.resolve("spi-level.txt"), LockProvider.SPI_LEVEL + "\n");
        Files.writeString(listings.resolve("spring-properties.txt"), springProperties(sources));
    }

    private static List<Path> files(Path sources, Pattern relativePath) throws IOException {
        try (Stream<Path> files = Files.walk(sources)) {
            return files.filter(file -> relativePath
                            .matcher(sources.relativize(file).toString().replace('\\', '/'))
                            .matches())
                    .toList();
        }
    }

    private static String manual(Path sources) throws IOException {
        StringBuilder text = new StringBuilder();
        for (Path page : files(sources, MANUAL)) {
            text.append(Files.readString(page));
        }
        return text.toString();
    }

    private static List<Type> types(Path sources) throws IOException {
        List<Type> types = new ArrayList<>();
        for (Path api : files(sources, Pattern.compile(".*/api\\.txt"))) {
            String module = api.getParent().getFileName().toString();
            // Members are indented.
            for (String lines : Files.readString(api).split("(?<=\n)(?=\\S)", -1)) {
                types.add(new Type(module, firstType(lines), lines));
            }
        }
        return types;
    }

    /** Returns the name of the type that the first line of a listing declares. */
    static String firstType(String listing) {
        return matches(QUALIFIED_NAME, listing).get(0);
    }

    private static List<Type> documented(List<Type> types, String manual) {
        Set<String> names = new HashSet<>(matches(QUALIFIED_NAME, manual));
        Set<String> words = Set.copyOf(matches(WORD, manual));
        for (Type type : types) {
            if (names.contains(type.packageName()) || words.contains(type.name().replaceFirst(".*\\.", ""))) {
                names.add(type.name());
            }
        }
        while (true) {
            List<Type> documented = types.stream()
                    .filter(type -> names.contains(type.name()) || names.contains(type.outermost()))
                    .toList();
            String signatures = documented.stream().map(Type::lines).collect(Collectors.joining());
            if (!names.addAll(matches(QUALIFIED_NAME, signatures))) {
                return documented;
            }
        }
    }

    private static List<String> matches(Pattern pattern, String text) {
        return pattern.matcher(text).results().map(MatchResult::group).toList();
    }

    /** Lists the options of the providers on the class path. */
    static String options() {
        return bySchemes(provider -> Stream.concat(LockOptions.COMMON.stream(), provider.options().stream())
                .map(Option::name));
    }

    /** Lists the further schemes of the providers on the class path. */
    static String aliases() {
        return bySchemes(provider -> provider.aliases().stream());
    }

    /** Returns a line "SCHEME WORD" for each word of each provider. */
    private static String bySchemes(Function<LockProvider, Stream<String>> words) {
        return LockProviders.all().stream()
                .flatMap(provider -> words.apply(provider).map(word -> provider.scheme() + " " + word + "\n"))
                .sorted()
                .collect(Collectors.joining());
    }

    static String springProperties(Path sources) throws IOException {
        return Document.parse(Files.readString(sources.resolve(SPRING_METADATA)))
                .getList("properties", Document.class)
                .stream()
                .map(property -> property.getString("name") + " " + property.getString("type") + "\n")
                .collect(Collectors.joining());
    }
}
