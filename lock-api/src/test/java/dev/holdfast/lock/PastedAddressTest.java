package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.holdfast.lock.internal.memory.MemoryServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Addresses as people paste them: what is accepted, what is refused, and which correction is offered. */
class PastedAddressTest {
    private static final long SEED = 20261225;
    private static final Option<Boolean> TLS = Option.flag("tls", false);
    private static final Option<Set<Fault>> FAULTS = Option.anyOf("faults", Fault.class);
    private static final List<Option<?>> OPTIONS = List.of(TLS, FAULTS);

    private static String refusal(String uri) {
        LockConfigurationException e = catchThrowableOfType(
                LockConfigurationException.class,
                () -> LockOptions.parse(uri).reader(OPTIONS).finish());
        assertThat(e).as(uri).isNotNull();
        return String.valueOf(e.getMessage());
    }

    private static <T> T any(Random random, List<T> choices) {
        return choices.get(random.nextInt(choices.size()));
    }

    @Test
    void aPathThatWasProbablyMisreadIsRefusedWithBothRemedies() {
        Map.of(
                        "etcd://h/app\n", List.of("a newline", "%0A"),
                        "etcd://h/app\r\n", List.of("a carriage return", "%0D"),
                        "etcd://h/app ", List.of("a space", "%20"),
                        "etcd://h/app # prod", List.of("a space", "%20"),
                        "etcd://h/app#prod", List.of("'#'", "%23"),
                        "etcd://h/app\u00a0?tls=true", List.of("U+00A0", "%C2%A0"),
                        "etcd://h/app\"", List.of("'\"'", "%22"),
                        "other://h/app;tls=true", List.of("';'", "%3B"),
                        "zookeeper://h/app,h2/app", List.of("a comma", "%2C"),
                        "zookeeper://h/app&tls=true", List.of("'&'", "%26"))
                .forEach((uri, expected) ->
                        assertThat(refusal(uri)).contains(expected).contains("remove it", "percent-encode"));
        assertThat(LockOptions.parse("etcd://h/app%0A").path()).isEqualTo("app\n");
        assertThat(LockOptions.parse("etcd://h/my%20app/env=prod%2F").path()).isEqualTo("my app/env=prod/");
        assertThat(LockOptions.parse("etcd://h/my app").path()).isEqualTo("my app");
    }

    /** Only a trailing slash, which etcd and ZooKeeper refused, is ever dropped from a path that is accepted. */
    @Test
    void anAcceptedPathIsNeverChanged() {
        Random random = new Random(SEED);
        String alphabet = "ab0/= \n\t\u00a0\u200b,&;#\"'.";
        int accepted = 0;
        for (int i = 0; i < 5000; i++) {
            StringBuilder path = new StringBuilder();
            random.ints(random.nextInt(5), 0, alphabet.length()).forEach(n -> path.append(alphabet.charAt(n)));
            String scheme = any(random, List.of("etcd:", "zookeeper:", "other:", ""));
            String uri = scheme + "//h/" + path + any(random, List.of("", "?tls=true"));
            try {
                boolean known = scheme.equals("etcd:") || scheme.equals("zookeeper:");
                assertThat(LockOptions.parse(uri).path())
                        .as(uri)
                        .isEqualTo(known ? path.toString().replaceFirst("/\\z", "") : path.toString());
                accepted++;
            } catch (LockConfigurationException e) {
                assertThat(e).as(uri).hasMessageContaining("percent-encode it as %");
            }
        }
        assertThat(accepted).isBetween(1000, 4000);
    }

    @Test
    void everySpellingReadsAsTheCleanForm() {
        Random random = new Random(SEED);
        for (int i = 0; i < 2000; i++) {
            String quote = any(random, List.of("", "\"", "'", "`"));
            String uri = any(random, List.of("", " ", "\n\t", "\ufeff")) + quote
                    + any(random, List.of("etcd", "ETCD", "Etcd")) + "://a:1"
                    + any(random, List.of(",", ", ", " , ")) + "b:2/App" + any(random, List.of("", "/"))
                    + "?namespace=Shop&"
                    + any(random, List.of("operation-timeout", "operationTimeout", "OPERATION_TIMEOUT"))
                    + "=" + any(random, List.of("90s", "1m30s", "1.5m", "PT90S", "pt1m30s", "90sec", "90 Seconds"))
                    + "&faults=" + any(random, List.of("node-loss", "NODE_LOSS", "nodeLoss"))
                    + "&tls=" + any(random, List.of("true", "TRUE", "True"))
                    + quote + any(random, List.of("", " ", "\r\n"));
            LockOptions options = LockOptions.parse(uri);
            LockOptions.Reader in = options.reader(OPTIONS);
            in.finish();
            assertThat(options.toString()).as(uri).startsWith("etcd://a:1,b:2/App?");
            assertThat(List.of(
                            in.get(LockOptions.NAMESPACE),
                            in.get(LockOptions.OPERATION_TIMEOUT),
                            in.get(FAULTS),
                            in.get(TLS)))
                    .as(uri)
                    .isEqualTo(List.of("Shop", Duration.ofSeconds(90), Set.of(Fault.NODE_LOSS), true));
        }
    }

