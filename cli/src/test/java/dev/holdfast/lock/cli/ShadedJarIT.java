package dev.holdfast.lock.cli;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonArray;
import dev.holdfast.sample.Probe;
import dev.holdfast.sample.SampleProvider;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.jar.JarFile;
import java.util.stream.StreamSupport;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the distributed shaded jar, both as a command and on an application's class path. */
class ShadedJarIT {
    private static final Path JAR = Path.of(System.getProperty("holdfast.jar", "holdfast.jar is not set"));

    @TempDir
    private Path directory;

    private ChildJvm.Result holdfast(String... arguments) throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(List.of("-jar", JAR.toString()));
        command.addAll(List.of(arguments));
        return ChildJvm.run(directory, Map.of("LC_ALL", "C"), command);
    }

    private ChildJvm.Result probe(List<String> properties, Map<String, String> environment, String... arguments)
            throws IOException, InterruptedException {
        Path probe = new JarBuilder().classes(Probe.class).jar(directory, "probe.jar");
        return ChildJvm.run(
                directory, environment, ChildJvm.main(List.of(JAR, probe), properties, Probe.class, arguments));
    }

    @Test
    void demoPasses() throws Exception {
        ChildJvm.Result result = holdfast("demo");
        assertThat(result.out())
                .contains("final count: 36 of 36")
                .endsWith("Passed: no update was lost, tokens rose strictly, and fencing refused the late write."
                        + System.lineSeparator())
                .matches("[\\p{ASCII}\\n]*");
        assertThat(result.err()).isEmpty();
        assertThat(result.exit()).isZero();
    }

    @Test
    void containsTheLicencesOfItsLibraries() throws IOException {
        try (ZipFile jar = new ZipFile(JAR.toFile())) {
            assertThat(jar.stream().map(ZipEntry::getName).filter(name -> name.startsWith("META-INF/licenses/")))
                    .anyMatch(name -> name.matches(".*/mysql-connector-j.*/LICENSE"))
                    .anyMatch(name -> name.matches(".*/slf4j-api.*/LICENSE.txt"))
                    .anyMatch(name -> name.endsWith("/jedis.txt"))
                    .contains("META-INF/licenses/LICENSE", "META-INF/licenses/DEPENDENCIES.md");
        }
    }

    @Test
    void containsEveryProvider() throws Exception {
        ChildJvm.Result result = holdfast("guarantees", "--format", "json");
        JsonArray json = StrictJson.parse(result.out()).getAsJsonArray();
        assertThat(StreamSupport.stream(json.spliterator(), false)
                        .map(each -> each.getAsJsonObject().get("scheme").getAsString()))
                .containsExactlyInAnyOrder(
                        "etcd", "memory", "mongodb", "mysql", "postgresql", "redis", "redlock", "zookeeper");
        assertThat(result.exit()).isZero();
    }

    @Test
    void exitCodesReachTheShell() throws Exception {
        assertThat(holdfast().exit()).isEqualTo(2);
        ChildJvm.Result refused = holdfast("demo", "redis://:hush@127.0.0.1:1");
        assertThat(refused.exit()).isEqualTo(1);
        assertThat(refused.out()).isEmpty();
        assertThat(refused.err())
                .startsWith("holdfast: Cannot open redis://:***@127.0.0.1:1")
                .doesNotContain("hush", "\tat ");
    }

    @Test
    void theVersionAndTheTckReportNameTheCommitOfTheManifest() throws Exception {
        try (JarFile jar = new JarFile(System.getProperty("holdfast.jar"))) {
            String commit = jar.getManifest().getMainAttributes().getValue("Build-Commit");
            String date = jar.getManifest().getMainAttributes().getValue("Build-Commit-Date");
            assertThat(holdfast("--version").out())
                    .contains("(commit " + commit + ", date " + date + ")")
                    .doesNotContain("null", "$");
            holdfast("tck", "--uri", "memory:", "--only", "E1_secondClientIsRefused", "--report", directory.toString());
            assertThat(directory.resolve("dev.holdfast.lock.tck.UriTck.html"))
                    .content(StandardCharsets.UTF_8)
                    .contains("tck-commit: " + commit, "tck-date: " + date);
        }
    }

    @Test
    void openFindsTheProviderThatIsNamed() throws Exception {
        assertThat(probe(List.of("-Dholdfast.uri=memory://jobs"), Map.of()).out())
                .contains(
                        "found etcd,memory,mongodb,mysql,postgresql,redis,redlock,zookeeper\n",
                        "held true by LockClient[memory://jobs]");
        assertThat(probe(List.of(), Map.of("HOLDFAST_URI", "memory://jobs")).out())
                .contains("held true by LockClient[memory://jobs]");
    }

    @Test
    void aUriThatNamesItsProviderReachesIt() throws Exception {
        // Nothing listens on that port, so the error proves that the provider was reached.
        for (String scheme : List.of("etcd", "redis")) {
            ChildJvm.Result result = probe(List.of("-Dholdfast.uri=" + scheme + "://127.0.0.1:1"), Map.of());
            assertThat(result.out()).contains("LockUnavailableException: Cannot open " + scheme + "://127.0.0.1:1");
        }
    }

    @Test
    void openWithoutASchemeListsTheProvidersAndTheirJars() throws Exception {
        Path more = new JarBuilder()
                .classes(SampleProvider.class, SampleProvider.Alpha.class)
                .provider("alpha", SampleProvider.Alpha.class)
                .classes(Probe.class)
                .jar(directory, "more.jar");
        ChildJvm.Result result = ChildJvm.run(
                directory, Map.of("HOLDFAST_URI", "//jobs"), ChildJvm.main(List.of(JAR, more), List.of(), Probe.class));
        assertThat(result.out())
                .contains("LockConfigurationException: The provider is ambiguous")
                .contains(
                        "etcd (dev.holdfast.lock.etcd.EtcdLockProvider in ",
                        JAR.getFileName().toString())
                .contains(
                        "redis (dev.holdfast.lock.redis.RedisLockProvider in ",
                        JAR.getFileName().toString())
                .contains("alpha (dev.holdfast.sample.SampleProvider$Alpha in ", "more.jar");
    }
}
