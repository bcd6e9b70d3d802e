package dev.holdfast.lock.cli;

import static dev.holdfast.lock.cli.ChildJvm.inThisJvm;
import static dev.holdfast.lock.cli.Processes.isAlive;
import static dev.holdfast.lock.cli.SharedRedis.uri;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.cli.process.Shell;
import dev.holdfast.lock.tck.nodes.Link;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Jvm;
import dev.holdfast.lock.testing.Wait;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.containers.wait.strategy.LogMessageWaitStrategy;
import org.testcontainers.utility.DockerImageName;
import org.testcontainers.utility.MountableFile;

/** Runs the CLI jar against a real Redis. */
class RunIT {
    @TempDir
    private Path directory;

    private static List<String> run(String... arguments) {
        List<String> command = new ArrayList<>(List.of("-jar", System.getProperty("holdfast.jar", ""), "run"));
        command.addAll(List.of(arguments));
        return command;
    }

    private ChildJvm.Result runToEnd(String... arguments) throws Exception {
        return ChildJvm.run(
                directory, Map.of("HOLDFAST_TOKEN", "inherited", "HOLDFAST_PERMIT", "inherited"), run(arguments));
    }

    private Process startRun(String... arguments) throws Exception {
        return Jvm.java()
                .with(run(arguments))
                .builder()
                .redirectErrorStream(true)
                .redirectOutput(directory.resolve("log").toFile())
                .start();
    }

    /** Runs {@code holdfast run} without a new JVM. The program must not write to the standard streams. */
    private static ChildJvm.Result runHere(String... arguments) {
        return inThisJvm(Stream.concat(Stream.of("run"), Stream.of(arguments)).toArray(String[]::new));
    }

    /** Returns a script that writes its PID and those of a child and a grandchild to files, and then waits. */
    private String processTreeScript() {
        return "trap '' HUP; (sleep 300 & echo $! > '" + directory + "/grandchild'; wait) & echo $! > '" + directory
                + "/child'; echo $$ > '" + directory + "/program'; wait";
    }

    private String ignoringSigterm() {
        return "trap '' TERM; " + processTreeScript().replace("; wait", "; while :; do wait; done");
    }

    private long pid(String file) throws Exception {
        return Processes.pid(directory.resolve(file));
    }

    private static boolean isHeld(String name) throws Exception {
        try (LockClient client = LockProviders.open(uri())) {
            return client.inspect(name).orElseThrow().holder().isPresent();
        }
    }

    @Test
    @Tag("smoke")
    void passesTheTokenAndReturnsTheProgramsExitCode() throws Exception {
        String script = "echo $HOLDFAST_NAME $HOLDFAST_TOKEN $HOLDFAST_LEASE $HOLDFAST_PERMIT; exit 7";
        ChildJvm.Result result = runToEnd("--name", "nightly", "--wait", "5s", uri(), "--", "sh", "-c", script);
        assertThat(result.err()).isEmpty();
        assertThat(result.exit()).isEqualTo(7);
        runHere("--name", "nightly", uri(), "--", "sh", "-c", "exec >" + directory + "/second; " + script);
        String[] before = result.out().strip().split(" ", -1);
        String[] after = Files.readString(directory.resolve("second")).strip().split(" ", -1);
        assertThat(before).hasSize(3).startsWith("nightly");
        assertThat(Long.parseLong(after[1])).isGreaterThan(Long.parseLong(before[1]));
        assertThat(after[2]).isNotEqualTo(before[2]);
        assertThat(isHeld("nightly")).isFalse();
    }

    @Test
    void sharedOnABackendWithoutSharedLocksIsAUsageError() {
        Path ran = directory.resolve("ran");
        ChildJvm.Result result = runHere(
                "--name=exclusive-only", "--shared", SharedRedis.uri() + "?layout=redisson", "--", "touch", "" + ran);
        assertThat(result.exit()).isEqualTo(2);
        assertThat(result.err())
                .contains("does not offer shared locks")
                .doesNotContain(SharedRedis.PASSWORD, "unexpected");
        assertThat(ran).doesNotExist();
    }

