package dev.holdfast.lock.etcd;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.testing.Jvm;
import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Pattern;
import java.util.spi.ToolProvider;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs a modular application with the packaged provider, and with no flag other than the module path. */
@Tag("full")
class EtcdModulePathIT {
    /** Matches the provider and its run-time dependencies on the test class path. */
    private static final Pattern RUNTIME = Pattern.compile("(holdfast-(lock-api|provider-etcd)|jetcd|grpc|netty|vertx"
            + "|proto|perfmark|guava|failureaccess|failsafe|slf4j-api|jackson-core|javax.annotation|jspecify"
            + "|jsr305|gson|error_prone|listenablefuture).*\\.jar");

    private static final String MAIN = """
            package app;

            import dev.holdfast.lock.*;

            public class Main {
                public static void main(String[] args) throws Exception {
                    try (LockClient client = LockProviders.open(args[0])) {
                        System.out.println(client.acquire(LockRequest.of("module-path")).release());
                    }
                }
            }
            """;

    @Test
    void applicationThatRequiresOnlyTheApiAcquiresALock(@TempDir Path dir) throws Exception {
        String modules = Stream.of(System.getProperty("java.class.path").split(File.pathSeparator))
                .filter(entry ->
                        RUNTIME.matcher(Path.of(entry).getFileName().toString()).matches())
                .collect(Collectors.joining(File.pathSeparator));
        assertThat(modules).as("the jars of mvn verify").contains("holdfast-provider-etcd", "holdfast-lock-api");
        String descriptor = Files.writeString(
                        dir.resolve("module-info.java"), "module app { requires dev.holdfast.lock; }")
                .toString();
        String main = Files.writeString(dir.resolve("Main.java"), MAIN).toString();
        String classes = dir.resolve("app").toString();
        assertThat(ToolProvider.findFirst("javac")
                        .orElseThrow()
                        .run(System.out, System.err, "-proc:none", "-p", modules, "-d", classes, descriptor, main))
                .isZero();

        String output = Jvm.java("-p", classes + File.pathSeparator + modules, "-m", "app/app.Main")
                .with(TestCluster.one().uri() + "?operation-timeout=20s")
                .run();
        assertThat(output).containsPattern("(?m)^RELEASED$");
    }
}
