package dev.holdfast.lock.cli;

import dev.holdfast.lock.testing.Jvm;
import java.io.File;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;

/** Runs a child JVM with its own class path. */
final class ChildJvm {
    private static final List<String> QUICK_JAVA = Jvm.java().builder().command();

    private ChildJvm() {}

    /** The exit code and the output of the child. */
    record Result(int exit, String out, String err) {}

    /** Returns the JVM arguments that run a main class on a class path. */
    static List<String> main(List<Path> classPath, List<String> properties, Class<?> main, String... arguments) {
        List<String> command = new ArrayList<>(properties);
        command.add("-cp");
        command.add(classPath.stream().map(Path::toString).collect(Collectors.joining(File.pathSeparator)));
        command.add(main.getName());
        command.addAll(List.of(arguments));
        return command;
    }

    static Result run(Path directory, Map<String, String> environment, List<String> arguments)
            throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(QUICK_JAVA);
        command.addAll(arguments);
        return run(directory, builder(command, environment));
    }

    /** Runs the command in this JVM instead, which suits commands that need no signals, input or environment. */
    static Result inThisJvm(String... arguments) {
        StringWriter out = new StringWriter();
        StringWriter err = new StringWriter();
        int exit =
                Holdfast.commandLine(new PrintWriter(out), new PrintWriter(err)).execute(arguments);
        return new Result(exit, out.toString(), err.toString());
    }

    /** Runs a shell script in the directory. {@code $HOLDFAST} is the command that runs the CLI jar. */
    static Result script(Path directory, String script) throws IOException, InterruptedException {
        return run(directory, scriptBuilder(directory, script));
    }

    /** Starts a {@link #script} whose output goes to the file {@code log}. */
    static Process startScript(Path directory, String script) throws IOException {
        return scriptBuilder(directory, script)
                .redirectErrorStream(true)
                .redirectOutput(directory.resolve("log").toFile())
                .start();
    }

    /** Writes the script to a file, so that its bytes do not depend on the locale of this JVM. */
    private static ProcessBuilder scriptBuilder(Path directory, String script) throws IOException {
        Path file = Files.writeString(Files.createTempFile(directory, "script", ""), script);
        // The shell splits $HOLDFAST at spaces, which the path of a checkout may contain.
        Path options = directory.resolve("java-options");
        if (!Files.exists(options)) {
            Files.writeString(options, "-jar \"" + System.getProperty("holdfast.jar", "") + "\"\n");
        }
        String holdfast = String.join(" ", QUICK_JAVA) + " @" + options;
        return builder(List.of("sh", file.toString()), Map.of("HOLDFAST", holdfast))
                .directory(directory.toFile());
    }

    private static ProcessBuilder builder(List<String> command, Map<String, String> environment) {
        ProcessBuilder builder = Jvm.java().builder().command(command);
        builder.environment().putAll(environment);
        return builder;
    }

    private static Result run(Path directory, ProcessBuilder builder) throws IOException, InterruptedException {
        Path out = Files.createTempFile(directory, "out", "");
        Path err = Files.createTempFile(directory, "err", "");
        builder.redirectOutput(out.toFile()).redirectError(err.toFile());
        builder.redirectInput(Files.createTempFile(directory, "in", "").toFile());
        Process process = builder.start();
        try {
            if (!process.waitFor(60, TimeUnit.SECONDS)) {
                throw new AssertionError("still running after 60 s: " + builder.command() + "\n" + Files.readString(out)
                        + Files.readString(err));
            }
        } finally {
            process.destroyForcibly();
        }
        return new Result(process.exitValue(), Files.readString(out), Files.readString(err));
    }
}