    @Test
    void twoCommandsExcludeEachOther() throws Exception {
        Process holder = startRun("--name", "busy", uri(), "--", "sh", "-c", processTreeScript());
        try {
            long program = pid("program");
            ChildJvm.Result refused =
                    runHere("--name", "busy", "--wait", "0ms", uri(), "--", "touch", directory + "/ran");
            assertThat(refused.exit()).isEqualTo(RunCommand.BUSY);
            assertThat(refused.err()).contains("\"busy\" was held by others");
            assertThat(runHere("--name", "busy", "--wait=0ms", "--busy-code=5", uri(), "--", "true")
                            .exit())
                    .isEqualTo(5);
            assertThat(runHere("--name", "busy", "--wait=0ms", "--busy-code=0", uri(), "--", "false"))
                    .isEqualTo(new ChildJvm.Result(0, "", ""));
            assertThat(directory.resolve("ran")).doesNotExist();

            // On SIGTERM, the whole process tree exits before the lock is released.
            holder.destroy();
            ChildJvm.Result next = runHere(
                    "--name", "busy", "--wait", "10s", uri(), "--", "sh", "-c", "kill -0 " + program + " 2>/dev/null");
            assertThat(next.exit()).isEqualTo(1);
            assertThat(holder.waitFor(20, TimeUnit.SECONDS)).isTrue();
            assertThat(holder.exitValue()).isEqualTo(128 + 15);
            for (String file : List.of("child", "grandchild")) {
                long pid = pid(file);
                Wait.until(file + " has ended", () -> !isAlive(pid));
            }
        } finally {
            holder.destroyForcibly();
        }
    }

    /**
     * The program exits at once while its child cleans up. With {@code all}, every process gets SIGTERM, as under
     * systemd.
     */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void keepsTheLockUntilTheWholeProcessTreeHasExited(boolean all) throws Exception {
        String cleaning = "(trap 'sleep 1; touch " + directory + "/clean; exit' TERM; echo > '" + directory
                + "/ready'; while :; do sleep 0.1; done) & echo $! > '" + directory + "/child'; echo $$ > '" + directory
                + "/program'; wait";
        Process holder = startRun("--name", "clean", "--grace=10s", uri(), "--", "sh", "-c", cleaning);
        try {
            Wait.until("the program is ready", () -> Files.exists(directory.resolve("ready")));
            String pids = all ? pid("program") + " " + pid("child") + " " + holder.pid() : "" + holder.pid();
            int unused = new ProcessBuilder("sh", "-c", "kill " + pids).start().waitFor();
            ChildJvm.Result next =
                    runHere("--name", "clean", "--wait", "10s", uri(), "--", "test", "-e", directory + "/clean");
            assertThat(next.exit()).isZero();
        } finally {
            holder.destroyForcibly();
        }
    }

    /** Many programs skip their cleanup at a second SIGTERM. */
    @Test
    void sendsSigtermOnce() throws Exception {
        String signals = directory + "/signals";
        String counting = "trap 'echo once >> " + signals + "' TERM; echo > " + directory + "/ready; while ! test -e "
                + signals + "; do :; done; sleep 0.5";
        Process holder = startRun("--name", "once", "--grace=10s", uri(), "--", "sh", "-c", counting);
        try {
            Wait.until("the program is ready", () -> Files.exists(directory.resolve("ready")));
            holder.destroy();
            assertThat(holder.waitFor(20, TimeUnit.SECONDS)).isTrue();
            assertThat(directory.resolve("signals")).hasContent("once");
        } finally {
            holder.destroyForcibly();
        }
    }

