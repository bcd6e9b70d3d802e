package dev.holdfast.lock.testing;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;

/** Launches child JVMs, with options that make them start quickly. */
public final class Jvm {
    private static final int MAX_OUTPUT_IN_MESSAGE = 20_000;

    private final List<String> command = new ArrayList<>();

    private Jvm() {}

    /** Begins a command line for this JVM's own JDK. */
    public static Jvm java(String... arguments) {
        return at(Path.of(System.getProperty("java.home"))).with(arguments);
    }

    /** Begins a command line for the JDK in this directory. */
    public static Jvm at(Path javaHome) {
        return new Jvm().with(javaHome.resolve("bin/java").toString(), "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC");
    }

    public Jvm with(String... arguments) {
        return with(List.of(arguments));
    }

    public Jvm with(List<String> arguments) {
        command.addAll(arguments);
        return this;
    }

    /** Appends this JVM's class path, a main class and its arguments. */
    public Jvm main(Class<?> main, String... arguments) {
        return with("-cp", System.getProperty("java.class.path"), main.getName())
                .with(arguments);
    }

    /** Returns a builder whose environment selects no backend and adds no requirement. */
    public ProcessBuilder builder() {
        ProcessBuilder builder = new ProcessBuilder(command);
        builder.environment().remove("HOLDFAST_URI");
        builder.environment().remove("HOLDFAST_REQUIRE");
        return builder;
    }

    /** Runs the child, which must exit with 0 within four minutes, and returns its standard output and error. */
    public String run() throws IOException, InterruptedException {
        Path output = Files.createTempFile("child-jvm", ".log");
        Process process = builder()
                .redirectErrorStream(true)
                .redirectOutput(output.toFile())
                .start();
        try {
            boolean ended = process.waitFor(4, TimeUnit.MINUTES);
            String text = new String(Files.readAllBytes(output), StandardCharsets.UTF_8);
            assertThat(ended && process.exitValue() == 0)
                    .withFailMessage(
                            "The child JVM %s:%n%s",
                            ended ? "exited with " + process.exitValue() : "did not end",
                            text.substring(Math.max(0, text.length() - MAX_OUTPUT_IN_MESSAGE)))
                    .isTrue();
            return text;
        } finally {
            process.destroyForcibly();
            Files.delete(output);
        }
    }
}
