package dev.holdfast.lock.redlock;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import dev.holdfast.lock.testing.redis.ResponseProxy;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A response that reaches the wrong request is no vote. */
class RedlockShiftedResponsesIT extends SharedNodes {
    private final List<ResponseProxy> proxies = new ArrayList<>();
    private RedlockBackend backend;

    @BeforeAll
    static void start() {
        servers = RedisNodes.shared(3);
    }

    @BeforeEach
    void open() throws Exception {
        for (int node = 0; node < servers.size(); node++) {
            proxies.add(new ResponseProxy(servers.node(node).published()));
        }
        backend = (RedlockBackend) new RedlockLockProvider()
                .open(
                        RedisNodes.options(
                                proxies.stream().map(ResponseProxy::address).toList()),
                        Wait.TIME);
    }

    @AfterEach
    void close() throws Exception {
        backend.close();
        for (ResponseProxy proxy : proxies) {
            proxy.close();
        }
    }

    @Test
    void anotherLocksVotesDoNotGrantABusyLock() throws Exception {
        granted(backend, TestAttempt.of("free"));
        assertShiftedResult(
                "held", () -> backend.acquire(TestAttempt.of("held"), Wait.inMillis(2000)), AcquireResult.Busy.class);
    }

    @Test
    void anEarlierRenewalsResponsesDoNotExtendALease() throws Exception {
        TestAttempt attempt = TestAttempt.of("x");
        Hold hold = granted(backend, attempt).hold();
        assertThat(hold.renew(attempt.lease(), Wait.inMillis(2000))).isInstanceOf(HoldState.Held.class);
        assertShiftedResult("x", () -> hold.renew(attempt.lease(), Wait.inMillis(2000)), HoldState.Lost.class);
    }

    /** Gives the lock to another owner, shifts the responses, and repeats the request until its outcome is known. */
    private void assertShiftedResult(String lock, Callable<?> request, Class<?> expected) throws Exception {
        servers.awaitQuiet();
        for (int node = 0; node < servers.size(); node++) {
            servers.occupy(node, lock);
            proxies.get(node).shiftOpenConnections(1);
        }
        Wait.until("new connections decide", () -> {
            try {
                Object result = request.call();
                assertThat(result).isInstanceOfAny(expected, HoldState.Unknown.class);
                return expected.isInstance(result);
            } catch (BackendException undecided) {
                return false;
            }
        });
    }
}
