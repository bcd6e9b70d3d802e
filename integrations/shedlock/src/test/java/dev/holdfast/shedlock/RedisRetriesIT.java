package dev.holdfast.shedlock;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.tck.nodes.Ready;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the retries on Redis servers that do not claim to survive a restart. */
@Tag("full")
class RedisRetriesIT {
    @ParameterizedTest
    @CsvSource({"always, true", "everysec, false"})
    void ioThreadsAloneDoNotEndTheRetries(String fsync, boolean retries) {
        String command = "redis-server --io-threads 4 --appendonly yes --appendfsync " + fsync;
        try (Node redis = Node.of(
                                "redis",
                                "redis:8.8",
                                6379,
                                Ready.answering("PING\r\n", "+PONG"),
                                it -> it.withCommand(command))
                        .start();
                LockClient client = LockProviders.open("redis://" + LockOptions.show(redis.address()))) {
            assertThat(client.guarantees().exclusion()).doesNotContain(Fault.SERVER_RESTART);
            assertThat(new StartRetries(client, Duration.ofHours(1)).remaining().isZero())
                    .isNotEqualTo(retries);
        }
    }
}
