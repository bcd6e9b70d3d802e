package dev.holdfast.lock.cli.process;

import dev.holdfast.lock.cli.text.NativeText;
import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A child process and its descendants, which can be signalled together. The child inherits the standard streams. A
 * {@link Watcher} kills the processes if this JVM dies first.
 *
 * <p>If {@code setsid} is installed, the child leads its own session and process group, so signals also reach
 * descendants whose parents have exited. A process that has left both the session and the tree is not reached. Not
 * thread-safe.
 */
final class ProcessTree {
    private static final Path PROC = Path.of("/proc");

    /** Exits with 127 or 126 unless $1 is a program. The shell searches, because Java cannot name every file. */
    private static final String FIND_PROGRAM = """
            case $1 in */*)
              [ -e "$1" ] || exit 127
              [ -f "$1" ] && [ -x "$1" ] && exit
              exit 126
            esac
            set -f; IFS=:
            for directory in $PATH; do
              [ -f "${directory:-.}/$1" ] && [ -x "${directory:-.}/$1" ] && exit
            done
            exit 127
            """;

    private final Process process;
    private final boolean leadsGroup;

    /** Null on a system without a POSIX shell. */
    private final @Nullable Watcher watcher;

    /** Every descendant seen so far, because a process leaves the tree when its parent exits. */
    private final Set<ProcessHandle> members = new LinkedHashSet<>();

    /** The IDs in a stat file of proc(5). */
    private record Stat(long pid, long group, long session) {}

    private ProcessTree(Process process, boolean leadsGroup, @Nullable Watcher watcher) {
        this.process = process;
        this.leadsGroup = leadsGroup;
        this.watcher = watcher;
        members.add(process.toHandle());
    }

    /**
     * Starts a program.
     *
     * @param unset inherited variables to remove before {@code environment} is added
     * @throws AccessDeniedException if the program is not executable
     * @throws IOException if the program does not exist or cannot be started
     */
    static ProcessTree start(List<String> command, Map<String, String> environment, Set<String> unset)
            throws IOException, InterruptedException {
        ProcessBuilder builder = new ProcessBuilder(command).inheritIO();
        builder.environment().keySet().removeAll(unset);
        if (!Shell.exists()) {
            builder.environment().putAll(environment);
            builder.command(File.separatorChar == '/' ? command : escapedForWindows(command));
            return new ProcessTree(builder.start(), false, null);
        }
        // If the shell failed to start the program, its exit code would look like the program's.
        requireExecutable(command.get(0));
        List<String> newSession = Shell.newSession();
        Watcher watcher = Watcher.start(Watcher.hasProc());
        Process process = null;
        try {
            List<String> launcher = new ArrayList<>(newSession);
            launcher.addAll(launch(watcher, withReservedVariables(command), environment));
            builder.environment().keySet().removeAll(Shell.RESERVED_VARIABLES);
            process = builder.command(launcher).start();
            watcher.watch(process.pid());
            return new ProcessTree(process, !newSession.isEmpty(), watcher);
        } catch (IOException e) {
            if (process != null) {
                process.destroyForcibly();
            }
            watcher.trigger();
            throw e;
        }
    }

    /**
     * Escapes double quotes by the rules of the Windows C runtime, because {@link ProcessBuilder} does not. The
     * arguments of cmd and of batch files stay unchanged, because cmd has no such escape.
     */
    private static List<String> escapedForWindows(List<String> command) {
        if (command.get(0).matches("(?i)(.*[/\\\\])?cmd(\\.exe)?|.*\\.(bat|cmd)")) {
            return command;
        }
        // Backslashes are special only before a quote, including the closing one.
        return command.stream()
                .map(word -> word.contains("\"")
                        ? '"' + word.replaceAll("\\\\+(?=\"|\\z)", "$0$0").replace("\"", "\\\"") + '"'
                        : word)
                .toList();
    }

    /** Returns the command of a shell that replaces itself by the program, which therefore is this JVM's child. */
    private static List<String> launch(Watcher watcher, List<String> command, Map<String, String> environment) {
        StringBuilder script = new StringBuilder(watcher.gate()).append(Shell.restoreEnvironment());
        environment.forEach((name, value) -> script.append("export " + name + "=" + Shell.quote(value) + "\n"));
        try {
            // Words in the script take up to five times the space, which the system limits.
            command.forEach(word -> NativeText.requireProcessArgument("An argument", word));
            return Stream.concat(Shell.command(script + "exec \"$@\"").stream(), command.stream())
                    .toList();
        } catch (IllegalArgumentException notPassedExactly) {
            return Shell.command(
                    script + command.stream().map(Shell::quote).collect(Collectors.joining(" ", "exec ", "")));
        }
    }

