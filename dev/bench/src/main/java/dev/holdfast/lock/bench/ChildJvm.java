package dev.holdfast.lock.bench;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.Writer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** Runs a main class in another JVM. Its arguments go through standard input, because URIs can contain passwords. */
final class ChildJvm {
    private ChildJvm() {}

    /** Starts the process. Its standard input stays open until this process ends. */
    static Process start(Class<?> main, List<String> arguments, String... jvmOptions) throws IOException {
        List<String> command = new ArrayList<>();
        command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
        command.addAll(List.of(jvmOptions));
        command.addAll(List.of("-cp", System.getProperty("java.class.path"), main.getName()));
        Process child = new ProcessBuilder(command)
                .redirectError(ProcessBuilder.Redirect.INHERIT)
                .start();
        Writer input = child.outputWriter(StandardCharsets.UTF_8);
        input.write(String.join("\n", arguments) + "\n\n");
        input.flush();
        return child;
    }

    /** Reads the arguments in the child process. */
    static List<String> arguments() {
        return new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8))
                .lines()
                .takeWhile(line -> !line.isEmpty())
                .toList();
    }
}
