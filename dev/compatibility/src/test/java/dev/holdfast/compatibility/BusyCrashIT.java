package dev.holdfast.compatibility;

import static dev.holdfast.lock.tck.nodes.Servers.etcd;
import static dev.holdfast.lock.tck.nodes.Servers.mysql;
import static dev.holdfast.lock.tck.nodes.Servers.zooKeeper;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.tck.FaultCheck;
import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.Route;
import dev.holdfast.lock.tck.nodes.LinkRoute;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.tck.nodes.Ready;
import dev.holdfast.lock.testing.SqlServers;
import dev.holdfast.lock.testing.StandaloneMongo;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Crashes each kind of server, and cuts its power, while grants are in flight. The TCK classes of the providers do the
 * same to their clusters.
 */
@Tag("full")
@Execution(ExecutionMode.SAME_THREAD)
class BusyCrashIT {
    private static final String FSYNC = "--appendonly yes --appendfsync always";
    private static final String BINARY_LOG = "--log-bin=binlog --sync-binlog=1";

    @TempDir
    private Path reports;

    @ParameterizedTest(name = "{0} at {1} claims [{2}]")
    @CsvSource(delimiter = '|', textBlock = """
            mongodb               | mongodb://host                                 | EXCLUSION TOKEN_ORDER
            redis 8.0 threads     | redis://host                                   | EXCLUSION TOKEN_ORDER
            redis 8.8             | redis://host                                   | EXCLUSION TOKEN_ORDER
            redis 8.8 threads     | redis://host                                   | ''
            mariadb               | mysql://root:test@host/locks?lease-table=false | TOKEN_ORDER
            mariadb               | mysql://root:test@host/locks                   | EXCLUSION TOKEN_ORDER
            mariadb as a replica  | mysql://root:test@host/locks?lease-table=false | ''
            mariadb as a replica  | mysql://root:test@host/locks                   | ''
            mysql                 | mysql://root:test@host/locks?lease-table=false | TOKEN_ORDER
            mysql                 | mysql://root:test@host/locks                   | EXCLUSION TOKEN_ORDER
            postgresql            | postgresql://postgres:test@host/postgres       | EXCLUSION TOKEN_ORDER
            etcd                  | etcd://host                                    | EXCLUSION TOKEN_ORDER
            zookeeper             | zookeeper://host?session-timeout=30s           | EXCLUSION TOKEN_ORDER
            """)
    void eachClaimHoldsOrIsWithdrawn(String server, String uri, String claimed) throws Exception {
        try (Harness servers = new Crashing(start(server), LockOptions.parse(uri));
                Route route = servers.route()) {
            for (Fault fault : List.of(Fault.SERVER_RESTART, Fault.POWER_LOSS)) {
                try (LockClient client =
                        LockClient.open(route.provider(), route.options().build())) {
                    assertThat(Stream.of(Property.EXCLUSION, Property.TOKEN_ORDER)
                                    .filter(property -> client.guarantees().survives(property, fault))
                                    .map(Property::name))
                            .as("the claims under %s", fault)
                            .containsExactly(claimed.isEmpty() ? new String[0] : claimed.split(" ", -1));
                }
                String result = FaultCheck.run(servers, fault, reports).orElse("passed");
                assumeThat(result).doesNotContain("needs root", "needs Linux");
                assertThat(result).as("the check of %s", fault).isEqualTo("passed");
            }
        }
    }

    private static List<Node> start(String server) {
        return switch (server) {
            case "mongodb" ->
                List.of(StandaloneMongo.node().withDisk("/data/db").start());
            case "redis 8.0 threads" -> redisOf("8.0", FSYNC + " --io-threads 4");
            case "redis 8.8" -> redisOf("8.8", FSYNC);
            case "redis 8.8 threads" -> redisOf("8.8", FSYNC + " --io-threads 4");
            case "mariadb" -> mariaDb(BINARY_LOG);
            case "mariadb as a replica" -> mariaDb(BINARY_LOG + " --init-rpl-role=SLAVE");
            case "mysql" -> List.of(SqlServers.mysql("test", "locks"));
            case "postgresql" -> List.of(SqlServers.postgres("test"));
            case "etcd" -> etcd(1).nodes();
            case "zookeeper" -> zooKeeper(1).nodes();
            default -> throw new IllegalArgumentException(server);
        };
    }

    private static List<Node> redisOf(String version, String options) {
        Ready ready = Ready.answering("PING\r\n", "+PONG");
        return List.of(
                Node.of("redis", "redis:" + version, 6379, ready, it -> it.withCommand("redis-server " + options))
                        .withDisk("/data")
                        .start());
    }

    private static List<Node> mariaDb(String options) {
        return mysql("test", "locks", it -> it.withCommand(options).setDockerImageName("mariadb:10.11"))
                .nodes();
    }

    private record Crashing(List<Node> nodes, LockOptions options) implements Harness {
        @Override
        public Route route() {
            return LinkRoute.to(
                    Servers.provider(options.scheme()),
                    nodes,
                    proxies -> options.toBuilder().hosts(proxies));
        }

        @Override
        public Duration lease() {
            return Duration.ofSeconds(3);
        }

        @Override
        public Duration operationTimeout() {
            return Duration.ofSeconds(2);
        }

        @Override
        public Duration recovery() {
            return Duration.ofSeconds(30);
        }

        @Override
        public void close() {
            nodes.forEach(Node::close);
        }
    }
}
