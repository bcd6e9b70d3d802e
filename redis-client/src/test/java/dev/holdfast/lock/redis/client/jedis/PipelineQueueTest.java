package dev.holdfast.lock.redis.client.jedis;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.memory.VirtualTime;
import dev.holdfast.lock.redis.client.KeyScan;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import redis.clients.jedis.CommandArguments;
import redis.clients.jedis.Connection;

/** Tests how many requests share each write, and when a silent connection ends. */
class PipelineQueueTest {
    private final VirtualTime time = new VirtualTime();
    private final PipelineQueue queue =
            new PipelineQueue("server", 100_000, Duration.ofSeconds(2).toNanos(), time);
    private final List<Integer> writes = new ArrayList<>();

    private void submit(int requests) {
        Connection recorder = new Connection() {
            private int buffered;

            @Override
            public void sendCommand(CommandArguments command) {
                buffered++;
            }

            @Override
            public List<Object> getMany(int count) {
                writes.add(buffered);
                buffered = 0;
                return List.of();
            }
        };
        queue.attach(new JedisConnection(recorder, new DeadlineSocket(time), 0, false, new HashSet<>()));
        for (int i = 0; i < requests; i++) {
            queue.add(List.of(PipelinedRequest.info(PipelinedRequest.ResponseHandler.NONE)), false);
        }
    }

    @Test
    void theFirstRequestsAreWrittenAtOnceAndLaterOnesShareTheWriteAfterAResponse() {
        submit(20);
        assertThat(writes).containsExactly(1, 1, 1, 1);
        assertThat(queue.takeOldest()).isNotNull();
        assertThat(writes).containsExactly(1, 1, 1, 1, 16);
    }

    @Test
    void bufferedRequestsDoNotWaitForASlowResponse() throws Exception {
        time.run(() -> {
            submit(20);
            time.sleep(Duration.ofMillis(6));
            return queue;
        });
        assertThat(writes).containsExactly(1, 1, 1, 1, 16);
    }

    @ParameterizedTest
    @CsvSource({"0, 2", "1, 4", "3, 16", "40, 32"})
    void theTimeoutDoublesUpToALimit(int doublings, int seconds) throws Exception {
        for (int i = 0; i < doublings; i++) {
            queue.doubleTimeout();
        }
        time.run(() -> {
            assertTimesOutAfter(Duration.ofSeconds(seconds));
            return queue;
        });
    }

    @ParameterizedTest
    @CsvSource({"true, 400, 2", "true, 600, 4", "false, 400, 4"})
    void onlyAPromptResponseToAScriptRestoresTheTimeout(boolean isScript, int responseMillis, int timeoutSeconds)
            throws Exception {
        PipelinedRequest request = isScript
                ? PipelinedRequest.script(KeyScan.SCRIPT, () -> new byte[0][], PipelinedRequest.ResponseHandler.NONE)
                : PipelinedRequest.info(PipelinedRequest.ResponseHandler.NONE);
        queue.doubleTimeout();
        time.run(() -> {
            submit(0);
            queue.add(List.of(request), false);
            time.sleep(Duration.ofMillis(responseMillis));
            assertThat(queue.takeOldest()).isSameAs(request);
            assertTimesOutAfter(Duration.ofSeconds(timeoutSeconds));
            return queue;
        });
    }

    @Test
    void aConnectionThatDeliversResponsesIsNotSilent() throws Exception {
        time.run(() -> {
            submit(4);
            for (int i = 0; i < 3; i++) {
                time.sleep(Duration.ofMillis(1500));
                assertThat(queue.isAttached()).isTrue();
                assertThat(queue.takeOldest()).isNotNull();
            }
            time.sleep(Duration.ofMillis(2001));
            assertThat(queue.isAttached()).isFalse();
            return queue;
        });
    }

    private void assertTimesOutAfter(Duration timeout) throws InterruptedException {
        submit(1);
        time.sleep(timeout.minusMillis(1));
        assertThat(queue.isAttached()).isTrue();
        time.sleep(Duration.ofMillis(2));
        assertThat(queue.isAttached()).isFalse();
    }

    @Test
    void closingWritesBufferedRequests() {
        submit(20);
        queue.close();
        assertThat(writes).containsExactly(1, 1, 1, 1, 16);
    }
}