    @Test
    void aShortJobKeepsTheLockForTheMinimumHoldTime() throws Exception {
        Process holder = startRun(
                "--name",
                "short",
                "--hold-at-least=10m",
                uri(),
                "--",
                "sh",
                "-c",
                "echo $$ > " + directory + "/program");
        try {
            long program = pid("program");
            Wait.until("the process has exited", () -> !isAlive(program));
            assertThat(isHeld("short")).isTrue();
            holder.destroy();
            assertThat(holder.waitFor(20, TimeUnit.SECONDS)).isTrue();
            assertThat(isHeld("short")).isFalse();
        } finally {
            holder.destroyForcibly();
        }
    }

    /** The holder releases the lock as soon as the command waits for it. */
    @ParameterizedTest
    @CsvSource({"--grace=1s, 121", "--wait=1m, 0"})
    void aMinimumHoldWaitsOnlyIfAsked(String flag, int exit) throws Exception {
        String uri = uri() + "?fair=true&namespace=minimum" + exit;
        try (LockClient client = LockProviders.open(uri);
                Lease held = client.acquire(LockRequest.of("tick"))) {
            var late = Background.start(() -> runHere("--name=tick", "--hold-at-least=10ms", flag, uri, "--", "true"));
            Wait.until(
                    "the command has ended or waits",
                    () -> late.isDone()
                            || client.inspect("tick")
                                    .orElseThrow()
                                    .waiters()
                                    .filter(ids -> !ids.isEmpty())
                                    .isPresent());
            held.release();
            assertThat(late.get().exit()).isEqualTo(exit);
        }
    }

    @Test
    void aNameSelectsTheSameLockWithoutALocale() throws Exception {
        String uri = uri() + "?namespace=cities";
        try (LockClient client = LockProviders.open(uri);
                Lease held = client.acquire(LockRequest.of("münchen"))) {
            ChildJvm.Result result = ChildJvm.script(directory, """
                    env -i $HOLDFAST run --name münchen --wait 0ms '%1$s' -- echo ran; echo $?
                    env -i $HOLDFAST list '%1$s'
                    env -i $HOLDFAST release --yes --name münchen '%1$s'
                    """.formatted(uri));
            assertThat(result.out())
                    .startsWith("121\nlock:    münchen\nholder:  " + held.id())
                    .endsWith("\nreleased\n");
            assertThat(result.err()).contains("lock \"münchen\" was held by others");
        }
    }

    /** Other users of the machine cannot see the environment. */
    @Test
    void theUriCanComeFromTheEnvironment() throws Exception {
        Map<String, String> environment = Map.of("HOLDFAST_URI", uri());
        ChildJvm.Result held = ChildJvm.run(
                directory, environment, run("--name", "quiet", "-", "--", "sh", "-c", "echo $HOLDFAST_TOKEN"));
        assertThat(held.err()).isEmpty();
        assertThat(Long.parseLong(held.out().strip())).isPositive();
        List<String> list = List.of("-jar", System.getProperty("holdfast.jar", ""), "list", "--name", "quiet", "-");
        assertThat(ChildJvm.run(directory, environment, list).out()).contains("nobody");
        assertThat(ChildJvm.run(directory, Map.of(), list).err()).contains("HOLDFAST_URI");
    }

    /** Under PID 1, orphaned processes remain zombies because nothing reaps them. */
    @Test
    void exitsWithItsProgramAsPid1OfAContainer() throws Exception {
        DockerImageName java = DockerImageName.parse(System.getProperty("holdfast.image.zookeeper", "zookeeper:3.9"));
        try (GenericContainer<?> container = new GenericContainer<>(java)) {
            container.withCopyFileToContainer(
                    MountableFile.forHostPath(System.getProperty("holdfast.jar", "")), "/holdfast.jar");
            String program = "sleep 300 & echo ready; wait";
            container.withCreateContainerCmdModifier(command -> command.withEntrypoint("java")
                    .withCmd(
                            "-jar",
                            "/holdfast.jar",
                            "run",
                            "--name=n",
                            "--grace=1m",
                            "memory:",
                            "--",
                            "sh",
                            "-c",
                            program));
            container
                    .waitingFor(new LogMessageWaitStrategy().withRegEx("ready\\n"))
                    .start();
            container
                    .getDockerClient()
                    .killContainerCmd(container.getContainerId())
                    .withSignal("TERM")
                    .exec();
            Wait.until("the process has exited", () -> !container.isRunning());
        }
    }

