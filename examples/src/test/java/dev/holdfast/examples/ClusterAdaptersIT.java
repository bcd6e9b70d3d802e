package dev.holdfast.examples;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.tck.AdapterTck;
import dev.holdfast.lock.tck.LockAdapter;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.tck.nodes.Ready;
import dev.holdfast.lock.tck.nodes.Servers;
import dev.holdfast.lock.testing.Machine;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.parallel.Isolated;

/** Runs the hand-written Redlock, and variants of it, on three Redis nodes. */
@Timeout(400)
@Isolated("selects checks with a system property")
class ClusterAdaptersIT {
    private static final String ONLY = "holdfast.tck.only";
    private static final String MINORITY_LOSS = "G4_waitersAreServedWhileAMinorityIsDown";
    private static Servers redis;

    @BeforeAll
    static void start() {
        redis = Servers.redis(3);
    }

    @AfterAll
    static void stop() {
        redis.close();
    }

    @AfterEach
    void selectAllChecks() {
        System.clearProperty(ONLY);
    }

    private static String verify(int quorum, int timeoutMillis) throws InterruptedException {
        return AdapterTck.of(
                        "redlock-" + quorum + "-" + timeoutMillis,
                        redis.nodes(),
                        Variant.class,
                        String.valueOf(quorum),
                        String.valueOf(timeoutMillis))
                .verify();
    }

    @Tag("full")
    @Test
    void exampleGetsTheVerdictThatTheReadmeShows() throws Exception {
        Machine.assumeInjectable(Fault.POWER_LOSS);
        assertThat(AdapterTck.of("redlock", redis.nodes(), RedlockAdapter.class).verify())
                .contains(
                        "Mutual exclusion:    passed",
                        "Node-loss tolerance: passed",
                        "Safe unless a server crashes, a server loses power or a server's clock jumps.");
    }

    @Test
    void redlockToleratesTheLossOfANode() throws Exception {
        System.setProperty(ONLY, MINORITY_LOSS + ",G1_underNodeLoss,G5");
        assertThat(verify(2, 2000))
                .containsPattern("passed: +quorum loss")
                .contains("Node-loss tolerance: not tested (2 checks passed, 2 did not run)");
    }

    @Test
    void clockJumpOfOneNodeIsUnsafe() throws Exception {
        System.setProperty(ONLY, "G1_underClockJump");
        assertThat(verify(2, 2000)).contains("Unsafe if a server's clock jumps.");
    }

    @Tag("full")
    @Test
    void shortNodeTimeoutsGetAVerdict() throws Exception {
        assertThat(verify(2, 50)).contains("Node-loss tolerance: passed", "Safe unless a server crashes");
    }

    @Tag("full")
    @Test
    void nodeTimeoutsAboveTheShortLeaseTolerateASilentNode() throws Exception {
        System.setProperty(ONLY, "G4,G1_underNodePartition");
        assertThat(verify(2, 2000)).contains("Node-loss tolerance: passed");
    }

    @Tag("full")
    @Test
    void quorumOfOneFailsExclusion() {
        System.setProperty(ONLY, "G1_underNodeLoss");
        assertThatThrownBy(() -> verify(1, 2000)).hasMessageContaining("Mutual exclusion:    FAILED");
    }

    @Tag("full")
    @Test
    void quorumOfThreeFailsNodeLossTolerance() {
        System.setProperty(ONLY, MINORITY_LOSS);
        assertThatThrownBy(() -> verify(3, 2000)).hasMessageContaining("Node-loss tolerance: FAILED");
    }

    @Tag("full")
    @Test
    void lockThatNeedsTheLastNodeFailsNodeLossTolerance() {
        System.setProperty(ONLY, "G1_underNodeLoss");
        assertThatThrownBy(AdapterTck.of("last-node", redis.nodes(), OnLastNode.class)::verify)
                .hasMessageContainingAll("Node-loss tolerance: FAILED", "redis-3 is down");
    }

    @Tag("full")
    @Test
    void clockJumpIsNotTestedWithoutAGrantOnABareQuorum() throws Exception {
        System.setProperty(ONLY, "G1_underClockJump");
        assertThat(verify(3, 2000)).contains("1 check passed").doesNotContain("  passed:");
    }

    @Tag("full")
    @Test
    void lockThatIsOnlySlowWithoutANodeGetsTheRemedyAndNoFailedVerdict() {
        System.setProperty(ONLY, MINORITY_LOSS);
        assertThatThrownBy(AdapterTck.of("slow", redis.nodes(), SlowWithoutFirstNode.class)::verify)
                .hasMessageContainingAll("Node-loss tolerance: not tested", "shorten the library's timeouts");
    }

    @Tag("full")
    @Test
    void watchdogThatDoesNotRenewWithoutANodeDoesNotPass() {
        System.setProperty(ONLY, MINORITY_LOSS);
        AdapterTck tck = AdapterTck.of("no-renewal", redis.nodes(), RedlockAdapter.class);
        assertThatThrownBy(tck.watchdog(Duration.ofSeconds(3))::verify)
                .hasMessageContaining("the watchdog let a lock expire");
    }

    @Test
    void faultsOfOneNodeSayNothingIfTheOthersAreUnknown() throws Exception {
        System.setProperty(ONLY, "G1_underServerRestart");
        List<Node> nodes = redis.nodes();
        LockAdapter.Connector partlyProxied = first -> new RedlockAdapter(
                List.of(first, nodes.get(1).address(), nodes.get(2).address()), 2, 2000);
        assertThat(AdapterTck.of("one-of-three", nodes.get(0).address(), partlyProxied)
                        .node(nodes.get(0))
                        .verify())
                .contains("pass all nodes to AdapterTck.of")
                .doesNotContain("  passed:");
    }

    @Test
    void wrongSetupIsRefusedWithItsRemedy() {
        Node first = redis.nodes().get(0);
        Node stopped = Node.of("redis", "redis:8.0", 6379, Ready.connected(), container -> {});
        assertThatThrownBy(() -> AdapterTck.of("x", List.of(first, first, first), RedlockAdapter.class))
                .hasMessageContaining("list each server once");
        assertThatThrownBy(() -> AdapterTck.of("x", List.of(stopped), RedlockAdapter.class))
                .hasMessageContaining("start it first");
        assertThatThrownBy(() -> AdapterTck.of("x", redis.nodes(), SetNxAdapter.class))
                .hasMessageContaining("(List<InetSocketAddress>)");
        assertThatThrownBy(() ->
                        AdapterTck.of("x", redis.nodes(), RedlockAdapter.class).node(first))
                .hasMessageContaining("remove the call");
    }

    static final class Variant extends RedlockAdapter {
        Variant(List<InetSocketAddress> nodes, String quorum, String timeoutMillis) {
            super(nodes, Integer.parseInt(quorum), Integer.parseInt(timeoutMillis));
        }
    }

    static final class OnLastNode extends SetNxAdapter {
        OnLastNode(List<InetSocketAddress> nodes) {
            super(nodes.get(2));
        }
    }

    /** Takes as long as a library that retries each request to an unreachable node. */
    static final class SlowWithoutFirstNode extends RedlockAdapter {
        SlowWithoutFirstNode(List<InetSocketAddress> nodes) {
            super(nodes);
        }

        @Override
        public boolean tryLock(String name, String owner, Duration lease) {
            int seconds = redis.nodes().get(0).answers() ? 0 : 7;
            return CompletableFuture.supplyAsync(
                            () -> super.tryLock(name, owner, lease),
                            CompletableFuture.delayedExecutor(seconds, TimeUnit.SECONDS))
                    .join();
        }
    }
}
