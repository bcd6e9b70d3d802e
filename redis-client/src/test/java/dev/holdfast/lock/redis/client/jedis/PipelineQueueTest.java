package dev.holdfast.lock.redis.client.jedis;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.memory.VirtualTime;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.CommandArguments;
import redis.clients.jedis.Connection;

/** Tests how many requests share each write. */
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

    @Test
    void closingWritesBufferedRequests() {
        submit(20);
        queue.close();
        assertThat(writes).containsExactly(1, 1, 1, 1, 16);
    }
}
