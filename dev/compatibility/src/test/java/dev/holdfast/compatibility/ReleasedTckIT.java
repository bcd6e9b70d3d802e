package dev.holdfast.compatibility;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.platform.engine.discovery.DiscoverySelectors.selectClass;

import dev.holdfast.lock.memory.VirtualTime;
import dev.holdfast.lock.tck.Harness;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetSocketAddress;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import java.util.function.Function;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;
import org.junit.platform.launcher.listeners.SummaryGeneratingListener;

/** TCK subclasses and adapters that were compiled against a release run unchanged on the current TCK. */
@Tag("full")
class ReleasedTckIT {
    @TempDir
    private Path directory;

    @Test
    void subclassPasses() throws Exception {
        try (URLClassLoader loader = compile("OldTck")) {
            Function<VirtualTime, Harness> servers = MemoryServers::new;
            loader.loadClass("OldTck").getField("servers").set(null, servers);
            SummaryGeneratingListener listener = new SummaryGeneratingListener();
            LauncherFactory.create()
                    .execute(
                            LauncherDiscoveryRequestBuilder.request()
                                    .selectors(selectClass(loader.loadClass("OldTck")))
                                    .configurationParameter("junit.jupiter.execution.parallel.enabled", "false")
                                    .configurationParameter("holdfast.profile", "safety")
                                    .configurationParameter("holdfast.report.dir", directory.toString())
                                    .build(),
                            listener);
            assertThat(listener.getSummary().getFailures())
                    .extracting(failure -> failure.getException().toString())
                    .isEmpty();
            assertThat(listener.getSummary().getTestsSucceededCount()).isGreaterThan(40);
            assertThat(directory.resolve("OldTck.json")).content().containsPattern("\"mutual-exclusion\": ?\"passed\"");
        }
    }

    @Test
    void adapterPasses() throws Exception {
        try (URLClassLoader loader = compile("OldAdapter");
                Servers redis = Servers.start("redis")) {
            assertThat(loader.loadClass("OldAdapter")
                            .getMethod("verify", InetSocketAddress.class)
                            .invoke(null, redis.nodes().get(0).address()))
                    .asString()
                    .startsWith("Mutual exclusion:    passed");
        }
    }

    /** Compiles a source against the release, and returns a loader that links it to the current classes. */
    private URLClassLoader compile(String name) throws IOException {
        String jar = Release.jar();
        Path source = directory.resolve(name + ".java");
        try (InputStream in = getClass().getResourceAsStream("/released-tck/" + name + ".java.txt")) {
            Files.copy(Objects.requireNonNull(in, name), source);
        }
        ByteArrayOutputStream errors = new ByteArrayOutputStream();
        int status = ToolProvider.getSystemJavaCompiler()
                .run(null, errors, errors, "-proc:none", "-cp", jar, "-d", directory.toString(), source.toString());
        assertThat(status).as(errors.toString(StandardCharsets.UTF_8)).isZero();
        return new URLClassLoader(
                new URL[] {directory.toUri().toURL()}, getClass().getClassLoader());
    }
}
