package dev.holdfast.examples;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.StringWriter;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.tools.JavaCompiler;
import javax.tools.SimpleJavaFileObject;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Compiles the Java samples of all pages and of the {@link Javadoc} inside a {@link SampleApplication}. Samples that
 * open a client by URI also run, on the memory backend.
 *
 * <p>A sample is a list of statements, which may throw no checked exception except {@link InterruptedException} and
 * {@link java.sql.SQLException}. If it starts with a modifier, an annotation or a class, it is a list of members
 * of a test harness. Samples that start with a package declaration are skipped: the TCK's tests compare them with
 * their sources, or {@code FrameworksIT} runs them.
 */
@Tag("slow")
class SamplesTest {
    private static final String IMPORTS = """
            import dev.holdfast.examples.RedlockAdapter;
            import dev.holdfast.lock.*;
            import dev.holdfast.lock.etcd.*;
            import dev.holdfast.lock.jdbc.*;
            import dev.holdfast.lock.micrometer.*;
            import dev.holdfast.lock.mongodb.*;
            import dev.holdfast.lock.mysql.*;
            import dev.holdfast.lock.postgresql.*;
            import dev.holdfast.lock.redis.*;
            import dev.holdfast.lock.redlock.*;
            import dev.holdfast.lock.spi.*;
            import dev.holdfast.lock.tck.*;
            import dev.holdfast.lock.tck.nodes.*;
            import dev.holdfast.lock.zookeeper.*;
            import dev.holdfast.shedlock.*;
            import dev.holdfast.spring.*;
            import dev.holdfast.spring.integration.*;
            import jakarta.persistence.Column;
            import jakarta.persistence.Entity;
            import jakarta.persistence.Id;
            import org.springframework.beans.factory.annotation.Qualifier;
            import org.springframework.beans.factory.annotation.Autowired;
            import org.springframework.context.annotation.Bean;
            import org.springframework.data.jpa.repository.*;
            import org.springframework.data.redis.connection.RedisStandaloneConfiguration;
            import org.springframework.data.redis.connection.lettuce.*;
            import org.springframework.data.redis.core.StringRedisTemplate;
            import org.springframework.data.redis.core.script.RedisScript;
            import org.springframework.http.HttpStatus;
            import org.springframework.jdbc.core.JdbcTemplate;
            import org.springframework.scheduling.annotation.Scheduled;
            import org.springframework.transaction.annotation.Isolation;
            import org.springframework.transaction.annotation.Transactional;
            import org.springframework.web.bind.annotation.*;
            import com.mongodb.client.*;
            import com.mongodb.client.model.Filters;
            import com.mongodb.client.model.Updates;
            import org.bson.Document;
            import org.bson.conversions.Bson;
            import io.etcd.jetcd.Client;
            import io.micrometer.core.instrument.Tags;
            import io.micrometer.observation.*;
            import java.net.InetSocketAddress;
            import java.sql.Connection;
            import java.sql.SQLException;
            import java.time.Duration;
            import java.util.*;
            import java.util.concurrent.CompletableFuture;
            import java.util.stream.*;
            import javax.sql.DataSource;
            import reactor.core.publisher.Mono;
            import redis.clients.jedis.RedisClient;
            import static java.time.Duration.*;
            """;

    private static final Pattern MEMBERS = Pattern.compile("^(@|class |private |public )");
    private static final Pattern OPENED = Pattern.compile("(LockProviders\\.open\\(\")[^\"]*");

    @TempDir
    private Path folder;

    static Stream<Markdown.Block> samples() {
        return Stream.concat(Markdown.blocks(), Javadoc.examples())
                .filter(block ->
                        block.language().equals("java") && !block.text().startsWith("package "));
    }

    static Stream<Markdown.Block> runnable() {
        return samples().filter(sample -> OPENED.matcher(sample.text()).find());
    }

    @ParameterizedTest
    @MethodSource("samples")
    void compiles(Markdown.Block sample) {
        assertThat(compile(sample.text())).as("%s%n%s", sample, sample.text()).isEmpty();
    }

    @ParameterizedTest
    @MethodSource("runnable")
    void runsOnMemory(Markdown.Block sample) throws Exception {
        String onMemory = OPENED.matcher(sample.text()).replaceAll("$1memory://samples");
        assertThat(compile(onMemory)).as("%s%n%s", sample, onMemory).isEmpty();
        URL[] classes = {folder.toUri().toURL()};
        try (URLClassLoader loader = new URLClassLoader(classes, SampleApplication.class.getClassLoader())) {
            Object run =
                    loader.loadClass("sample.Sample").getDeclaredConstructor().newInstance();
            run.getClass().getMethod("run").invoke(run);
            assertThat(((SampleApplication) run).isTouched())
                    .as("%s has an effect", sample)
                    .isTrue();
        }
    }

    @ParameterizedTest
    @MethodSource("dev.holdfast.examples.Javadoc#entryTypes")
    void entryTypeOpensWithAnExample(Path source) {
        String name = Markdown.name(source);
        assertThat(Javadoc.opensWithExample(source))
                .as("%s opens with an example", name)
                .isTrue();
        assertThat(samples().map(Markdown.Block::page)).contains(name);
    }

    @Test
    void findsTheSamples() {
        assertThat(samples().map(Markdown.Block::page)).contains("README.md", "docs/tck.md");
        assertThat(runnable()).hasSizeGreaterThanOrEqualTo(6);
    }

    @Test
    void detectsABrokenSample() {
        assertThat(compile("LockClient locks = LockProviders.open(42);")).contains("no suitable method");
        assertThat(compile("try (AutoCloseable reset = () -> {}) {}")).contains("unreported exception");
    }

    /** Returns the compiler's errors and deprecation warnings, or an empty string. */
    private String compile(String sample) {
        String source = "package sample;\n" + IMPORTS + "import dev.holdfast.examples.SampleApplication;\n"
                + (MEMBERS.matcher(sample).find()
                        ? "abstract class MyHarness extends SampleApplication implements Harness {\n" + sample + "}\n"
                        : "public class Sample extends SampleApplication {\n"
                                + "public void run() throws InterruptedException, SQLException {\n"
                                + sample + "}}\n");
        String name = MEMBERS.matcher(sample).find() ? "MyHarness" : "Sample";
        JavaCompiler compiler = ToolProvider.getSystemJavaCompiler();
        StringWriter diagnostics = new StringWriter();
        List<String> options = List.of(
                "-d",
                folder.toString(),
                "-cp",
                System.getProperty("java.class.path"),
                "-proc:none",
                "-Xlint:deprecation");
        compiler.getTask(
                        diagnostics,
                        null,
                        null,
                        options,
                        null,
                        List.of(
                                new SimpleJavaFileObject(
                                        Path.of(name + ".java").toUri(), SimpleJavaFileObject.Kind.SOURCE) {
                                    @Override
                                    public CharSequence getCharContent(boolean ignoreEncodingErrors) {
                                        return source;
                                    }
                                }))
                .call();
        return diagnostics.toString();
    }
}