    private static List<String> withReservedVariables(List<String> command) {
        List<String> assignments = Shell.RESERVED_VARIABLES.stream()
                .filter(name -> System.getenv(name) != null)
                .map(name -> name + "=" + NativeText.variable(name))
                .toList();
        // env(1) would take a program with this character for another assignment.
        return assignments.isEmpty() || command.get(0).contains("=")
                ? command
                : Stream.of(List.of("/usr/bin/env"), assignments, command)
                        .flatMap(List::stream)
                        .toList();
    }

    private static void requireExecutable(String program) throws IOException, InterruptedException {
        int code = new ProcessBuilder(Shell.command("set -- " + Shell.quote(program) + "\n" + FIND_PROGRAM))
                .redirectError(ProcessBuilder.Redirect.DISCARD)
                .start()
                .waitFor();
        if (code == Shell.NOT_EXECUTABLE) {
            throw new AccessDeniedException(program);
        }
        if (code == Shell.NOT_FOUND) {
            throw new NoSuchFileException(program);
        }
    }

    /** Waits up to this many nanoseconds for the child itself to exit, and returns whether it has. */
    boolean awaitExit(long nanos) throws InterruptedException {
        return process.waitFor(nanos, TimeUnit.NANOSECONDS);
    }

    /** Waits for the child itself to exit and returns its exit code. */
    int exitCode() throws InterruptedException {
        return process.waitFor();
    }

    /** Sends SIGTERM to every process, once each: many programs skip their cleanup at a second SIGTERM. */
    void terminate() throws InterruptedException {
        findMembers();
        boolean groupSignalled = leadsGroup && signalGroup("TERM");
        for (ProcessHandle member : members) {
            if (!groupSignalled || !isInGroup(member)) {
                member.destroy();
            }
        }
    }

    /** Sends SIGKILL to every process. */
    void kill() throws InterruptedException {
        findMembers();
        // Direct signals first, because signalling the group has to start a shell.
        members.forEach(ProcessHandle::destroyForcibly);
        if (leadsGroup) {
            signalGroup("KILL");
        }
    }

    /** Lets the remaining processes outlive this JVM. */
    void detach() {
        if (watcher != null) {
            watcher.dismiss();
        }
    }

    /** Returns whether the child, a member of its session or a descendant seen at a signal is still running. */
    boolean isRunning() {
        return Watcher.hasProc()
                ? !runningMembers().isEmpty()
                : members.stream().anyMatch(ProcessHandle::isAlive);
    }

    private void findMembers() {
        process.descendants().forEach(this::add);
        runningMembers().forEach(stat -> ProcessHandle.of(stat.pid()).ifPresent(this::add));
    }

    private void add(ProcessHandle member) {
        if (members.add(member) && watcher != null && !isInGroup(member)) {
            try {
                // The watcher could not find this process after a signal has ended its parent.
                watcher.watch(member.pid());
            } catch (IOException e) {
                // The watcher was killed. This JVM still stops the process.
            }
        }
    }

    /** Returns the running members, and the processes in the sessions that members have created. */
    private List<Stat> runningMembers() {
        Set<Long> pids = members.stream().map(ProcessHandle::pid).collect(Collectors.toSet());
        try (Stream<Path> entries = Watcher.hasProc() ? Files.list(PROC) : Stream.empty()) {
            return entries.flatMap(entry -> stat(entry).stream())
                    .filter(stat -> pids.contains(stat.pid()) || pids.contains(stat.session()))
                    .toList();
        } catch (IOException e) {
            // /proc cannot be listed, so only the known processes can be checked.
            return pids.stream()
                    .flatMap(pid -> stat(PROC.resolve(pid.toString())).stream())
                    .toList();
        }
    }

    private boolean isInGroup(ProcessHandle member) {
        return stat(PROC.resolve(Long.toString(member.pid())))
                .filter(stat -> stat.group() == process.pid())
                .isPresent();
    }

    /**
     * Reads a directory of proc(5), or returns empty if the process has exited. Zombies count as exited: when this JVM
     * is PID 1 in a container, it inherits orphans and never reaps them.
     */
    private static Optional<Stat> stat(Path procEntry) {
        try {
            long pid = Long.parseLong(String.valueOf(procEntry.getFileName()));
            String stat = Files.readString(procEntry.resolve("stat"), StandardCharsets.ISO_8859_1);
            String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ", 5);
            return fields[0].equals("Z")
                    ? Optional.empty()
                    : Optional.of(new Stat(pid, Long.parseLong(fields[2]), Long.parseLong(fields[3])));
        } catch (IOException | NumberFormatException e) {
            // The entry is not a process, or the process is gone.
            return Optional.empty();
        }
    }

    private boolean signalGroup(String signal) throws InterruptedException {
        try {
            // Uses the shell's built-in, because minimal systems have no kill executable.
            return new ProcessBuilder(Shell.SH, "-c", "kill -" + signal + " -" + process.pid())
                            .redirectError(ProcessBuilder.Redirect.DISCARD)
                            .start()
                            .waitFor()
                    == 0;
        } catch (IOException e) {
            // The shell cannot be started, so the caller signals each process.
            return false;
        }
    }
}
