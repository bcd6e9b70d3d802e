package dev.holdfast.lock.testing.redis;

import dev.holdfast.lock.testing.CertificateAuthority.Identity;
import dev.holdfast.lock.testing.Wait;
import java.io.IOException;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** A primary, a replica and three Sentinels with a quorum of two. */
public final class RedisSentinels extends RedisDeployment {
    /** The name under which the Sentinels monitor the primary. */
    public static final String MASTER = "locks";

    private final List<RedisProcess> sentinels = IntStream.range(0, 3)
            .mapToObj(i -> addProcess("sentinel " + i, true))
            .toList();

    private RedisSentinels(int replicas) throws IOException {
        super(1 + replicas);
    }

    /** Starts the deployment, and waits until it is healthy. */
    public static RedisSentinels start() throws Exception {
        return start(new RedisSentinels(1));
    }

    /** Starts a deployment with a third server, a replica whose priority keeps it from being promoted. */
    public static RedisSentinels startWithSecondReplica() throws Exception {
        RedisSentinels deployment = new RedisSentinels(2);
        deployment.addFile(deployment.servers().get(2).file("conf"), "replica-priority 0\n");
        return start(deployment);
    }

    /** Starts a deployment whose processes also accept TLS. The Sentinels announce the ports without TLS. */
    public static RedisSentinels startWithTls(Identity ofServers, Identity ofSentinels) throws Exception {
        RedisSentinels deployment = new RedisSentinels(1);
        for (RedisProcess process : deployment.processes()) {
            deployment.addTls(process, deployment.sentinels.contains(process) ? ofSentinels : ofServers);
        }
        return start(deployment);
    }

    private static RedisSentinels start(RedisSentinels deployment) throws Exception {
        deployment.sentinels.forEach(deployment::configure);
        for (RedisProcess replica : deployment.firstReplicas()) {
            deployment.addFile(
                    replica.file("conf"),
                    "replicaof 127.0.0.1 " + deployment.servers().get(0).port() + "\n");
        }
        deployment.launch();
        return deployment;
    }

    private List<RedisProcess> firstReplicas() {
        return servers().subList(1, servers().size());
    }

    /** Lists the replicas and the other Sentinels, because discovering them takes up to ten seconds. */
    private void configure(RedisProcess sentinel) {
        String file = sentinel.file("conf");
        addFile(file, "sentinel myid " + id(sentinel) + "\n");
        addFile(
                file,
                "sentinel monitor " + MASTER + " 127.0.0.1 " + servers().get(0).port() + " 2\n");
        addFile(file, "sentinel failover-timeout " + MASTER + " 3000\n");
        for (RedisProcess replica : firstReplicas()) {
            addFile(file, "sentinel known-replica " + MASTER + " 127.0.0.1 " + replica.port() + "\n");
        }
        for (RedisProcess other : sentinels) {
            if (other != sentinel) {
                addFile(
                        file,
                        "sentinel known-sentinel %s 127.0.0.1 %d %s\n".formatted(MASTER, other.port(), id(other)));
            }
        }
    }

    private static String id(RedisProcess sentinel) {
        return "%040d".formatted(sentinel.port());
    }

    @Override
    public String uri() {
        return sentinels.stream()
                .map(RedisProcess::hostAndPort)
                .collect(Collectors.joining(",", "redis-sentinel://", "?master=" + MASTER));
    }

    @Override
    public List<RedisProcess> seeds() {
        return sentinels;
    }

    /** Returns the primary according to the first running Sentinel. */
    public RedisProcess primary() {
        return advertisedBy(firstRunning());
    }

    private RedisProcess advertisedBy(RedisProcess sentinel) {
        return serverAt(
                sentinel.list("SENTINEL", "GET-MASTER-ADDR-BY-NAME", MASTER).get(1));
    }

    @Override
    public RedisProcess primaryOf(String key) {
        return primary();
    }

    @Override
    List<RedisProcess> primariesAccordingTo(RedisProcess seed) {
        return List.of(advertisedBy(seed));
    }

    @Override
    boolean isServing(RedisProcess seed) {
        return advertisedBy(seed).isPrimary();
    }

    @Override
    public RedisProcess failOver(RedisProcess primary) throws Exception {
        RedisProcess leader = firstRunning();
        Wait.until(leader + " starts a failover", () -> {
            try {
                return leader.call("SENTINEL", "FAILOVER", MASTER).equals("OK");
            } catch (IllegalStateException e) {
                // The Sentinel is ending the previous failover, or has not yet read the replica's state.
                return false;
            }
        });
        RedisProcess replica = partnerOf(primary);
        Wait.until(replica + " is promoted", () -> replica.info("role").equals("master"));
        return replica;
    }

    @Override
    void detectFailures(boolean quickly) {
        // Different timeouts keep the Sentinels from starting elections at the same moment and splitting the vote.
        int timeout = 1000;
        for (RedisProcess sentinel : sentinels) {
            if (sentinel.answers()) {
                String millis = quickly ? Integer.toString(timeout) : SLOW_DETECTION;
                sentinel.call("SENTINEL", "SET", MASTER, "down-after-milliseconds", millis);
            }
            timeout += 500;
        }
    }

    @Override
    void awaitAgreement() throws Exception {
        Wait.until("the Sentinels agree on the primary", () -> {
            RedisProcess primary = primary();
            return primary.isPrimary()
                    && sentinels.stream()
                            .allMatch(sentinel -> advertisedBy(sentinel) == primary
                                    && sentinel.call("SENTINEL", "MASTER", MASTER)
                                            .contains("flags, master, "));
        });
        // The Sentinels would demote a former primary only after eight seconds.
        RedisProcess replica = partnerOf(primary());
        replica.call("REPLICAOF", "127.0.0.1", Integer.toString(primary().port()));
        // The Sentinels disconnect a demoted server's clients too.
        replica.call("CLIENT", "KILL", "TYPE", "normal");
        // A Sentinel that has never seen the replica in its new role would undo its next promotion.
        setInfoPeriod(100);
        Wait.until(
                "the Sentinels have seen " + replica + " as a replica",
                () -> sentinels.stream().allMatch(RedisSentinels::hasSeenTheReplica));
        setInfoPeriod(10_000);
    }

    private static boolean hasSeenTheReplica(RedisProcess sentinel) {
        // Before the first INFO response, the role is only assumed and the replica's primary is unknown.
        return sentinel.list("SENTINEL", "REPLICAS", MASTER).stream()
                .allMatch(replica ->
                        replica.contains("role-reported, slave, ") && replica.contains("master-host, 127.0.0.1, "));
    }

    private void setInfoPeriod(int millis) {
        for (RedisProcess sentinel : sentinels) {
            // Redis 6 lacks the command, and always takes ten seconds.
            if (!sentinel.info("redis_version").startsWith("6.")) {
                sentinel.call("SENTINEL", "DEBUG", "INFO-PERIOD", Integer.toString(millis));
            }
        }
    }
}
