package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** X1 for callers whose turn comes at the end of their wait, on a server that responds in 80 ms. */
@Timeout(60)
class HotLockTest extends VirtualTimeTestBase {
    private static final Duration ONE_WAY = ms(40);
    private static final String BUSY = LockTimeoutException.class.getSimpleName();
    private static final String UNAVAILABLE = LockUnavailableException.class.getSimpleName();
    private static final String GRANTED = "granted";

    /** Starts a caller every 50 ms, each of which waits for 3 s. */
    private List<CompletableFuture<String>> startCallers(LockClient client, int count) throws InterruptedException {
        List<CompletableFuture<String>> callers = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            callers.add(start(() -> {
                try {
                    return client.call(X.waitUpTo(s(3)), lease -> GRANTED);
                } catch (LockException e) {
                    return e.getClass().getSimpleName();
                }
            }));
            time.sleep(ms(50));
        }
        return callers;
    }

    private List<String> outcomes(List<CompletableFuture<String>> callers) throws InterruptedException {
        List<String> outcomes = new ArrayList<>();
        for (CompletableFuture<String> caller : callers) {
            outcomes.add(join(caller));
        }
        return outcomes;
    }

    private Lease holdElsewhere() throws InterruptedException {
        return plain(server.link(), "fair", "false").acquire(X);
    }

    private LockClient distantClient() {
        LockClient client = open("fair", "false");
        link.delay(ONE_WAY);
        return client;
    }

    @Test
    void allWaitersForAHeldLockTimeOut() throws Exception {
        timed(() -> {
            Lease held = holdElsewhere();
            assertThat(outcomes(startCallers(distantClient(), 8))).containsOnly(BUSY);
            held.close();
        });
    }

    @Test
    void aSteadyStreamOfWaitersTimesOutAndThenGetsTheReleasedLock() throws Exception {
        timed(() -> {
            LockClient client = distantClient();
            Lease held = holdElsewhere();
            List<CompletableFuture<String>> callers = startCallers(client, 200);
            held.close();
            var unused = start(() -> startCallers(client, 200));
            assertThat(outcomes(callers)).containsOnly(BUSY, GRANTED);
        });
    }

    @Test
    void aWaiterTimesOutIfItsOwnClientReleasesTooLate() throws Exception {
        timed(() -> {
            LockClient client = distantClient();
            Lease held = client.acquire(X);
            List<CompletableFuture<String>> callers = startCallers(client, 1);
            time.sleep(ms(2860));
            held.close();
            assertThat(outcomes(callers)).doesNotContain(UNAVAILABLE);
        });
    }

    @Test
    void aServerThatFallsSilentIsUnavailableToAllWaiters() throws Exception {
        timed(() -> {
            Lease held = holdElsewhere();
            List<CompletableFuture<String>> callers = startCallers(distantClient(), 8);
            link.hold();
            assertThat(outcomes(callers)).containsOnly(UNAVAILABLE);
            held.close();
        });
    }

    @Test
    void aResponseBeforeALongSilenceDoesNotMakeAFreeLockBusy() throws Exception {
        timed(() -> {
            LockClient client = distantClient();
            Lease held = client.acquire(X);
            // A reader gets no handoff, so it sends a request of its own.
            CompletableFuture<Lease> reader =
                    start(() -> client.acquire(X.shared().waitUpTo(s(1))));
            time.sleep(ms(1));
            provider.acquire = (backend, attempt, deadline) -> {
                link.hold();
                return null;
            };
            held.close();
            assertThatThrownBy(() -> join(reader)).hasCauseInstanceOf(LockUnavailableException.class);
        });
    }

    @Test
    void aSteadyStreamOfWaitersDoesNotHideASilentServer() throws Exception {
        timed(() -> {
            LockClient client = distantClient();
            Lease held = holdElsewhere();
            startCallers(client, 100);
            link.hold();
            assertThat(outcomes(startCallers(client, 100))).containsOnly(UNAVAILABLE);
            held.close();
        });
    }
}
