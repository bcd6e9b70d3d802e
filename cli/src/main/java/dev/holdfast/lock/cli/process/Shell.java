package dev.holdfast.lock.cli.process;

import dev.holdfast.lock.cli.text.NativeText;
import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Builds the commands that run a POSIX shell script with exact bytes, which {@link ProcessBuilder} cannot pass. */
public final class Shell {
    // The exit codes of a shell that cannot start a program.
    public static final int NOT_EXECUTABLE = 126;
    public static final int NOT_FOUND = 127;

    static final String SH = "/bin/sh";

    /** Where utilities are found even if {@code PATH} is not set, as under {@code env -i}. */
    static final String SYSTEM_PATH = "/usr/bin:/bin";

    private static final String BASH = "/bin/bash";
    private static final Pattern VARIABLE_NAME = Pattern.compile("[A-Za-z_][A-Za-z0-9_]*");

    /** The variables that a shell changes when it starts. */
    private static final List<String> SHELL_VARIABLES = List.of("PWD", "OLDPWD", "IFS", "PS1", "PS2");

    /** The variables that a shell rejects or overwrites, and that a script cannot set. Only env(1) can pass them on. */
    static final List<String> RESERVED_VARIABLES =
            List.of("OPTIND", "PPID", "SHELLOPTS", "BASHOPTS", "PS4", "LINENO", "RANDOM");

    /** Linux limits each argument to 128 KiB. */
    private static final int MAX_ARGUMENT_LENGTH = 100_000;

    private Shell() {}

    public static boolean exists() {
        return File.separatorChar == '/' && Files.isExecutable(Path.of(SH));
    }

    /** Returns the words that run the following command in a new session, or no words if setsid is not installed. */
    static List<String> newSession() {
        String path = Objects.toString(System.getenv("PATH"), "") + ":" + SYSTEM_PATH;
        return Stream.of(path.split(":", -1))
                .filter(directory -> directory.startsWith("/"))
                // Unlike Path, File accepts a name that the locale cannot encode.
                .map(directory -> new File(directory, "setsid"))
                .filter(file -> file.isFile() && file.canExecute())
                .limit(1)
                .map(File::getPath)
                .toList();
    }

    /** Returns the text as one word of a script. */
    static String quote(String text) {
        return "'" + text.replace("'", "'\\''") + "'";
    }

    /** Returns the lines that undo the shell's own changes to the environment of this process. */
    static String restoreEnvironment() {
        StringBuilder lines = new StringBuilder();
        for (String name : SHELL_VARIABLES) {
            String value = NativeText.variable(name);
            lines.append(value == null ? "unset " + name : "export " + name + "=" + quote(value))
                    .append('\n');
        }
        return lines.toString();
    }

    /**
     * Returns an ASCII command that runs the script with the bytes of {@link NativeText#encode}. Words that are appended
     * to the command become the script's arguments.
     */
    static List<String> command(String script) {
        // dash drops variables with names such as server.port. With -p, bash reads no start-up file and no functions.
        boolean needsBash = !System.getenv().keySet().stream().allMatch(VARIABLE_NAME.asMatchPredicate());
        List<String> command =
                new ArrayList<>(needsBash && Files.isExecutable(Path.of(BASH)) ? List.of(BASH, "-p") : List.of(SH));
        List<String> parts = new ArrayList<>();
        StringBuilder argument = new StringBuilder();
        for (byte b : NativeText.encode(script)) {
            if (argument.length() >= MAX_ARGUMENT_LENGTH) {
                parts.add(argument.toString());
                argument.setLength(0);
            }
            if (b < 0 || b == '\\') {
                argument.append("\\0").append(Integer.toOctalString(Byte.toUnsignedInt(b)));
            } else {
                argument.append((char) b);
            }
        }
        parts.add(argument.toString());
        String references = IntStream.rangeClosed(1, parts.size())
                .mapToObj(number -> " \"${" + number + "}\"")
                .collect(Collectors.joining());
        command.addAll(
                List.of("-c", "eval \"shift " + parts.size() + "; $(printf %b" + references + ")\"", "holdfast"));
        command.addAll(parts);
        return command;
    }
}
