package dev.holdfast.lock.redlock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.tck.nodes.Link;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicIntegerArray;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.Pipeline;
import redis.clients.jedis.Protocol.Command;

/** What happens when connections are replaced, and when a node's address then leads to another server. */
class RedlockReconnectIT extends SharedNodes {
    private static final LockRequest X = LockRequest.of("x").fixedLease(Duration.ofSeconds(60));

    /** The server to which each of the three configured addresses leads. */
    private final AtomicIntegerArray targets = new AtomicIntegerArray(new int[] {0, 1, 2});

    @BeforeAll
    static void start() {
        servers = RedisNodes.shared(5);
    }

    @BeforeEach
    void useThreeMovableAddresses() throws Exception {
        links.close();
        links = new ClientLinks(IntStream.range(0, 3)
                .mapToObj(node -> Link.to(() -> servers.node(targets.get(node)).address()))
                .toList());
    }

    private static long clock(int server) {
        return RedlockHarness.clock(servers.node(server).published());
    }

    private void move(int address, int server) {
        links.to(address).cut();
        targets.set(address, server);
        links.to(address).mend();
    }

    @Test
    void aReleaseDuringAReconnectIsNotOvertakenByItsRetry() throws Exception {
        RedlockBackend backend = links.backend("node-timeout=500ms");
        Hold hold = granted(backend, TestAttempt.of("x")).hold();
        Wait.until("all nodes have voted", () -> servers.votes("x") == 3);
        for (int node = 0; node < 3; node++) {
            servers.admin(node, admin -> {
                Pipeline commands = admin.pipelined();
                commands.sendCommand(Command.CLIENT, "KILL", "TYPE", "normal");
                commands.sendCommand(Command.CLIENT, "PAUSE", "700");
                return commands.syncAndReturnAll();
            });
        }
        Wait.until("a majority is reconnecting", () -> backend.connected().size() < 2);

        assertThat(hold.release(Wait.inMillis(5000))).isNotEqualTo(ReleaseOutcome.NOT_HELD);
        Wait.until("the votes are released", () -> servers.votes("x") == 0);
    }

    @Test
    @Tag("full")
    void connectionResetsCauseNoFalseLoss() throws Exception {
        LockClient client = links.client("node-timeout=200ms");
        AtomicBoolean stop = new AtomicBoolean();
        List<CompletableFuture<Integer>> workers = new ArrayList<>();
        for (int i = 0; i < 8; i++) {
            LockRequest request = LockRequest.of("n" + i % 4).waitUpTo(Duration.ofSeconds(20));
            workers.add(Background.start(() -> {
                int holds = 0;
                for (; !stop.get(); holds++) {
                    client.run(request, lease -> Wait.pass(Duration.ofMillis(2)));
                }
                return holds;
            }));
        }
        for (int round = 0; round < 60; round++) {
            Wait.pass(Duration.ofMillis(50));
            for (int node = 0; node <= round % 3; node++) {
                move(node, node);
            }
        }
        stop.set(true);
        for (CompletableFuture<Integer> worker : workers) {
            assertThat(worker.get(30, TimeUnit.SECONDS)).isPositive();
        }
    }

    /** Otherwise every wait that ends with a request in flight would be cleaned up repeatedly for a whole lease. */
    @Test
    void oneCleanupIsEnoughEvenForALateVoteRequest() throws Exception {
        RedlockBackend backend = links.backend();
        TestAttempt attempt = TestAttempt.of("x", Duration.ofSeconds(60));
        for (int node = 0; node < 3; node++) {
            links.to(node).delayNextRequest();
        }
        assertThatThrownBy(() -> backend.acquire(attempt, Wait.inMillis(200))).isInstanceOf(BackendException.class);

        Wait.until("the cleanup is final", () -> {
            try {
                return backend.abandon(attempt, Wait.inMillis(2000));
            } catch (BackendException noQuorum) {
                return false;
            }
        });

        long votesBefore = servers.counter(0, "commandstats", "cmdstat_set:calls=");
        for (int node = 0; node < 3; node++) {
            links.to(node).deliver();
        }
        Wait.until(
                "the late request has run",
                () -> servers.counter(0, "commandstats", "cmdstat_set:calls=") > votesBefore);
        Wait.until("the late votes are released", () -> servers.votes("x") == 0);
    }

    @Test
    void aServerThatTwoAddressesReachVotesOnce() throws Exception {
        LockClient client = links.client();
        links.to(2).cut();
        move(1, 0);

        assertThat(Wait.untilFailureContains(
                        "the same server", () -> client.acquire(X.waitUpTo(Duration.ofSeconds(1)))))
                .isInstanceOf(LockUnavailableException.class)
                .hasMessageContaining("the same server");
    }

    @Test
    void aServerThatTakesOverAnAddressDoesNotVoteForMaxLease() throws Exception {
        // Other tests leave the shared servers with different clocks.
        while (clock(1) < clock(3)) {
            servers.aged(1).age();
        }
        LockClient contender = links.client();
        LockClient holder = links.client();
        servers.occupy(2, "x");
        Lease held = holder.acquire(X);
        servers.admin(2, admin -> admin.del(RedisNodes.key("x")));
        // The other server has been running for longer than max-lease, and started before the replaced one was probed.
        move(1, 3);
        Wait.until("both clients have connected to it", () -> servers.counter(3, "clients", "connected_clients:") > 2);

        // Below 200 ms, the first response may take longer than the wait.
        assertThat(contender.tryAcquire(X.waitUpTo(Duration.ofMillis(190)))).isEmpty();
        assertThat(held.isHeld()).isTrue();
    }

    @Test
    void aWaitOutlastsAnExchangeOfAllAddresses() throws Exception {
        LockClient client = links.client("max-lease=1s", "node-timeout=100ms");
        links.to(2).cut();
        move(0, 2);
        move(1, 2);
        CompletableFuture<Lease> wait =
                Background.start(() -> client.acquire(LockRequest.of("x").waitUpTo(Duration.ofSeconds(20))));
        LockRequest brief = LockRequest.of("short").waitUpTo(Duration.ofMillis(300));
        assertThat(Wait.untilFailureContains("the same server", () -> client.acquire(brief)))
                .hasMessageContaining("the same server");

        move(1, 0);
        move(2, 1);

        assertThat(wait.get(30, TimeUnit.SECONDS).release()).isEqualTo(ReleaseOutcome.RELEASED);
    }
}
