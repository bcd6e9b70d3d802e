package dev.holdfast.lock.testing.redis;

import dev.holdfast.lock.testing.CertificateAuthority.Identity;
import dev.holdfast.lock.testing.Wait;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** A Redis Cluster of three primaries, each with one replica. */
public final class RedisCluster extends RedisDeployment {
    private static final int SHARDS = 3;
    private static final int SLOTS = 16_384;
    private static final int BUS_PORT_OFFSET = 10_000;

    private RedisCluster() throws IOException {
        super(2 * SHARDS);
    }

    /** Starts the deployment, and waits until it is healthy. */
    public static RedisCluster start() throws Exception {
        return start(new RedisCluster());
    }

    /** Starts a Cluster whose members also accept TLS. They announce localhost and those ports, which needs Redis 7.2. */
    public static RedisCluster startWithTls(Identity identity) throws Exception {
        RedisCluster cluster = new RedisCluster();
        for (RedisProcess server : cluster.servers()) {
            cluster.addTls(server, identity);
            cluster.addFile(
                    server.file("conf"),
                    "cluster-announce-hostname localhost\ncluster-preferred-endpoint-type hostname\n");
        }
        start(cluster);
        // The host names spread with the pings, whose interval follows the timeout.
        cluster.detectFailures(true);
        for (RedisProcess server : cluster.servers()) {
            Wait.until(
                    server + " knows all host names",
                    () -> server.call("CLUSTER", "NODES").lines().allMatch(line -> line.contains(",localhost")));
        }
        cluster.heal();
        return cluster;
    }

    private static RedisCluster start(RedisCluster cluster) throws Exception {
        cluster.servers().forEach(cluster::configure);
        cluster.launch();
        return cluster;
    }

    /** Writes the state file of a finished cluster, which is faster than letting the members meet. */
    private void configure(RedisProcess server) {
        addFile(server.file("conf"), """
                cluster-enabled yes
                cluster-config-file %s
                cluster-announce-ip 127.0.0.1
                cluster-replica-validity-factor 0
                """.formatted(server.file("nodes")));
        for (int i = 0; i < 2 * SHARDS; i++) {
            RedisProcess member = servers().get(i);
            int shard = i / 2;
            boolean primary = i % 2 == 0;
            addFile(
                    server.file("nodes"),
                    "%s %s@%d %s%s 0 0 %d connected%s\n"
                            .formatted(
                                    id(member),
                                    member.hostAndPort(),
                                    member.port() + BUS_PORT_OFFSET,
                                    member == server ? "myself," : "",
                                    primary ? "master -" : "slave " + id(partnerOf(member)),
                                    shard + 1,
                                    primary
                                            ? " " + shard * SLOTS / SHARDS + "-" + ((shard + 1) * SLOTS / SHARDS - 1)
                                            : ""));
        }
        addFile(server.file("nodes"), "vars currentEpoch " + SHARDS + " lastVoteEpoch 0\n");
    }

    private static String id(RedisProcess server) {
        return "%040d".formatted(server.port());
    }

    @Override
    public String uri() {
        return servers().stream()
                .map(RedisProcess::hostAndPort)
                .collect(Collectors.joining(",", "redis-cluster://", ""));
    }

    @Override
    public List<RedisProcess> seeds() {
        return servers();
    }

    /** Returns the hash slot of a key. */
    public int slotOf(String key) {
        return Integer.parseInt(firstRunning().call("CLUSTER", "KEYSLOT", key));
    }

    private record Range(int first, int last, RedisProcess owner) {}

    /** Returns the slot ranges as one member knows them. */
    private List<Range> ranges(RedisProcess member) {
        List<Range> ranges = new ArrayList<>();
        member.call("CLUSTER", "NODES").lines().forEach(line -> {
            List<String> fields = List.of(line.split(" ", -1));
            for (String range : fields.subList(8, fields.size())) {
                if (!range.startsWith("[")) {
                    String[] ends = range.split("-", -1);
                    ranges.add(new Range(
                            Integer.parseInt(ends[0]),
                            Integer.parseInt(ends[ends.length - 1]),
                            serverAt(fields.get(0))));
                }
            }
        });
        ranges.sort(Comparator.comparingInt(Range::first));
        return ranges;
    }

