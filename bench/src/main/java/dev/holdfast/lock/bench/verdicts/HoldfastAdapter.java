package dev.holdfast.lock.bench.verdicts;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.tck.LockAdapter;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;

/** Holdfast's client, in the same mode as the other locks on its server: with a fixed lease, or with a session. */
final class HoldfastAdapter implements LockAdapter {
    private final LockClient client;
    private final Server server;
    private final boolean asksLease;
    private final Map<String, Lease> leases = new ConcurrentHashMap<>();

    HoldfastAdapter(InetSocketAddress address, String server) {
        this.server = Server.valueOf(server);
        client = LockProviders.open(uri(LockOptions.show(address), this.server));
        asksLease = true;
    }

    /** Uses Redis Sentinel. Holders rely on their leases, because the notice of a failover only races with a rival. */
    HoldfastAdapter(String sentinelUri) {
        server = Server.REDIS;
        client = LockProviders.open(sentinelUri);
        asksLease = false;
    }

    private static String uri(String host, Server server) {
        return switch (server) {
            case REDIS -> "redis://" + host;
            case POSTGRESQL -> "postgresql://postgres:" + Server.PASSWORD + "@" + host + "/postgres";
            case ZOOKEEPER -> "zookeeper://" + host + "?session-timeout=" + Subject.SESSION.toSeconds() + "s";
        };
    }

    @Override
    public boolean tryLock(String name, String owner, Duration lease) throws InterruptedException {
        LockRequest request = LockRequest.of(name);
        Optional<Lease> granted = client.tryAcquire(server == Server.ZOOKEEPER ? request : request.fixedLease(lease));
        granted.ifPresent(held -> leases.put(owner, held));
        return granted.isPresent();
    }

    @Override
    public long token(String name, String owner) {
        return Objects.requireNonNull(leases.get(owner)).token();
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
