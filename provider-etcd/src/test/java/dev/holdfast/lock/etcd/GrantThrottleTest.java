package dev.holdfast.lock.etcd;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.memory.VirtualTime;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.BackendException.Kind;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class GrantThrottleTest {
    private static final int TIMEOUT = 2000;
    private static final int NEVER = Integer.MAX_VALUE;

    private final VirtualTime time = new VirtualTime();
    private final GrantThrottle throttle = new GrantThrottle(time, nanos(TIMEOUT));

    @Test
    void slowClusterGetsOnlyReadsAfterAnUnconfirmedGrant() throws Exception {
        time.run(() -> {
            assertThat(acquireInCrowd(300, NEVER)).containsExactly("grant", "failed");
            assertThat(acquireInCrowd(TIMEOUT, NEVER)).containsExactly("read", "failed");
            assertThat(acquireInCrowd(TIMEOUT, 700)).containsExactly("read", "read", "failed");
            assertThat(acquireInCrowd(250, 100)).containsExactly("read", "failed");
            return true;
        });
    }

    @Test
    void readThatWaitedForTheEndOfAnOutageIsRepeated() throws Exception {
        time.run(() -> {
            acquire(TIMEOUT, NEVER);
            assertThat(acquireInCrowd(TIMEOUT, 900, 10)).containsExactly("read", "read", "grant");
            return true;
        });
    }

    @Test
    void confirmedGrantDoesNotLetTheOtherCallersIn() throws Exception {
        time.run(() -> {
            acquire(TIMEOUT, NEVER);
            assertThat(acquireInCrowd(TIMEOUT, 600)).containsExactly("read", "grant");
            assertThat(acquireInCrowd(TIMEOUT, 700)).doesNotContain("grant");
            return true;
        });
    }

    @Test
    void throttleEndsOnANetworkThatIsAlwaysSlow() throws Exception {
        time.run(() -> {
            acquire(TIMEOUT, NEVER);
            for (int timeouts = 0; timeouts < 5; timeouts++) {
                assertThat(acquireInCrowd(TIMEOUT, 1000)).doesNotContain("grant");
            }
            assertThat(acquireInCrowd(TIMEOUT, 1000)).containsExactly("grant");
            return true;
        });
    }

    @Test
    void callerThatIsAloneIsNotThrottled() throws Exception {
        time.run(() -> {
            acquire(TIMEOUT, NEVER);
            assertThat(acquire(220, 100)).containsExactly("grant");
            return true;
        });
    }

    /** Like {@link #acquire}, while the grant of another caller is pending. */
    private List<String> acquireInCrowd(int limit, int... latencies) throws BackendException, InterruptedException {
        return throttle.send(time.nanoTime() + nanos(TIMEOUT), () -> "quick", () -> acquire(limit, latencies));
    }

    /**
     * Returns the requests that one caller sends, and whether it fails. Times are in milliseconds.
     *
     * @param latencies of the successive requests; the last one repeats
     */
    private List<String> acquire(int limit, int... latencies) throws InterruptedException {
        List<String> events = new ArrayList<>();
        long deadline = time.nanoTime() + nanos(limit);
        try {
            throttle.send(
                    deadline,
                    () -> request(events, "read", latencies, deadline),
                    () -> request(events, "grant", latencies, deadline));
        } catch (BackendException e) {
            events.add("failed");
        }
        return events;
    }

    private String request(List<String> events, String name, int[] latencies, long deadline)
            throws BackendException, InterruptedException {
        int latency = latencies[Math.min(events.size(), latencies.length - 1)];
        events.add(name);
        long left = deadline - time.nanoTime();
        time.sleep(Duration.ofNanos(Math.min(nanos(latency), left)));
        if (nanos(latency) > left) {
            throw new BackendException(Kind.UNCLEAR, EtcdErrors.NO_RESPONSE, null);
        }
        return name;
    }

    private static long nanos(int millis) {
        return Duration.ofMillis(millis).toNanos();
    }
}