    /** Returns the primary that owns a slot. */
    public RedisProcess ownerOf(int slot) {
        // A primary knows of a finished migration before the replicas do.
        RedisProcess member =
                servers().stream().filter(RedisProcess::isPrimary).findFirst().orElseThrow();
        return ranges(member).stream()
                .filter(range -> range.first <= slot && slot <= range.last)
                .findFirst()
                .orElseThrow()
                .owner;
    }

    @Override
    public RedisProcess primaryOf(String key) {
        return ownerOf(slotOf(key));
    }

    @Override
    List<RedisProcess> primariesAccordingTo(RedisProcess seed) {
        return ranges(seed).stream().map(Range::owner).distinct().toList();
    }

    @Override
    boolean isServing(RedisProcess seed) {
        return seed.call("CLUSTER", "INFO").contains("cluster_state:ok");
    }

    @Override
    public RedisProcess failOver(RedisProcess primary) throws Exception {
        // The pauses between elections are multiples of the timeout.
        detectFailures(true);
        RedisProcess replica = partnerOf(primary);
        Wait.until(replica + " is promoted", () -> {
            if (replica.info("role").equals("master")) {
                return true;
            }
            // A manual failover is abandoned after five seconds, and pauses the primary's writes until it ends.
            long abandoned = Wait.inMillis(5000);
            replica.call("CLUSTER", "FAILOVER");
            Wait.until(
                    "the failover has ended",
                    () -> replica.info("role").equals("master") || Wait.TIME.nanoTime() - abandoned > 0);
            return false;
        });
        detectFailures(false);
        return replica;
    }

    /** Moves a slot with its keys to another primary. */
    public void migrate(int slot) {
        beginMigration(slot).finish();
    }

    /** Marks a slot as migrating to another primary, and moves no key yet. */
    public Migration beginMigration(int slot) {
        RedisProcess source = ownerOf(slot);
        List<RedisProcess> primaries =
                servers().stream().filter(RedisProcess::isPrimary).toList();
        RedisProcess target = primaries.get((primaries.indexOf(source) + 1) % primaries.size());
        target.call("CLUSTER", "SETSLOT", Integer.toString(slot), "IMPORTING", id(source));
        source.call("CLUSTER", "SETSLOT", Integer.toString(slot), "MIGRATING", id(target));
        return new Migration(Integer.toString(slot), source, target, primaries);
    }

    /** A slot migration in progress. */
    public record Migration(String slot, RedisProcess source, RedisProcess target, List<RedisProcess> primaries) {
        /** Moves one key, if it exists. */
        public void moveKey(String key) {
            source.call("MIGRATE", "127.0.0.1", Integer.toString(target.port()), "", "0", "5000", "KEYS", key);
        }

        /** Moves the remaining keys, and assigns the slot to the target. */
        public void finish() {
            while (!source.call("CLUSTER", "COUNTKEYSINSLOT", slot).equals("0")) {
                source.list("CLUSTER", "GETKEYSINSLOT", slot, "100").forEach(this::moveKey);
            }
            Stream.concat(Stream.of(target, source), primaries.stream())
                    .distinct()
                    .forEach(primary -> primary.call("CLUSTER", "SETSLOT", slot, "NODE", id(target)));
        }
    }

    @Override
    void detectFailures(boolean quickly) {
        servers().stream()
                .filter(RedisProcess::answers)
                .forEach(server ->
                        server.call("CONFIG", "SET", "cluster-node-timeout", quickly ? "1000" : SLOW_DETECTION));
    }

    @Override
    void awaitAgreement() throws Exception {
        Wait.until("the members agree on the slots and roles", () -> {
            List<Range> expected = ranges(firstRunning());
            return servers().stream().allMatch(member -> {
                String nodes = member.call("CLUSTER", "NODES");
                return isServing(member)
                        && ranges(member).equals(expected)
                        && !nodes.contains("fail")
                        && nodes.lines().filter(line -> line.contains("slave")).count() == SHARDS;
            });
        });
    }
}
