package dev.holdfast.lock.redis.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.spi.TimeSource;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Tests that {@link Alarm} and {@link SerialTask} outlive tasks that are refused, lost or end with an error. */
class BackgroundTasksTest {
    private static final long SECOND = Duration.ofSeconds(1).toNanos();

    private final ManualTime time = new ManualTime();
    private int runs;
    private boolean failing;

    private void task() {
        runs++;
        if (failing) {
            throw new OutOfMemoryError("injected");
        }
    }

    @Test
    void anAlarmFiresOnceAtItsEarliestSetting() {
        Alarm alarm = new Alarm(time, this::task);
        alarm.setIn(2 * SECOND);
        alarm.setIn(SECOND);
        alarm.setIn(3 * SECOND);
        assertThat(time.dueAt).containsExactly(2 * SECOND, SECOND);
        time.runAll();
        assertThat(runs).isOne();
    }

    @Test
    void anAlarmCanBeSetAfterItsTimerWasRefusedOrLost() {
        Alarm alarm = new Alarm(time, this::task);
        time.refusing = true;
        assertThatThrownBy(() -> alarm.setIn(SECOND)).isInstanceOf(OutOfMemoryError.class);
        time.refusing = false;
        alarm.setIn(SECOND);
        assertThat(time.tasks).hasSize(1);

        time.tasks.clear();
        time.now += 2 * SECOND;
        alarm.setIn(SECOND);
        time.runAll();
        assertThat(runs).isOne();
    }

    @Test
    void anAlarmRepeatsATaskThatFailedUntilItIsClosed() {
        Alarm alarm = new Alarm(time, this::task);
        failing = true;
        alarm.setIn(SECOND);
        assertThatThrownBy(time::runAll).isInstanceOf(OutOfMemoryError.class);
        assertThatThrownBy(time::runAll).isInstanceOf(OutOfMemoryError.class);
        alarm.close();
        alarm.setIn(0);
        time.runAll();
        assertThat(runs).isEqualTo(2);
    }

    @Test
    void requestsShareOneRun() {
        SerialTask serial = new SerialTask(time, this::task);
        serial.request();
        serial.request();
        assertThat(time.tasks).hasSize(1);
        time.runAll();
        assertThat(runs).isOne();
    }

    @Test
    void aSerialTaskRunsAgainAfterARunWasRefusedOrLostOrFailed() {
        SerialTask serial = new SerialTask(time, this::task);
        time.refusing = true;
        assertThatThrownBy(serial::request).isInstanceOf(OutOfMemoryError.class);
        time.refusing = false;
        serial.request();
        assertThat(time.tasks).hasSize(1);

        time.tasks.clear();
        time.now += SECOND;
        failing = true;
        serial.request();
        assertThatThrownBy(time::runAll).isInstanceOf(OutOfMemoryError.class);

        failing = false;
        serial.request();
        time.runAll();
        assertThat(runs).isEqualTo(2);
    }

    /** Collects tasks, including cancelled ones, until the test runs them. */
    private static final class ManualTime implements TimeSource {
        final Deque<Runnable> tasks = new ArrayDeque<>();
        final List<Long> dueAt = new ArrayList<>();
        long now;
        boolean refusing;

        void runAll() {
            while (!tasks.isEmpty()) {
                tasks.remove().run();
            }
        }

        @Override
        public long nanoTime() {
            return now;
        }

        @Override
        public Timer schedule(Runnable task, long atNanos) {
            execute(task);
            dueAt.add(atNanos);
            return () -> {};
        }

        @Override
        public void execute(Runnable task) {
            if (refusing) {
                throw new OutOfMemoryError("injected");
            }
            tasks.add(task);
        }

        @Override
        public boolean await(CompletableFuture<?> signal, long deadlineNanos) {
            return signal.isDone();
        }
    }
}
