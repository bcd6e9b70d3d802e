package dev.holdfast.examples;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.Option;
import dev.holdfast.lock.memory.MemoryLockProvider;
import dev.holdfast.lock.spi.LockProvider;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Checks the headings of the backend pages, the option tables, the MySQL samples' mode, and the links on all pages. */
class PagesTest {
    private static final List<String> HEADINGS =
            List.of("Connecting", "Options", "Guarantees", "Failure modes", "Limits");
    private static final Path CONFIGURATION = Markdown.ROOT.resolve("docs/configuration.md");
    private static final Path CREDENTIALS = Markdown.ROOT.resolve("docs/tls-and-credentials.md");
    private static final Pattern LINK = Pattern.compile("\\]\\((?!http)([^)#\\s]*)(?:#([^)\\s]*))?\\)");
    private static final Pattern CODE = Pattern.compile("`([^`]+)`");
    private static final Pattern MYSQL_CLIENT =
            Pattern.compile("(?:mysql|mariadb)://[^\\s`\"']+|builder\\(\"mysql\"\\)[^;`]*");

    static Stream<LockProvider> providers() {
        return LockProviders.all().stream().filter(each -> !each.scheme().equals(MemoryLockProvider.SCHEME));
    }

    static Stream<Path> pages() {
        return Markdown.pages().stream();
    }

    /** Returns the provider's page, or for MySQL the page of each mode. */
    private static Stream<Path> pagesOf(LockProvider provider) {
        Stream<String> names = provider.scheme().equals("mysql")
                ? Stream.of("mysql", "mysql-named-locks")
                : Stream.of(provider.scheme());
        return names.map(name -> Markdown.ROOT.resolve("docs/backends/" + name + ".md"));
    }

    @Test
    void allProvidersAreOnTheClassPath() {
        assertThat(providers().map(LockProvider::scheme))
                .containsExactlyInAnyOrder("redis", "redlock", "zookeeper", "etcd", "mysql", "postgresql", "mongodb");
    }

    @ParameterizedTest
    @MethodSource("providers")
    void backendPagesHaveTheSameHeadings(LockProvider provider) {
        assertThat(pagesOf(provider))
                .allSatisfy(page -> assertThat(headings(page, "## ")).containsExactlyElementsOf(HEADINGS));
    }

    @ParameterizedTest
    @MethodSource("providers")
    void optionTableMatchesTheCode(LockProvider provider) {
        Map<String, String> documented = connectionOptions();
        documented.keySet().retainAll(names(provider.options()));
        pagesOf(provider).forEach(page -> documented.putAll(options(page, "Options")));
        assertMatches(documented, provider.options());
    }

    @Test
    void commonOptionTableMatchesTheCode() {
        assertMatches(options(CONFIGURATION, "Common options"), LockOptions.COMMON);
    }

    @Test
    void everyConnectionOptionBelongsToAProvider() {
        List<String> accepted =
                providers().flatMap(each -> names(each.options()).stream()).toList();
        assertThat(accepted).containsAll(connectionOptions().keySet());
    }

    /** MySQL's two modes do not exclude each other, so clients that are copied from different pages need the same one. */
    @Test
    void mySqlSamplesUseTheLeaseTable() {
        Stream<String> clients = pages().flatMap(page -> MYSQL_CLIENT
                .matcher(Markdown.text(page))
                .results()
                .map(client -> Markdown.name(page) + ": " + client.group()));
        assertThat(clients)
                .isNotEmpty()
                .allSatisfy(client -> assertThat(client).containsPattern("lease-table\\W+true"));
    }

    private static void assertMatches(Map<String, String> documented, List<Option<?>> options) {
        assertThat(documented.keySet()).containsExactlyInAnyOrderElementsOf(names(options));
        for (Option<?> option : options) {
            String fallback = documented.getOrDefault(option.name(), "");
            if (!CODE.matcher(fallback).matches()) { // Only the provider can interpret a keyword.
                assertThat(fallback).as(option.name()).isEqualTo(show(option, fallback));
            }
        }
    }

    private static List<String> names(List<Option<?>> options) {
        return options.stream().map(Option::name).toList();
    }

    /** Returns the TLS and credential options, which one page documents for all providers. */
    private static Map<String, String> connectionOptions() {
        Map<String, String> options = options(CREDENTIALS, "TLS");
        options.putAll(options(CREDENTIALS, "Rotating credentials"));
        return options;
    }

    /** Returns the option names and defaults from the tables under a heading. */
    private static Map<String, String> options(Path page, String heading) {
        Map<String, String> options = new HashMap<>();
        String rest = Markdown.text(page).split("\n## " + heading + "\n", -1)[1];
        String section = rest.split("\n## ", -1)[0];
        section.lines().filter(line -> line.startsWith("| `")).forEach(line -> {
            String[] cells = line.split(" *\\| *", -1);
            CODE.matcher(cells[1]).results().forEach(name -> options.put(name.group(1), cells[2]));
        });
        return options;
    }

    private static String show(Option<?> option, String documented) {
        Object fallback = option.fallback();
        if (fallback instanceof Duration length) {
            return length.toMillis() % 1000 == 0 ? length.toSeconds() + " s" : length.toMillis() + " ms";
        }
        if (Stream.of("", List.of(), Set.of(), Map.of()).anyMatch(fallback::equals)) {
            assertThat(List.of("none", "JVM trust store")).as(option.name()).contains(documented);
            return documented;
        }
        return fallback.toString();
    }

    @ParameterizedTest
    @MethodSource("pages")
    void linksResolve(Path page) {
        List<String> dead = new ArrayList<>();
        LINK.matcher(Markdown.text(page)).results().forEach(link -> {
            Path target = link.group(1).isEmpty()
                    ? page
                    : page.resolveSibling(link.group(1)).normalize();
            if (!target.toFile().exists()
                    || (link.group(2) != null && !anchors(target).contains(link.group(2)))) {
                dead.add(link.group());
            }
        });
        assertThat(dead).isEmpty();
    }

    private static Set<String> anchors(Path page) {
        return headings(page, "#+ ").stream()
                .map(title -> title.toLowerCase(Locale.ROOT)
                        .replaceAll("[^\\p{L}\\d _-]", "")
                        .replace(' ', '-'))
                .collect(Collectors.toCollection(LinkedHashSet::new));
    }

    private static List<String> headings(Path page, String mark) {
        Pattern heading = Pattern.compile("^" + mark + "(.*)$", Pattern.MULTILINE);
        String withoutCode = Markdown.text(page).replaceAll("(?s)```.*?```", "");
        return heading.matcher(withoutCode).results().map(each -> each.group(1)).toList();
    }
}
