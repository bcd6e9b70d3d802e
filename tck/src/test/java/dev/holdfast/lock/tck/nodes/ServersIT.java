package dev.holdfast.lock.tck.nodes;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.testcontainers.DockerClientFactory;

/** The providers' tests use the same servers, and cover their disks and MySQL. */
@Timeout(180)
class ServersIT {
    @BeforeAll
    static void requireDocker() {
        assumeTrue(DockerClientFactory.instance().isDockerAvailable(), "no container engine");
    }

    @Test
    void redisNodesGetTheOptionsAndAreRemovedOnClose() throws IOException {
        Servers redis = Servers.redis(2, "--requirepass", "two words");
        try (redis) {
            assertThat(redis.nodes()).extracting(Node::name).containsExactly("redis-1", "redis-2");
            for (Node node : redis.nodes()) {
                assertThat(Ready.answering("PING\r\n", "-NOAUTH").isReady(node.address()))
                        .isTrue();
                assertThat(node.clockShift().abs()).isLessThan(Duration.ofSeconds(5));
            }
        }
        assertThat(redis.nodes()).noneMatch(node -> node.container().isRunning());
        redis.close();
    }

    @Test
    @Timeout(15)
    void leaderOfDoesNotWaitForNodesWithoutAProbe() {
        Node node = Node.of("redis", "redis:8.0", 6379, Ready.connected(), container -> {});
        assertThat(Node.leaderOf(List.of(node))).isEmpty();
    }

    @Test
    void badArgumentsNameTheirCause() {
        assertThatThrownBy(() -> Servers.etcd(0)).hasMessageContaining("use a count of 1 or more");
        assertThatThrownBy(() -> Servers.redis(1, "--port", "7000")).hasMessageContaining("remove --port");
        assertThatThrownBy(() -> Servers.redis(1, "--no-such", "option")).hasMessageContaining("no-such");
    }

    @Test
    @Tag("full")
    void failedStartRemovesTheOtherNodesAndTheNetwork() {
        Map<String, String> label =
                Map.of("dev.holdfast.test", UUID.randomUUID().toString());
        List<String> networks = new ArrayList<>();
        assertThatThrownBy(() -> Servers.zooKeeper(3, container -> {
                    networks.add(container.getNetwork().getId());
                    container.withLabels(label);
                    if (networks.size() == 3) {
                        container.withCommand("false");
                    }
                }))
                .hasMessageContaining("exited with status 1");
        assertThat(NodeContainer.docker()
                        .listContainersCmd()
                        .withShowAll(true)
                        .withLabelFilter(label)
                        .exec())
                .isEmpty();
        assertThat(NodeContainer.docker()
                        .listNetworksCmd()
                        .withIdFilter(networks.get(0))
                        .exec())
                .isEmpty();
    }

    @ParameterizedTest
    @Tag("full")
    @ValueSource(strings = {"zookeeper", "etcd"})
    void leaderOfWaitsForTheSuccessorOfAKilledLeader(String server) {
        try (Servers cluster = server.equals("etcd") ? Servers.etcd(3) : Servers.zooKeeper(3)) {
            List<Node> nodes = cluster.nodes();
            Node leader = Node.leaderOf(nodes).orElseThrow();
            assertThat(Node.leaderOf(List.of(nodes.get(2), nodes.get(1), nodes.get(0))))
                    .contains(leader);
            leader.kill();
            assertThat(Node.leaderOf(nodes).orElseThrow()).isNotSameAs(leader);
        }
    }

    @ParameterizedTest
    @Tag("full")
    @ValueSource(strings = {"redis", "postgres"})
    void clockCanBeShifted(String server) throws IOException {
        try (Servers servers = server.equals("redis") ? Servers.redis(1) : Servers.postgres("test")) {
            Node node = servers.nodes().get(0);
            node.shiftClock(Duration.ofHours(1));
            assertThat(node.clockShift()).isCloseTo(Duration.ofHours(1), Duration.ofSeconds(5));
        }
    }
}