    @Test
    void trailingWhitespaceIsDroppedOnlyWhereItHasNoMeaning() {
        assertThat(LockOptions.parse("redis://h/0\n")).hasToString("redis://h/0");
        assertThat(LockOptions.parse("mysql://h/db/ ")).hasToString("mysql://h/db");
        assertThat(LockOptions.parse("etcd://h:1\n")).hasToString("etcd://h:1");
        assertThat(LockOptions.parse("memory:\n").scheme()).isEqualTo("memory");
        Option<String> prefix = Option.text("prefix", "");
        assertThat(LockOptions.parse("other://h?prefix=App ")
                        .reader(List.of(prefix))
                        .get(prefix))
                .isEqualTo("App ");
    }

    @Test
    void durationsHaveSeveralSpellingsButNeedAUnit() {
        Random random = new Random(SEED);
        for (int i = 0; i < 1000; i++) {
            Duration d = Duration.ofMillis(random.nextInt(100_000_000));
            assertThat(List.of(
                            d.toString(),
                            d.toMillis() + "ms",
                            String.format(Locale.ROOT, "%d.%03ds", d.toSeconds(), d.toMillisPart()),
                            d.toHours() + "h" + d.toMinutesPart() + "min " + d.toSecondsPart() + "SEC"
                                    + d.toMillisPart() + "ms"))
                    .allSatisfy(text ->
                            assertThat(Option.parseDuration(text)).as(text).isEqualTo(d));
        }
        for (String wrong : List.of("", "s", "-5s", "PT-5S", "P1M", "1s1s", "1m30", "5x", "1e3s", "1,5s")) {
            assertThatThrownBy(() -> Option.parseDuration(wrong)).as(wrong).hasMessageContaining("expected a duration");
        }
    }

    @Test
    void aMistakeIsRefusedWithTheCorrectedSpelling() {
        Map.of(
                        "redis://h?operation-timeout=5000", "5000ms",
                        "http://a:2379,http://b:2379", "etcd://a:2379,b:2379",
                        "https://a:2379/, https://b:2379/", "etcd://a:2379,b:2379?tls=true",
                        "redis://a,redis://b,redis://c", "redlock://a,b,c",
                        "localhost:6379", "redis://localhost:6379",
                        "10.0.0.1:2181,10.0.0.2:2181/app", "zookeeper://10.0.0.1:2181,10.0.0.2:2181/app",
                        "redis://h?namepsace=a", "Did you mean \"namespace\"?",
                        "redis://h?ssl=true", "Did you mean \"tls\"?",
                        "redis://h?tls=true&TLS=false", "option \"tls\" is given twice")
                .forEach((uri, hint) -> assertThat(refusal(uri)).contains(hint));
        assertThat(refusal("redis://h?colour=red")).doesNotContain("Did you mean");
    }

    @Test
    void aMissingProviderIsNamedOnlyIfItExists() {
        assertThatThrownBy(() -> LockProviders.open("zk://h")).hasMessageContaining("add holdfast-provider-zookeeper");
        assertThatThrownBy(() -> LockProviders.open("consul://h")).hasMessageNotContaining("holdfast-provider-");
        assertThatThrownBy(() -> LockProviders.open("reids://h")).hasMessageContaining("did you mean redis://?");
        assertThatThrownBy(() -> LockProviders.open("redis-clustr://h"))
                .hasMessageContaining("did you mean redis-cluster://?");
    }

    @Test
    void aSecretAfterAWrongSeparatorIsHidden() {
        String uri = "memory://h?operation-timeout=1s?password=hush";
        assertThat(LockOptions.parse(uri).toString()).doesNotContain("hush");
        assertThatThrownBy(() -> LockProviders.open(uri))
                .hasMessageContaining("operation-timeout")
                .hasMessageNotContaining("hush");
        assertThatThrownBy(() -> LockProviders.open("https://h:2379")).hasMessageContaining("etcd://h:2379?tls=true");
    }

    @Test
    void noSecretIsShownWhereverItIsPut() {
        for (String uri : List.of(
                "redis://s3cret@h?x=1",
                "redis://s3cret:@h?x=1",
                "redlock://s3cret@a:1,s3cret@b:1,s3cret@c:1?x=1",
                "jdbc:mysql://h/db?user=ann&password=a@s3cret",
                "jdbc:mysql://h/db;password=s3cret",
                "jdbc:mysql://h/db&password=s3cret",
                "redis://h?pasword=s3cret",
                "http://u:s3cret@a,http://u:s3cret@b",
                "u:s3cret@h:6379",
                "s3cret")) {
            assertThat(refusal(uri)).as(uri).doesNotContain("s3cret");
        }
    }

