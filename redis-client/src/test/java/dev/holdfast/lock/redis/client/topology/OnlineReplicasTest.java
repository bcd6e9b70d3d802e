package dev.holdfast.lock.redis.client.topology;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.memory.VirtualTime;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Test;

class OnlineReplicasTest {
    private final OnlineReplicas replicas = new OnlineReplicas("primary", true, new VirtualTime());

    /** Returns whether a reading makes grants wait again for the second replica. The first one is up to date. */
    private boolean isAwaited(long millis, long primaryOffset, long replicaOffset) throws Exception {
        replicas.lowerTo(1);
        replicas.update(
                Map.of(
                        "role",
                        "master",
                        "master_repl_offset",
                        Long.toString(primaryOffset),
                        "slave0",
                        "ip=a,port=1,state=online,offset=" + primaryOffset + ",lag=0",
                        "slave1",
                        "ip=b,port=1,state=online,offset=" + replicaOffset + ",lag=0"),
                Duration.ofMillis(millis).toNanos());
        return replicas.awaited(null, false, 0) == 2;
    }

    @Test
    void aReplicaIsAwaitedUnlessItIsKnownToBeASecondBehind() throws Exception {
        assertThat(isAwaited(0, 1000, 10)).isTrue();
        assertThat(isAwaited(900, 1900, 20)).isTrue();
        assertThat(isAwaited(1100, 2100, 30)).isFalse();
        assertThat(isAwaited(1500, 2500, 999)).isFalse();
        assertThat(isAwaited(2200, 3200, 2100)).isTrue();
    }

    @Test
    void theOffsetsFromBeforeAPrimarysRestartDoNotCount() throws Exception {
        assertThat(isAwaited(0, 1000, 1000)).isTrue();
        assertThat(isAwaited(1100, 2000, 10)).isFalse();
        assertThat(isAwaited(1200, 50, 40)).isTrue();
        assertThat(isAwaited(2300, 70, 60)).isTrue();
    }

    @Test
    void redisEnterprisesReplicaIsVisibleButAToolIsNot() {
        assertThat(OnlineReplicas.areListedIn(Map.of("slave0", "ip=0.0.0.0,port=0,state=online,offset=0,lag=0")))
                .isTrue();
        assertThat(OnlineReplicas.areListedIn(Map.of("slave0", "ip=10.0.0.0,port=0,state=online,offset=0,lag=0")))
                .isFalse();
    }
}
