package dev.holdfast.lock.bench.verdicts;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.tck.LockAdapter;
import dev.holdfast.lock.tck.MissingHook;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.testing.Wait;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import redis.clients.jedis.Jedis;

/** Holdfast's client, with fixed leases on one Redis server or in a database table, and otherwise with renewed ones. */
final class HoldfastAdapter implements LockAdapter {
    private final LockClient client;
    private final String scheme;
    private final boolean asksLease;
    private final Map<String, Lease> leases = new ConcurrentHashMap<>();

    HoldfastAdapter(List<InetSocketAddress> addresses, String scheme) {
        this.scheme = scheme;
        client = LockProviders.open(uri(Server.hosts(addresses), scheme));
        asksLease = true;
    }

    /** Uses Redis Sentinel. Holders rely on their leases, because the notice of a failover only races with a rival. */
    HoldfastAdapter(String sentinelUri) {
        scheme = "redis";
        client = LockProviders.open(sentinelUri);
        asksLease = false;
    }

    private static String uri(String hosts, String scheme) {
        return switch (scheme) {
            case "postgresql" -> "postgresql://postgres:" + Server.PASSWORD + "@" + hosts + "/postgres";
            case "mysql" -> "mysql://root:" + Server.PASSWORD + "@" + hosts + "/app";
            case "mysql-named" -> uri(hosts, "mysql") + "?lease-table=false";
            case "zookeeper" -> "zookeeper://" + hosts + "?session-timeout=" + Subject.SESSION.toSeconds() + "s";
            // A node does not vote for max-lease after each start, so the default would stall the checks.
            case "redlock" -> "redlock://" + hosts + "?max-lease=" + Subject.WATCHDOG.toSeconds() + "s";
            default -> scheme + "://" + hosts;
        };
    }

    /** Waits until the restart guard lets all of these new Redis nodes vote. */
    static void awaitRestartGuard(List<Node> nodes) throws Exception {
        for (Node node : nodes) {
            try (Jedis redis =
                    new Jedis(node.address().getHostString(), node.address().getPort())) {
                Wait.until("the uptime exceeds max-lease", () -> {
                    String uptime = redis.info("server").replaceFirst("(?s).*uptime_in_seconds:(\\d+).*", "$1");
                    return Long.parseLong(uptime) > Subject.WATCHDOG.toSeconds();
                });
            }
        }
    }

    @Override
    public boolean tryLock(String name, String owner, Duration lease) throws InterruptedException {
        LockRequest request = LockRequest.of(name);
        Optional<Lease> granted = client.tryAcquire(
                switch (scheme) {
                    case "zookeeper" -> request;
                    case "etcd", "redlock", "mysql-named" -> request.lease(lease);
                    default -> request.fixedLease(lease);
                });
        granted.ifPresent(held -> leases.put(owner, held));
        return granted.isPresent();
    }

    @Override
    public long token(String name, String owner) {
        return Objects.requireNonNull(leases.get(owner))
                .findToken()
                .orElseThrow(() -> new MissingHook("LockAdapter.token"));
    }

    @Override
    public boolean isHeld(String name, String owner) {
        Lease lease = leases.get(owner);
        return asksLease ? lease != null && lease.isHeld() : LockAdapter.super.isHeld(name, owner);
    }

    @Override
    public void unlock(String name, String owner) {
        Objects.requireNonNull(leases.remove(owner)).close();
    }

    @Override
    public void close() {
        client.close();
    }
}
