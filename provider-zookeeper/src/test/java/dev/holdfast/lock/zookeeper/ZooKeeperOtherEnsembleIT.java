package dev.holdfast.lock.zookeeper;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.abort;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.tck.nodes.Link;
import dev.holdfast.lock.testing.LoggedWarnings;
import dev.holdfast.lock.testing.NamedServers;
import dev.holdfast.lock.testing.Wait;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.retry.RetryOneTime;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests that a client keeps one set of locks when its addresses change or come to lead to another ensemble. */
@Tag("full")
@Timeout(120)
class ZooKeeperOtherEnsembleIT {
    private static final Duration WAIT = Duration.ofSeconds(25);
    private static final LockRequest TAKEN = LockRequest.of("taken");

    private static Ensemble own;
    private static Ensemble other;
    private static LockClient rival;

    private volatile Ensemble atReusedAddress = own;
    private final Link reused = Link.to(() -> address(atReusedAddress));
    private final Link remaining = Link.to(() -> address(own));

    /** These ensembles advertise no client address, so that clients connect only to the test's links. */
    @BeforeAll
    static void start() throws InterruptedException {
        own = ensembleOfOne("own", "");
        other = ensembleOfOne("other", "");
        for (Ensemble ensemble : List.of(own, other)) {
            assertThat(ensemble.<byte[]>admin(admin -> admin.getConfig(false, null)))
                    .asString()
                    .doesNotContain(";");
        }
        rival = open(own.servers(), "session-timeout=30s");
        rival.acquire(TAKEN).onLost(loss -> {});
    }

    private static Ensemble ensembleOfOne(String host, String clientPort) {
        return Ensemble.start(
                1,
                container -> container
                        .withNetworkAliases(host)
                        .withEnv("ZOO_STANDALONE_ENABLED", "false")
                        .withEnv("ZOO_SERVERS", "server.1=" + host + ":2888:3888" + clientPort)
                        .withEnv(
                                "ZOO_CFG_EXTRA",
                                container.getEnvMap().get("ZOO_CFG_EXTRA")
                                        + (clientPort.isEmpty() ? " clientPort=2181" : "")));
    }

    @AfterAll
    static void stop() {
        rival.close();
        own.close();
        other.close();
    }

    @AfterEach
    void closeLinks() {
        reused.close();
        remaining.close();
    }

    private static InetSocketAddress address(Ensemble ensemble) {
        return ensemble.nodes().get(0).address();
    }

    private static LockClient open(String servers, String options) {
        return LockClient.open(
                new ZooKeeperLockProvider(), LockOptions.parse("zookeeper://" + servers + "?" + options));
    }

    private String bothAddresses() {
        return LockOptions.show(reused.address()) + "," + LockOptions.show(remaining.address());
    }

    /** Leaves the client only the reused address until its next session has started there. */
    private void startNextSessionAtTheOtherEnsemble() throws Exception {
        Wait.until("the other ensemble has no client", () -> !hasSession(other));
        atReusedAddress = other;
        remaining.cut();
        reused.cut();
        reused.mend();
        Wait.until("the other ensemble has a client", () -> hasSession(other));
    }

    private static boolean hasSession(Ensemble ensemble) {
        return Ensemble.command(address(ensemble), "cons").matches("(?s).*lop=(SESS|PING|GETD|SYNC|EXIS).*");
    }

    @Test
    void clientReturnsToItsEnsemble() throws Exception {
        try (LockClient client = open(bothAddresses(), "session-timeout=3s&connection-timeout=20s")) {
            startNextSessionAtTheOtherEnsemble();
            remaining.mend();
            try (Lease lease = client.acquire(LockRequest.of("free").waitUpTo(WAIT))) {
                assertThat(rival.inspect("free").orElseThrow().holder().map(LockStatus.Holder::id))
                        .contains(lease.id());
            }
            assertThat(client.tryAcquire(TAKEN)).isEmpty();
        }
    }

    @Test
    void sharedSessionAtAnotherEnsembleGrantsNothing() throws Exception {
        try (CuratorFramework curator =
                CuratorFrameworkFactory.newClient(bothAddresses(), 3000, 3000, new RetryOneTime(100))) {
            curator.start();
            try (LockClient client = SingleServerFixture.on(curator)) {
                startNextSessionAtTheOtherEnsemble();
                remaining.mend();
                assertThatThrownBy(() -> client.tryAcquire(TAKEN.waitUpTo(Duration.ofSeconds(6))))
                        .isInstanceOf(LockUnavailableException.class)
                        .hasMessageContaining("another ensemble");
            }
        }
    }

    @Test
    void clientMovesWithAWarningWhenNoKnownServerResponds() throws Exception {
        try (LoggedWarnings warnings = new LoggedWarnings(ZooKeeperBackend.class);
                LockClient client = open(bothAddresses(), "session-timeout=3s&connection-timeout=3s")) {
            Lease held = client.acquire(LockRequest.of("held"));
            startNextSessionAtTheOtherEnsemble();
            Wait.until(
                    "the client has moved",
                    () -> warnings.messages().stream().anyMatch(text -> text.contains("now uses")));
            assertThat(client.inspect("taken").orElseThrow().holder()).isEmpty();
            assertThat(held.isHeld()).isFalse();
        }
    }