    @Test
    void aLostLeaseKillsTheWholeProcessTree() throws Exception {
        Process holder =
                startRun("--name", "lost", "--lease=2s", "--grace=200ms", uri(), "--", "sh", "-c", ignoringSigterm());
        try {
            List<Long> all = List.of(pid("program"), pid("child"), pid("grandchild"));
            assertThat(inThisJvm("release", "--yes", "--name", "lost", uri()).exit())
                    .isZero();
            assertThat(holder.waitFor(20, TimeUnit.SECONDS)).isTrue();
            assertThat(holder.exitValue()).isEqualTo(RunCommand.LOST);
            assertThat(Files.readString(directory.resolve("log"))).contains("the lease of \"lost\" is lost (");
            for (long pid : all) {
                Wait.until(pid + " has ended", () -> !isAlive(pid));
            }
        } finally {
            holder.destroyForcibly();
        }
    }

    @Test
    void aPartitionedProgramThatIgnoresSigtermIsDeadBeforeTheNextGrant() throws Exception {
        try (Link link = Link.to(() -> SharedRedis.address());
                LockClient next = LockProviders.open(uri())) {
            String viaLink = SharedRedis.uri(link.address());
            Process holder =
                    startRun("--name", "cut", "--lease=6s", "--grace=1m", viaLink, "--", "sh", "-c", ignoringSigterm());
            List<Long> pids = List.of(pid("program"), pid("child"), pid("grandchild"));
            try {
                link.hold();
                next.acquire(LockRequest.of("cut").waitUpTo(Duration.ofSeconds(20)))
                        .close();
                assertThat(pids).as("processes at the next grant").noneMatch(Processes::isAlive);
                link.mend();
                assertThat(holder.waitFor(20, TimeUnit.SECONDS)).isTrue();
                assertThat(holder.exitValue()).isEqualTo(RunCommand.LOST);
            } finally {
                pids.forEach(pid -> ProcessHandle.of(pid).ifPresent(ProcessHandle::destroyForcibly));
                holder.destroyForcibly();
            }
        }
    }

    @Test
    @Tag("full")
    void aProgramOutlivesItsLeaseWhileRenewalsSucceed() throws Exception {
        assertThat(runToEnd("--name", "long", "--lease=2s", "--grace=1m", uri(), "--", "sleep", "2.5")
                        .exit())
                .isZero();
    }

    @Test
    void raiseTokensRaisesTheNextToken() {
        String namespace = uri() + "?namespace=restored&tokens=counter";
        assertThat(inThisJvm("raise-tokens", "--above", "52000", namespace).exit())
                .isZero();
        assertThat(runHere("--name", "n", namespace, "--", "sh", "-c", "test $HOLDFAST_TOKEN = 52001")
                        .exit())
                .isZero();
        ChildJvm.Result tooLarge = inThisJvm("raise-tokens", "--above=" + Long.MAX_VALUE, namespace);
        assertThat(tooLarge.exit()).isEqualTo(2);
        assertThat(tooLarge.err()).contains("at most");
    }

