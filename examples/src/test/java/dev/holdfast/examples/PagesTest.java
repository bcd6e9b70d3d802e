package dev.holdfast.examples;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.Option;
import dev.holdfast.lock.internal.memory.MemoryLockProvider;
import dev.holdfast.lock.spi.LockProvider;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Checks the manual's size, the backend pages' headings, the option tables, the MySQL samples' mode, and all links. */
class PagesTest {
    private static final List<String> HEADINGS =
            List.of("Connecting", "Privileges", "Options", "Guarantees", "Failure modes");
    private static final Path CONFIGURATION = Markdown.ROOT.resolve("docs/configuration.md");
    private static final Pattern MANUAL =
            Pattern.compile("README\\.md|docs/(backends/)?(?!architecture|benchmarks|decisions|verdicts)[\\w-]+\\.md");
    private static final Pattern PAGE_IN_CODE = Pattern.compile("(docs/[\\w/-]+\\.md)(?:#([\\w-]+))?");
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

    private static Path pageOf(LockProvider provider) {
        return Markdown.ROOT.resolve("docs/backends/" + provider.scheme() + ".md");
    }

    /** Counts words as {@code wc -w} does. The pages for contributors are not part of the manual. */
    @Test
    void manualStaysShort() {
        List<Path> manual = pages().filter(
                        page -> MANUAL.matcher(Markdown.name(page)).matches())
                .toList();
        assertThat(manual).contains(CONFIGURATION).hasSizeLessThanOrEqualTo(25);
        assertThat(manual.stream()
                        .mapToInt(page -> Markdown.text(page).split("\\s+", 0).length)
                        .sum())
                .as("words in the manual")
                .isLessThanOrEqualTo(32_000);
    }

    @Test
    void allProvidersAreOnTheClassPath() {
        assertThat(providers().map(LockProvider::scheme))
                .containsExactlyInAnyOrder("redis", "redlock", "zookeeper", "etcd", "mysql", "postgresql", "mongodb");
    }

    @ParameterizedTest
    @MethodSource("providers")
    void backendPagesHaveTheSameHeadings(LockProvider provider) {
        assertThat(headings(pageOf(provider), "## ")).containsExactlyElementsOf(HEADINGS);
    }

    @ParameterizedTest
    @MethodSource("providers")
    void optionTableMatchesTheCode(LockProvider provider) {
        Map<String, String> documented = connectionOptions();
        documented.keySet().retainAll(names(provider.options()));
        documented.putAll(options(pageOf(provider), "Options"));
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
    void mySqlSamplesUseTheDefaultMode() {
        Stream<String> clients = pages().flatMap(page -> MYSQL_CLIENT
                .matcher(Markdown.text(page))
                .results()
                .map(client -> Markdown.name(page) + ": " + client.group()));
        assertThat(clients).isNotEmpty().allSatisfy(client -> assertThat(client).doesNotContain("lease-table"));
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
        Map<String, String> options = options(CONFIGURATION, "TLS");
        options.putAll(options(CONFIGURATION, "Passwords"));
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
            if (!resolves(target, link.group(2))) {
                dead.add(link.group());
            }
        });
        assertThat(dead).isEmpty();
    }

    @Test
    void messagesAndCommentsNameExistingPages() {
        List<MatchResult> mentions = Markdown.files(".java", Integer.MAX_VALUE).stream()
                .flatMap(source -> PAGE_IN_CODE.matcher(Markdown.text(source)).results())
                .toList();
        assertThat(mentions).isNotEmpty();
        assertThat(mentions)
                .filteredOn(mention -> !resolves(Markdown.ROOT.resolve(mention.group(1)), mention.group(2)))
                .map(MatchResult::group)
                .isEmpty();
    }

    private static boolean resolves(Path target, @Nullable String anchor) {
        return Files.exists(target) && (anchor == null || anchors(target).contains(anchor));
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