    @Test
    void openingRefusesAddressesOfTwoEnsemblesOrTwoStandaloneServers() {
        try (Ensemble first = Ensemble.start(1);
                Ensemble second = Ensemble.start(1)) {
            for (List<Ensemble> mixed : List.of(List.of(own, other), List.of(own, first), List.of(first, second))) {
                assertThatThrownBy(() -> open(
                                        mixed.get(0).servers() + ","
                                                + mixed.get(1).servers(),
                                        "session-timeout=3s")
                                .close())
                        .isInstanceOf(LockConfigurationException.class)
                        .hasMessageContaining("another ensemble");
            }
            open(first.servers() + "," + LockOptions.show(first.nodes().get(0).published()), "session-timeout=3s")
                    .close();
        }
    }

    /** Starts two servers that know each other by different names, as in the middle of a rolling change. */
    private static Ensemble halfRenamed() {
        return Ensemble.start(2, container -> {
            String id = container.getEnvMap().get("ZOO_MY_ID");
            String prefix = id.equals("1") ? "zookeeper-" : "renamed";
            container
                    .withNetworkAliases("renamed" + id)
                    .withEnv("ZOO_SERVERS", "server.1=" + prefix + "1:2888:3888 server.2=" + prefix + "2:2888:3888")
                    .withEnv(
                            "ZOO_CFG_EXTRA",
                            container.getEnvMap().get("ZOO_CFG_EXTRA")
                                    + " clientPort=2181 localSessionsEnabled=true localSessionsUpgradingEnabled=true");
        });
    }

    @Test
    void serversWithDifferentListsAreOneEnsembleIfTheyShareSessions() throws Exception {
        try (Ensemble ensemble = halfRenamed();
                Link first = Link.to(() -> ensemble.nodes().get(0).address());
                Link second = Link.to(() -> ensemble.nodes().get(1).address())) {
            String servers = LockOptions.show(first.address()) + "," + LockOptions.show(second.address());
            open(servers, "session-timeout=3s").close();

            second.cut();
            try (CuratorFramework curator =
                    CuratorFrameworkFactory.newClient(servers, 10_000, 3000, new RetryOneTime(100))) {
                curator.start();
                try (LockClient client = SingleServerFixture.on(curator)) {
                    first.cut();
                    second.mend();
                    curator.getZookeeperClient().reset();
                    Wait.until(
                            "the new session is connected",
                            () -> curator.getZookeeperClient()
                                    .getZooKeeper()
                                    .getState()
                                    .isConnected());
                    first.mend();
                    assertThat(client.tryAcquire(TAKEN.waitUpTo(WAIT))).isPresent();
                }
            }
        }
    }

    @Test
    void clientDoesNotMoveWhileAKnownServerWaitsForItsQuorum() throws Exception {
        try (Ensemble ensemble = halfRenamed();
                Link survivor = Link.to(() -> address(ensemble))) {
            atReusedAddress = ensemble;
            try (LockClient client = open(
                    LockOptions.show(reused.address()) + "," + LockOptions.show(survivor.address()),
                    "session-timeout=3s&connection-timeout=3s")) {
                ensemble.nodes().get(1).kill();
                startNextSessionAtTheOtherEnsemble();
                assertThatThrownBy(() -> client.tryAcquire(TAKEN.waitUpTo(Duration.ofSeconds(10))))
                        .isInstanceOf(LockUnavailableException.class)
                        .hasMessageContaining("another ensemble");
            }
        }
    }

    @Test
    void clientFollowsItsEnsembleToNewAddressesBehindTheSameNames(@TempDir Path dir) throws Exception {
        try (NamedServers names = new NamedServers(dir)) {
            names.open("zookeeper://a:" + names.move("a", () -> address(own)) + ",b:"
                    + names.move("b", () -> address(own)));
            assertThat(names.acquire("before", WAIT)).isEqualTo("granted");
            names.move("a", () -> address(own));
            names.move("b", () -> address(own));
            assertThat(names.acquire("after", WAIT)).isEqualTo("granted");
            assertThat(names.release("before")).isEqualTo("RELEASED");
        }
    }

    @Test
    void trackingClientAsksTheNamesOfItsUriAgain(@TempDir Path dir) throws Exception {
        try (Ensemble ensemble = ensembleOfOne("member", ";2181");
                NamedServers names = new NamedServers(dir)) {
            resolveMember(names, ensemble);
            names.open(
                    "zookeeper://service:" + names.move("service", () -> address(ensemble)) + "?ensemble-tracker=true");
            assertThat(names.acquire("before", WAIT)).isEqualTo("granted");
            names.resolve("member", null);
            names.move("service", () -> address(ensemble));
            ensemble.nodes().get(0).kill();
            ensemble.nodes().get(0).restart();
            assertThat(names.acquire("after", WAIT)).isEqualTo("granted");
        }
    }

    @Test
    void clientDoesNotMoveWhileItsEnsembleRespondsAtAnAdvertisedAddress(@TempDir Path dir) throws Exception {
        try (Ensemble ensemble = ensembleOfOne("member", ";2181");
                NamedServers names = new NamedServers(dir)) {
            resolveMember(names, ensemble);
            names.open("zookeeper://service:" + names.move("service", () -> address(ensemble))
                    + "?session-timeout=3s&connection-timeout=3s");
            names.move("service", () -> address(other));
            assertThat(names.acquire("x", Duration.ofSeconds(12))).isEqualTo("LockUnavailableException");
            names.move("service", () -> address(ensemble));
            assertThat(names.acquire("x", WAIT)).isEqualTo("granted");
        }
    }

    private static void resolveMember(NamedServers names, Ensemble ensemble) throws IOException {
        if (address(ensemble).getAddress().isLoopbackAddress()) {
            abort("needs Linux without published ports, to reach the containers' own addresses");
        }
        names.resolve("member", address(ensemble).getAddress());
    }
}
