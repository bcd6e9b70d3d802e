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
    void slowClusterGetsNoGrantAfterOneHasTimedOut() throws Exception {
        time.run(() -> {
            assertThat(acquire(TIMEOUT, NEVER)).containsExactly("grant", "UNCLEAR");
            assertThat(acquire(TIMEOUT, NEVER)).containsExactly("read", "UNCLEAR");
            assertThat(acquire(TIMEOUT, 700)).containsExactly("read", "UNAVAILABLE");
            assertThat(acquire(200, 100)).containsExactly("read", "UNAVAILABLE");
            return true;
        });
    }

    @Test
    void confirmedGrantDoesNotLetTheOtherCallersIn() throws Exception {
        time.run(() -> {
            acquire(TIMEOUT, NEVER);
            assertThat(acquire(TIMEOUT, 600)).containsExactly("read", "grant");
            assertThat(acquire(TIMEOUT, 700)).containsExactly("read", "UNAVAILABLE");
            return true;
        });
    }

    @Test
    void throttleEndsOnANetworkThatIsAlwaysSlow() throws Exception {
        time.run(() -> {
            acquire(TIMEOUT, NEVER);
            for (int second = 0; second < 10; second++) {
                assertThat(acquire(TIMEOUT, 1000)).containsExactly("read", "UNAVAILABLE");
            }
            assertThat(acquire(TIMEOUT, 1000)).containsExactly("grant");
            return true;
        });
    }

    @Test
    void grantThatAShortWaitEndsDoesNotThrottle() throws Exception {
        time.run(() -> {
            assertThat(acquire(300, 700)).containsExactly("grant", "UNCLEAR");
            assertThat(acquire(TIMEOUT, 700)).containsExactly("grant");
            return true;
        });
    }

    /** Returns the requests that one caller sends, followed by the kind of its failure. Times are in milliseconds. */
    private List<String> acquire(int limit, int latency) throws InterruptedException {
        List<String> events = new ArrayList<>();
        long deadline = time.nanoTime() + nanos(limit);
        try {
            throttle.send(
                    deadline,
                    () -> request(events, "read", latency, deadline),
                    () -> request(events, "grant", latency, deadline));
        } catch (BackendException e) {
            events.add(e.kind().name());
        }
        return events;
    }

    private String request(List<String> events, String name, int latency, long deadline)
            throws BackendException, InterruptedException {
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