    @Test
    void eachFailureHasItsExitCode() throws Exception {
        Path text = Files.writeString(directory.resolve("text"), "no program");
        assertThat(runHere("--name", "n", uri(), "--", "no-such-program").exit())
                .isEqualTo(Shell.NOT_FOUND);
        assertThat(runHere("--name", "n", uri(), "--", text.toString()).exit()).isEqualTo(Shell.NOT_EXECUTABLE);
        assertThat(runHere("--name", "n", "--wait=100ms", "redis://127.0.0.1:1", "--", "true")
                        .exit())
                .isEqualTo(RunCommand.UNAVAILABLE);
        ChildJvm.Result refused =
                runHere("--name", "n", uri().replace(SharedRedis.PASSWORD, "wrong-hush"), "--", "true");
        assertThat(refused.exit()).isEqualTo(RunCommand.REFUSED);
        assertThat(refused.err()).doesNotContain("wrong-hush");
        ChildJvm.Result unmet = runHere("--name", "n", "--require=correctness", uri(), "--", "true");
        assertThat(unmet.exit()).isEqualTo(2);
        assertThat(unmet.err())
                .contains("correctness: fencing is ORDERED, needed DURABLE", "observed: appendonly is no", "zookeeper");
        for (String wrong : List.of("--wait=-1s", "--lease=soon", "--require=safe", "--name=")) {
            ChildJvm.Result usage = runHere("--name", "n", wrong, uri(), "--", "touch", directory + "/ran");
            assertThat(usage.exit()).as(wrong).isEqualTo(2);
            assertThat(usage.err()).as(wrong).startsWith("holdfast: ");
        }
        assertThat(directory.resolve("ran")).doesNotExist();
    }

    @Test
    void listShowsTheHolderAndReleaseRevokesIt() throws Exception {
        ChildJvm.Result free = inThisJvm("list", "--name", "stuck", uri());
        assertThat(free.out().lines()).containsExactly("holder:  nobody", "waiters: none");
        assertThat(inThisJvm("release", "--yes", "--name", "stuck", uri()).exit())
                .isEqualTo(1);
        String program = "echo $HOLDFAST_LEASE > " + directory + "/id; sleep 300";
        Process holder = startRun("--name", "stuck", "--lease=2s", uri(), "--", "sh", "-c", program);
        try {
            Path written = directory.resolve("id");
            Wait.until("the program has started", () -> Files.exists(written) && Files.size(written) > 1);
            String id = Files.readString(written).strip();
            assertThat(inThisJvm("list", "--name", "stuck", uri()).out())
                    .startsWith("holder:  " + id + ", token ")
                    .contains(" more unless renewed")
                    .contains("waiters: none");
            // Empty input is not a confirmation.
            ChildJvm.Result unconfirmed = ChildJvm.script(directory, "$HOLDFAST release --name stuck " + uri());
            assertThat(unconfirmed.exit()).isEqualTo(1);
            assertThat(unconfirmed.out()).contains("Type yes: nothing was released");
            ChildJvm.Result other = inThisJvm("release", "--holder=" + id + "x", "--name", "stuck", uri());
            assertThat(other.exit()).isEqualTo(1);
            assertThat(other.out()).contains("no holder of the lock has this ID");
            assertThat(holder.isAlive()).isTrue();
            assertThat(inThisJvm("release", "--yes", "--name", "stuck", uri()).out())
                    .contains("released");
            assertThat(holder.waitFor(20, TimeUnit.SECONDS)).isTrue();
            assertThat(holder.exitValue()).isEqualTo(RunCommand.LOST);
        } finally {
            holder.destroyForcibly();
        }
    }

    /** The program ends as timeout(1) does, which waits only for its own child. */
    @ParameterizedTest
    @ValueSource(ints = {0, 2})
    void exitCode124StopsTheWorkersAndKeepsTheMinimumHoldTime(int seconds) throws Exception {
        String job = "trap '' TERM; sleep 300 >/dev/null 2>&1 & echo $! > '" + directory + "/worker'; exit 124";
        long startedAt = System.nanoTime();
        ChildJvm.Result result = runHere(
                "--name=timeout", "--grace=100ms", "--hold-at-least=" + seconds + "s", uri(), "--", "sh", "-c", job);
        long worker = pid("worker");
        try {
            assertThat(result).isEqualTo(new ChildJvm.Result(124, "", ""));
            assertThat(isAlive(worker)).as("the worker runs").isFalse();
            assertThat(Duration.ofNanos(System.nanoTime() - startedAt)).isGreaterThan(Duration.ofSeconds(seconds));
        } finally {
            ProcessHandle.of(worker).ifPresent(ProcessHandle::destroyForcibly);
        }
    }
}
