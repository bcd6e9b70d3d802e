package dev.holdfast.lock.tck.process;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.tck.MissingHook;
import java.io.File;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;

/** Tests commands and signals to a child process that uses its own memory backend. */
@Timeout(60)
@Tag("slow")
class TakerProcessTest {
    /** Outlasts the class loading that follows the first grant in a new JVM on a busy machine. */
    private static final Duration LEASE = Duration.ofSeconds(3);

    /** The reused JVM opens a new client with no state from the previous one. */
    @Test
    void idleJvmIsReused() throws Exception {
        Set<Long> pids = new HashSet<>();
        for (boolean again = false; !again; ) {
            try (TakerProcess taker = TakerProcess.start("P", "memory:", new History())) {
                again = !pids.add(taker.pid());
                assertThat(taker.state("x")).startsWith("error");
                assertThat(taker.acquire("x", Duration.ZERO, LEASE)).startsWith("granted");
                taker.watch("x");
            }
        }
    }

    @Test
    @DisabledOnOs(value = OS.WINDOWS, disabledReason = "needs Linux or macOS for SIGSTOP")
    void pausedOrBusyJvmIsKilledOnClose() throws Exception {
        History history = new History();
        TakerProcess stopped = TakerProcess.start("P", "memory:", history);
        stopped.stop();
        TakerProcess busy = TakerProcess.start("Q", "memory:", history);
        assertThat(busy.acquire("x", Duration.ZERO, LEASE)).startsWith("granted");
        busy.sendAcquire("x", Duration.ofSeconds(50), LEASE);
        for (TakerProcess taker : List.of(stopped, busy)) {
            taker.close();
            assertThat(taker.ends(Duration.ofSeconds(5))).isTrue();
        }
    }

    /** The class path exceeds the limits of both Windows and Linux. An environment variable forces a new JVM. */
    @Test
    void startsWithAClassPathThatFitsNoCommandLine() throws Exception {
        String classPath = System.getProperty("java.class.path");
        System.setProperty(
                "java.class.path", classPath + (File.pathSeparator + "no such jar ".repeat(10) + ".jar").repeat(1100));
        try (TakerProcess taker = TakerProcess.start("P", "memory:", new History(), Map.of("NEW_JVM", "true"))) {
            assertThat(taker.acquire("x", Duration.ZERO, LEASE)).startsWith("granted");
        } finally {
            System.setProperty("java.class.path", classPath);
        }
    }

    @Test
    void commandsSignalsAndHistory() throws Exception {
        History history = new History();
        try (TakerProcess taker = TakerProcess.start("P", "memory://commands", history)) {
            TakerProcess.Grant grant = TakerProcess.grant(taker.acquire("x", Duration.ZERO, LEASE));
            assertThat(grant.token()).hasValue(1);
            assertThat(taker.state("x")).isEqualTo("HELD");
            assertThat(taker.acquire("x", Duration.ofMillis(20), LEASE)).isEqualTo("busy");
            assertThat(taker.release("y")).startsWith("error");
            if (OS.WINDOWS.isCurrentOs()) {
                assertThatThrownBy(taker::stop).isInstanceOf(MissingHook.class).hasMessageContaining("SIGSTOP");
                assertThat(taker.release("x")).isEqualTo("RELEASED");
            } else {
                taker.stop();
                taker.send("state x");
                assertThatThrownBy(() -> taker.answer(LEASE.plusMillis(200))).hasMessageContaining("no response");
                taker.cont();
                assertThat(taker.answer(LEASE.multipliedBy(10))).startsWith("LOST");
                assertThat(taker.release("x")).isEqualTo("NOT_HELD");
            }
            taker.send("loop x 5 1");
            taker.finishLoop("x", Duration.ofSeconds(10));
            assertThat(history.holds()).hasSize(6);
            assertThat(history.violations()).isEmpty();
            taker.send("leave");
            assertThat(taker.ends(Duration.ofSeconds(5)))
                    .as("the process exits, so its remaining threads are daemons")
                    .isTrue();
        }
        try (TakerProcess killed = TakerProcess.start("Q", "memory:", history)) {
            killed.kill();
            assertThatThrownBy(() -> killed.answer(Duration.ofSeconds(5))).hasMessageContaining("ended");
        }
        assertThatThrownBy(() -> TakerProcess.start("R", "nothing://here", history))
                .hasMessageContaining("No provider for \"nothing\"");
    }
}
