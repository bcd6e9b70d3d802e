package dev.holdfast.lock.cli;

import dev.holdfast.lock.testing.Jvm;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** A program for {@code holdfast run} that needs no shell, and so also runs on Windows. */
final class Program {
    private final List<String> arguments = new ArrayList<>();

    private Program(String action, String file, String... values) {
        arguments.addAll(List.of(action, file));
        arguments.addAll(List.of(values));
    }

    static Program succeeding() {
        return new Program("exit", "-");
    }

    /** Writes each argument as a line of the file. */
    static Program writingArguments(Path file, String... arguments) {
        return new Program("arguments", file.toString(), arguments);
    }

    /** Writes the value of each environment variable as a line of the file. */
    static Program writingVariables(Path file, String... names) {
        return new Program("variables", file.toString(), names);
    }

    /** Creates the file, and then sleeps for five minutes. */
    static Program sleeping(Path started) {
        return new Program("sleep", started.toString());
    }

    /** Runs this program through {@code holdfast run}. */
    ChildJvm.Result run(String... optionsAndUri) {
        List<String> command = new ArrayList<>(List.of("run"));
        command.addAll(List.of(optionsAndUri));
        command.add("--");
        command.addAll(Jvm.java().main(Program.class).with(arguments).builder().command());
        return ChildJvm.inThisJvm(command.toArray(String[]::new));
    }

    public static void main(String[] args) throws Exception {
        Path file = Path.of(args[1]);
        List<String> values = List.of(args).subList(2, args.length);
        switch (args[0]) {
            case "arguments" -> Files.write(file, values);
            case "variables" ->
                Files.write(file, values.stream().map(System::getenv).toList());
            case "sleep" -> {
                Files.createFile(file);
                Thread.sleep(300_000);
            }
            default -> {}
        }
    }
}