    @Test
    void aJdbcUrlKeepsItsPrefixAndItsOptionsCanBeTranslated() {
        LockOptions options = LockOptions.parse("JDBC:MySQL://h/db?user=ann@corp&useSSL=false\n");
        assertThat(options.scheme()).isEqualTo("jdbc:mysql");
        assertThat(options.option("user")).contains("ann@corp");
        assertThat(options.option("usessl")).contains("false");
        assertThat(options.toBuilder()
                        .removeOption("user")
                        .removeOption("use-ssl")
                        .build())
                .hasToString("jdbc:mysql://h/db");
        assertThatThrownBy(() ->
                        LockOptions.parse("x://h?useSSL=true&usessl=false").option("useSSL"))
                .hasMessageContaining("given twice");
    }

    @Test
    void hostsHaveTheirOwnCredentialsOnlyIfTheProviderAsks() {
        LockOptions shared = LockOptions.parse("redlock://:p%2C1@a, ann:p@2@a:7000,c");
        assertThat(shared.password()).contains("p,1@a, ann:p@2");
        assertThat(shared.hosts(1)).hasSize(2);

        LockOptions own = shared.withCredentialsPerHost().toBuilder()
                .host("d", 0, "", "p4")
                .build();
        List<InetSocketAddress> hosts = own.hosts(6379);
        assertThat(own).hasToString("redlock://a,a:7000,c,d");
        assertThat(hosts).map(host -> own.password(host).orElse("-")).containsExactly("p,1", "p@2", "-", "p4");
        assertThat(hosts).map(host -> own.user(host).orElse("-")).containsExactly("-", "ann", "-", "-");

        LockOptions plain = LockOptions.parse("redlock://:p@a,b,c").withCredentialsPerHost();
        assertThat(plain.hosts(1)).map(host -> plain.password(host).orElse("-")).containsExactly("p", "p", "p");
    }

    /** Has the alias {@code jdbc:shop}, which implies a namespace with a colon. */
    public static final class Aliased extends ScriptedProvider {
        public Aliased() {
            super(MemoryServer.create().link());
        }

        @Override
        public String scheme() {
            return "aliased";
        }

        @Override
        public List<String> aliases() {
            return List.of("jdbc:shop", "memory");
        }

        @Override
        public LockOptions normalize(LockOptions options) {
            LockOptions.Builder clean = options.toBuilder().allowColonsInNamespace();
            return options.scheme().equals("jdbc:shop")
                    ? clean.option("namespace", "team:shop").build()
                    : clean.build();
        }
    }

    @Test
    void bothWaysOfOpeningNormalizeTheOptions(@TempDir Path directory) throws IOException {
        String expected = "LockClient[aliased://?namespace=team%3Ashop]";
        try (LockClient client = LockClient.open(new Aliased(), LockOptions.parse("jdbc:shop://"))) {
            assertThat(client).hasToString(expected);
        }
        Path services = directory.resolve("META-INF/services/dev.holdfast.lock.spi.LockProvider");
        Files.createDirectories(services.getParent());
        Files.writeString(services, Aliased.class.getName());
        ClassLoader before = Thread.currentThread().getContextClassLoader();
        try (URLClassLoader loader =
                new URLClassLoader(new URL[] {directory.toUri().toURL()}, before)) {
            Thread.currentThread().setContextClassLoader(loader);
            try (LockClient aliased = LockProviders.open("jdbc:shop://");
                    LockClient memory = LockProviders.open("memory:")) {
                assertThat(aliased).hasToString(expected);
                assertThat(memory).as("a scheme beats an alias").hasToString("LockClient[memory://]");
            }
        } finally {
            Thread.currentThread().setContextClassLoader(before);
        }
    }

    @ParameterizedTest
    @CsvSource({
        "r2dbc:postgresql://db:5432/shop, postgresql://USER:PASSWORD@db:5432/shop",
        "r2dbc:pool:postgres://app:secret@db/shop?maxSize=3, postgresql://USER:PASSWORD@db/shop",
        "r2dbcs:mariadb://db/shop?password=secret, mysql://USER:PASSWORD@db/shop?tls=true",
        "r2dbc:mysql://app:1/secret?@db/shop, mysql://USER:PASSWORD@HOST/DATABASE",
        "r2dbc:h2:mem:///shop, postgresql://USER:PASSWORD@HOST/DATABASE"
    })
    void anR2dbcUrlIsRefusedWithTheUriToUse(String url, String uri) {
        assertThatThrownBy(() -> LockOptions.parse(url))
                .isInstanceOf(LockConfigurationException.class)
                .hasMessageContaining("use " + uri)
                .hasMessageNotContaining("secret");
    }
}
