package dev.holdfast.lock.cli;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.SqlServers;
import dev.holdfast.lock.testing.Wait;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** SIGKILL to {@code holdfast run} ends its program and the program's descendants. */
@Timeout(180)
@EnabledOnOs(value = OS.LINUX, disabledReason = "needs Linux, for /proc")
class KilledRunIT {
    /** Each process writes its ID to the file of its name, and ignores SIGTERM. */
    private static final String TREE = """
            trap '' TERM HUP
            stay='echo $$ >$0; exec sleep 300'
            sh -c "$stay" child &
            (sh -c "$stay" orphan &)
            (timeout 300 sh -c "$stay" orphan-in-other-group &)
            setsid sh -c '(sh -c "$0" orphan-in-other-session &); exec sh -c "$0" other-session' "$stay" &
            exec sh -c "$stay" program
            """;

    private static final List<String> MEMBERS =
            List.of("program", "child", "orphan", "orphan-in-other-group", "other-session", "orphan-in-other-session");

    private final List<Long> started = new ArrayList<>();

    @TempDir
    private Path directory;

    @AfterEach
    void killSurvivors() {
        started.forEach(Processes::kill);
    }

    private Process start(String command) throws Exception {
        Process run = ChildJvm.startScript(directory, "exec " + command);
        started.add(run.pid());
        return run;
    }

    private long pid(String file) throws Exception {
        long pid = Processes.pid(directory.resolve(file));
        started.add(pid);
        return pid;
    }

    private List<Long> members() throws Exception {
        List<Long> members = new ArrayList<>();
        for (String member : MEMBERS) {
            members.add(pid(member));
        }
        return members;
    }

    /** The second case kills the whole process group of a command without an environment, as cron jobs are killed. */
    @ParameterizedTest
    @ValueSource(strings = {"", "setsid env -i"})
    void theWholeTreeEnds(String launcher) throws Exception {
        Files.writeString(directory.resolve("tree"), TREE);
        Process run = start(launcher + " $HOLDFAST run --name n --grace 5m memory: -- sh tree");
        List<Long> members = members();
        ChildJvm.script(directory, "kill -KILL " + (launcher.isEmpty() ? "" : "-") + run.pid());
        for (long member : members) {
            Processes.awaitEnd(member);
        }
    }

    /** A service manager sends SIGTERM to every process, and later SIGKILL to the main one. */
    @Test
    void theTreeEndsDuringTheGracePeriod() throws Exception {
        Files.writeString(directory.resolve("tree"), """
                setsid sh -c 'trap "" TERM; echo $$ >stubborn; exec sleep 300' &
                echo $$ >program; wait
                """);
        Process run = start("$HOLDFAST run --name n --grace 5m memory: -- sh tree");
        long program = pid("program");
        long stubborn = pid("stubborn");
        run.children().filter(child -> child.pid() != program).forEach(ProcessHandle::destroy);
        run.destroy();
        Processes.awaitEnd(program);
        assertThat(Processes.isAlive(stubborn)).isTrue();
        run.destroyForcibly();
        Processes.awaitEnd(stubborn);
    }

    @Test
    void aProgramKeepsItsInputAndItsBackgroundProcessesWhenItExitsByItself() throws Exception {
        Files.writeString(directory.resolve("program"), """
                cat
                ls /proc/self/fd
                sleep 300 &
                echo $! >daemon
                grep -ls ") . $PPID " /proc/[0-9]*/stat | cut -d/ -f3 | grep -vx $$ >watcher
                """);
        ChildJvm.Result result =
                ChildJvm.script(directory, "echo input | $HOLDFAST run --name n memory: -- sh program");
        long daemon = pid("daemon");
        // The fourth descriptor is the directory that ls reads.
        assertThat(result.out().lines()).containsExactly("input", "0", "1", "2", "3");
        Processes.awaitEnd(pid("watcher"));
        assertThat(Processes.isAlive(daemon)).isTrue();
    }

    /** MySQL frees the lock when the connection closes, so the watcher has only the time that a grant takes. */
    @Test
    @Tag("full")
    void theProgramDoesNotWriteAfterTheNextHolderOnMySql() throws Exception {
        try (Node mysql = SqlServers.mysql("test", "locks")) {
            String uri = "mysql://root:test@" + LockOptions.show(mysql.published()) + "/locks?lease-table=false";
            Path writes = directory.resolve("writes");
            try (LockClient next = LockProviders.open(uri)) {
                for (int round = 0; round < 10; round++) {
                    Process run = start("$HOLDFAST run --name n '" + uri + "' -- sh -c 'echo $$ >program" + round
                            + "; while :; do echo >>writes; done'");
                    long program = pid("program" + round);
                    CompletableFuture<Long> sizeAtGrant = Background.start(() -> next.call(
                            LockRequest.of("n").waitUpTo(Duration.ofMinutes(1)), lease -> Files.size(writes)));
                    Wait.until(
                            "the next holder waits",
                            () -> !next.inspect("n")
                                    .flatMap(LockStatus::waiters)
                                    .orElseThrow()
                                    .isEmpty());
                    run.destroyForcibly();
                    Processes.awaitEnd(program);
                    assertThat(Files.size(writes)).isEqualTo(sizeAtGrant.get());
                }
            }
        }
    }
}
