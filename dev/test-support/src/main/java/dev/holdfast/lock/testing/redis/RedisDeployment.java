package dev.holdfast.lock.testing.redis;

import dev.holdfast.lock.testing.CertificateAuthority.Identity;
import dev.holdfast.lock.testing.Wait;
import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Replicated Redis servers in one container; each primary has a replica as its partner. Failure detection is slow except during
 * {@link #awaitPromotion}, so a busy machine causes no failover. Call {@link #heal()} after each fault.
 */
public abstract sealed class RedisDeployment implements AutoCloseable permits RedisSentinels, RedisCluster {
    /** The failure detection timeout outside failovers, in milliseconds. */
    static final String SLOW_DETECTION = "600000";

    private final RedisHost host = new RedisHost();
    private final List<RedisProcess> processes = new ArrayList<>();
    private final List<RedisProcess> servers = new ArrayList<>();
    private final List<Integer> ports = new ArrayList<>();
    private final Map<String, String> files = new HashMap<>();

    /** Creates the processes of this many servers, without starting them. */
    RedisDeployment(int count) throws IOException {
        while (servers.size() < count) {
            servers.add(addProcess("server " + servers.size(), false));
        }
    }

    final RedisProcess addProcess(String name, boolean sentinel) {
        RedisProcess process = new RedisProcess(host, name, host.port(processes.size()), sentinel);
        processes.add(process);
        ports.add(process.port());
        return process;
    }

    final void addFile(String path, String text) {
        files.merge(path, text, String::concat);
    }

    /** Makes a process also accept TLS, on {@link RedisProcess#tlsPort()}. The processes talk to each other without. */
    final void addTls(RedisProcess process, Identity identity) throws IOException {
        ports.add(process.tlsPort());
        addFile(process.file("crt"), Files.readString(identity.certificate()));
        addFile(process.file("key"), Files.readString(identity.key()));
        addFile(
                process.file("conf"),
                "tls-port %d\ntls-cert-file %s\ntls-key-file %s\ntls-auth-clients no\n"
                        .formatted(process.tlsPort(), process.file("crt"), process.file("key")));
    }

    /** Starts all processes with the configuration that was added, and waits until the deployment is healthy. */
    final void launch() throws Exception {
        for (RedisProcess process : processes) {
            addFile(process.file("conf"), process.baseConfig());
        }
        for (RedisProcess server : servers) {
            addFile(
                    server.file("conf"),
                    "save \"\"\nrepl-diskless-sync-delay 0\ndbfilename " + server.port() + ".rdb\n");
        }
        try {
            host.start(ports, files);
            host.shell(processes.stream().map(RedisProcess::startCommand).collect(Collectors.joining(" && ")));
            for (RedisProcess process : processes) {
                process.awaitResponse();
            }
            heal();
        } catch (Exception | AssertionError e) {
            close();
            throw e;
        }
    }

    /** Returns the Holdfast URI. */
    public abstract String uri();

    /** Returns the processes that a client is configured with: the Sentinels, or all members of the Cluster. */
    public abstract List<RedisProcess> seeds();

    /** Returns the primary that is responsible for a key. */
    public abstract RedisProcess primaryOf(String key);

    /** Returns the primaries that one of the seeds advertises. */
    abstract List<RedisProcess> primariesAccordingTo(RedisProcess seed);

    /** Returns whether a seed considers the deployment able to serve requests. */
    abstract boolean isServing(RedisProcess seed);

    /**
     * Performs a planned failover, and returns the new primary as soon as it has been promoted. Other processes may not
     * know yet, and under Sentinel the old primary keeps accepting writes for several seconds.
     */
    public abstract RedisProcess failOver(RedisProcess primary) throws Exception;

    /** Sets how soon a silent primary is replaced. */
    abstract void detectFailures(boolean quickly);

    /** Waits until all processes agree on the primaries. */
    abstract void awaitAgreement() throws Exception;

    /** Returns the primaries that the first running seed advertises. */
    public final List<RedisProcess> primaries() {
        return primariesAccordingTo(firstRunning());
    }

    final RedisProcess firstRunning() {
        return seeds().stream().filter(RedisProcess::answers).findFirst().orElseThrow();
    }

    /** Waits until all running seeds advertise a new primary. */
    public final void awaitAdvertised(RedisProcess primary) throws Exception {
        Wait.until(
                primary + " is advertised",
                () -> seeds().stream()
                        .filter(RedisProcess::answers)
                        .allMatch(seed -> primariesAccordingTo(seed).contains(primary) && isServing(seed)));
    }

    /** Returns the primaries and replicas. */
    public final List<RedisProcess> servers() {
        return List.copyOf(servers);
    }

    /** Returns the servers and any Sentinels. */
    public final List<RedisProcess> processes() {
        return List.copyOf(processes);
    }

    /** Returns the other server of a pair: the replica of a primary, or the primary of a replica. */
    public final RedisProcess partnerOf(RedisProcess server) {
        return servers.get(servers.indexOf(server) ^ 1);
    }

    final RedisProcess serverAt(String port) {
        return servers.get(Integer.parseInt(port) - host.port(0));
    }

    /**
     * Keeps the primary's replica connected, but pauses it and fills its socket, so that later writes never leave the
     * primary.
     *
     * @param key a key of this primary, which is overwritten
     */
    public final void stallReplication(RedisProcess primary, String key) throws Exception {
        partnerOf(primary).pause();
        primary.call("EVAL", "return redis.call('SET', KEYS[1], string.rep('x', 48e6))", "1", key);
    }

    /** Kills a primary after {@link #stallReplication}, and waits until its replica is advertised in its place. */
    public final void replaceStalledPrimary(RedisProcess primary) throws Exception {
        primary.kill();
        partnerOf(primary).resume();
        awaitAdvertised(awaitPromotion(partnerOf(primary)));
    }

    /** Kills a primary, and returns its successor as soon as that has been promoted. */
    public final RedisProcess killPrimary(RedisProcess primary) throws Exception {
        primary.kill();
        return awaitPromotion(partnerOf(primary));
    }

    /** Lets the deployment replace a killed or paused primary, and returns as soon as its replica has been promoted. */
    public final RedisProcess awaitPromotion(RedisProcess replica) throws Exception {
        detectFailures(true);
        Wait.until(replica + " is promoted", () -> replica.info("role").equals("master"));
        return replica;
    }

    /** Kills all processes at once. */
    public final void kill() throws Exception {
        signalAll("KILL");
        Wait.until("all processes have stopped", () -> processes.stream().noneMatch(RedisProcess::answers));
    }

    /** Freezes all processes at once. */
    public final void pause() throws Exception {
        signalAll("STOP");
    }

    /** Ends {@link #pause()}. */
    public final void resume() throws Exception {
        signalAll("CONT");
    }

    private void signalAll(String signal) throws Exception {
        host.shell(processes.stream().map(each -> each.signalCommand(signal)).collect(Collectors.joining(" && ")));
    }

    /** Restarts killed processes, and waits until all agree on the primaries and every replica is synchronized. */
    public final void heal() throws Exception {
        detectFailures(false);
        for (RedisProcess process : processes) {
            if (!process.answers()) {
                process.restart();
            }
        }
        detectFailures(false);
        servers.forEach(server -> server.call("CONFIG", "SET", "masterauth", ""));
        awaitAgreement();
        for (RedisProcess primary : primaries()) {
            RedisProcess replica = partnerOf(primary);
            Wait.until(replica + " replicates " + primary, () -> replica.replicates(primary));
            awaitReplication(primary);
        }
    }

    /** Waits until the primary's replica has all writes so far. */
    public final void awaitReplication(RedisProcess primary) throws Exception {
        long offset = Long.parseLong(primary.info("master_repl_offset"));
        Wait.until(
                "the replica of " + primary + " has caught up",
                () -> primary.info("slave0").contains("state=online")
                        && Long.parseLong(partnerOf(primary).info("master_repl_offset")) >= offset);
    }

    /** Waits until the primary's replicas have acknowledged a write, before which a client takes them for still loading. */
    public final void awaitAcknowledgement(RedisProcess primary) throws Exception {
        int replicas = servers.size() / primaries().size() - 1;
        Wait.until(
                "the replicas of " + primary + " have acknowledged a write",
                () -> IntStream.range(0, replicas)
                        .allMatch(i -> primary.info("slave" + i).matches(".*state=online,offset=[1-9].*")));
    }

    @Override
    public final void close() throws IOException {
        host.close();
    }
}
