package dev.holdfast.compatibility;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.holdfast.lock.testing.Jvm;
import dev.holdfast.lock.testing.Wait;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** An application that {@code build-consumers} has built. */
record Consumer(Path directory) {
    /** Returns the directory of all applications, or skips the test if they were not built. */
    static Path root() {
        String directory = System.getenv("HOLDFAST_CONSUMERS");
        assumeTrue(directory != null, "HOLDFAST_CONSUMERS is not set; dev/compatibility/build-consumers fills it");
        return Path.of(directory);
    }

    static Consumer of(String platform, String name) {
        return new Consumer(root().resolve(platform + "_" + name));
    }

    /** Returns the file names of the resolved libraries, which include their versions. */
    List<String> jars() throws IOException {
        try (Stream<Path> jars = Files.list(directory.resolve("lib"))) {
            return jars.map(jar -> jar.getFileName().toString()).toList();
        }
    }

    /** Runs a class of this module with the application's libraries. Returns its output if it fails, or else "". */
    String failureOf(Class<?> main, String... arguments) throws Exception {
        try (Run run = start(main, List.of(arguments))) {
            boolean ended = run.process.waitFor(3, TimeUnit.MINUTES);
            return ended && run.process.exitValue() == 0 ? "" : directory.getFileName() + ": " + run.output();
        }
    }

    /** Starts a class of this module with the application's libraries. */
    Run start(Class<?> main, List<String> arguments) throws Exception {
        Path classes =
                Path.of(main.getProtectionDomain().getCodeSource().getLocation().toURI());
        return start(classes, main.getName(), arguments);
    }

    /** Starts a class of the application itself. */
    Run start(String main, List<String> arguments) throws IOException {
        return start(directory.resolve("target/classes"), main, arguments);
    }

    private Run start(Path classes, String main, List<String> arguments) throws IOException {
        return start(Jvm.java("-cp", classPath(classes), main).with(arguments));
    }

    /** Returns the class path of the application itself. */
    String classPath() {
        return classPath(directory.resolve("target/classes"));
    }

    private String classPath(Path classes) {
        return classes + File.pathSeparator + directory.resolve("lib") + File.separator + "*";
    }

    Run start(Jvm command) throws IOException {
        return start(command.builder());
    }

    Run start(ProcessBuilder command) throws IOException {
        Path log = Files.createTempFile(directory, "run-", ".log");
        return new Run(
                command.redirectErrorStream(true).redirectOutput(log.toFile()).start(), log);
    }

    /** A process, which closing kills. */
    record Run(Process process, Path log) implements AutoCloseable {
        String output() throws IOException {
            return new String(Files.readAllBytes(log), UTF_8);
        }

        /** Writes a line to the process's standard input. */
        void send(String line) throws IOException {
            process.getOutputStream().write((line + "\n").getBytes(UTF_8));
            process.getOutputStream().flush();
        }

        /** Waits for a match in the process's output, and fails with that output if the process ends without one. */
        Matcher awaitLog(String regex) throws Exception {
            long start = Wait.TIME.nanoTime();
            while (true) {
                boolean mayFollow = process.isAlive() && Wait.since(start).compareTo(Duration.ofMinutes(3)) < 0;
                String output = output();
                Matcher match = Pattern.compile(regex).matcher(output);
                if (match.find()) {
                    return match;
                }
                assertThat(mayFollow).as("%s in the output%n%s", regex, output).isTrue();
                Wait.pass(Duration.ofMillis(100));
            }
        }

        @Override
        public void close() {
            process.destroyForcibly();
        }
    }
}
