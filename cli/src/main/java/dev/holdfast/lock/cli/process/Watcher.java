package dev.holdfast.lock.cli.process;

import java.io.File;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * A shell that kills a program and its descendants when this JVM dies. It reads a pipe that only the JVM can write to,
 * so the kernel reports the death however it happens.
 *
 * <p>There is no grace period, because MySQL frees a lock as soon as its connection closes. The watcher first suspends
 * the program's process group with one system call. Suspended processes neither work nor fork, and their children keep
 * their parent, so the watcher can then find the descendants outside the group.
 *
 * <p>The watcher starts before the program, and the program waits at a {@linkplain #gate gate} until the watcher knows
 * its process ID. If the JVM dies earlier, the program never runs.
 */
final class Watcher {
    /** Contains neither "holdfast" nor "java", so that {@code pkill -f} with those names spares the watcher. */
    private static final String SCRIPT = """
            trap '' HUP INT QUIT TERM PIPE
            mode=$1
            read -r program || exit
            if [ "$mode" = proc ]; then
              echo
            else
              while state=$(ps -o stat= -p "$program"); do case $state in *T*) break; esac; done
              kill -CONT "$program"
            fi
            set -- "$program"
            while read -r pid; do set -- "$@" "$pid"; done
            kill -STOP "-$program" "$@"
            trap 'kill -KILL "-$program" "$@"' EXIT
            # Prints the processes whose parent, group or session is one of the arguments.
            related() {
              if [ "$mode" = proc ]; then
                IFS='|'; grep -lsE "[)] . ([0-9]+ ){0,2}($*) [^)]*$" /proc/[0-9]*/stat
              else
                IFS=,; pgrep -P "$*"; pgrep -g "$*"
              fi
            }
            known=0
            while [ $# != $known ]; do
              known=$#
              for pid in $(related "$@"); do
                pid=${pid#/proc/}; pid=${pid%/stat}
                case " $* " in *" $pid "*) ;; *) kill -STOP "$pid" && set -- "$@" "$pid"; esac
              done
            done
            """;

    private final Process process;
    private final boolean usesProc;

    private Watcher(Process process, boolean usesProc) {
        this.process = process;
        this.usesProc = usesProc;
    }

    /** Returns whether proc(5) is mounted and shows the process IDs that this JVM uses. */
    static boolean hasProc() {
        return Files.isDirectory(
                Path.of("/proc/self/task/" + ProcessHandle.current().pid()));
    }

    /**
     * Starts a watcher in a session of its own, where signals to this JVM's process group do not reach it.
     *
     * @param usesProc whether to use proc(5), or else ps and pgrep
     */
    static Watcher start(boolean usesProc) throws IOException {
        List<String> command = new ArrayList<>(Shell.newSession());
        command.addAll(List.of(Shell.SH, "-c", SCRIPT, "watcher", usesProc ? "proc" : "ps"));
        ProcessBuilder builder =
                new ProcessBuilder(command).directory(new File("/")).redirectError(ProcessBuilder.Redirect.DISCARD);
        builder.environment().keySet().retainAll(List.of("PATH"));
        builder.environment().merge("PATH", Shell.SYSTEM_PATH, (own, system) -> system + ":" + own);
        builder.environment().put("LC_ALL", "C");
        return new Watcher(builder.start(), usesProc);
    }

    /**
     * Returns the line with which the program's shell waits for the first {@link #watch}. The shell cannot inherit a
     * pipe for that, because Java passes on only the three standard streams, which belong to the program.
     */
    String gate() {
        return usesProc
                ? "(read -r line </proc/" + process.pid() + "/fd/1) || exit " + Shell.NOT_EXECUTABLE + "\n"
                : "kill -STOP $$\n";
    }

    /** Adds a process to those that are killed with their descendants. The first one must be the program. */
    void watch(long pid) throws IOException {
        OutputStream pipe = process.getOutputStream();
        pipe.write((pid + "\n").getBytes(StandardCharsets.US_ASCII));
        pipe.flush();
    }

    /** Closes the pipe, as the death of this JVM would. A program that still waits at the gate never runs. */
    void trigger() throws IOException {
        process.getOutputStream().close();
    }

    /** Ends the watcher and leaves the watched processes alone. */
    void dismiss() {
        // Process.destroyForcibly would also close the pipe.
        process.toHandle().destroyForcibly();
    }
}
