package dev.holdfast.lock.bench.verdicts;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import com.hazelcast.client.HazelcastClient;
import com.hazelcast.client.config.ClientConfig;
import com.hazelcast.client.config.RoutingMode;
import com.hazelcast.config.Config;
import com.hazelcast.config.NetworkConfig;
import com.hazelcast.core.Hazelcast;
import com.hazelcast.core.HazelcastInstance;
import com.hazelcast.map.IMap;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.tck.LockAdapter;
import java.net.InetSocketAddress;
import java.time.Duration;

/** Hazelcast's {@code IMap.tryLock} with a lease. */
final class HazelcastAdapter implements LockAdapter {
    private final HazelcastInstance client;
    private final IMap<String, String> locks;

    HazelcastAdapter(InetSocketAddress server) {
        ClientConfig config = new ClientConfig().setProperty("hazelcast.logging.type", "none");
        config.getNetworkConfig().addAddress(LockOptions.show(server));
        config.getNetworkConfig().getAutoDetectionConfig().setEnabled(false);
        // The default mode connects to the member's own address, and so leaves the TCK's proxy.
        config.getNetworkConfig().getClusterRoutingConfig().setRoutingMode(RoutingMode.SINGLE_MEMBER);
        client = HazelcastClient.newHazelcastClient(config);
        locks = client.getMap("locks");
    }

    /** Starts a member in this JVM. The member listens only on loopback, and contacts no other host. */
    static HazelcastInstance startMember() {
        Config config = new Config()
                .setProperty("hazelcast.logging.type", "none")
                .setProperty("hazelcast.phone.home.enabled", "false")
                .setProperty("hazelcast.socket.bind.any", "false");
        NetworkConfig network = config.getNetworkConfig().setPort(0);
        network.getInterfaces().setEnabled(true).addInterface("127.0.0.1");
        network.getJoin().getAutoDetectionConfig().setEnabled(false);
        network.getJoin().getMulticastConfig().setEnabled(false);
        return Hazelcast.newHazelcastInstance(config);
    }

    static InetSocketAddress address(HazelcastInstance member) {
        return (InetSocketAddress) member.getLocalEndpoint().getSocketAddress();
    }

    @Override
    public boolean tryLock(String name, String owner, Duration lease) throws InterruptedException {
        return locks.tryLock(name, 0, MILLISECONDS, lease.toMillis(), MILLISECONDS);
    }

    @Override
    public void unlock(String name, String owner) {
        locks.unlock(name);
    }

    @Override
    public void close() {
        client.shutdown();
    }
}
