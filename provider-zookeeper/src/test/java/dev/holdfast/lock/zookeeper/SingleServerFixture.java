package dev.holdfast.lock.zookeeper;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.tck.nodes.Link;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.retry.RetryOneTime;

/** Shares one server among the test classes, and opens clients whose sessions outlast a slow machine. */
abstract class SingleServerFixture {
    /** The lease of a request, and the session timeout in tests that wait for a session to expire. */
    static final Duration SESSION = Duration.ofSeconds(3);

    static final LockRequest ANY = LockRequest.of("any").lease(SESSION);
    private static final AtomicInteger NUMBER = new AtomicInteger();

    static final Ensemble server = Ensemble.start(1);

    static String uri(String rest) {
        return "zookeeper://" + server.servers() + rest + (rest.contains("?") ? "&" : "?") + "session-timeout=20s";
    }

    static LockClient open() {
        return open(uri(""));
    }

    static LockClient open(String uri) {
        return LockClient.open(new ZooKeeperLockProvider(), LockOptions.parse(uri));
    }

    static LockClient open(Link link, String options) {
        return open("zookeeper://" + LockOptions.show(link.address()) + "?session-timeout=20s" + options);
    }

    static CuratorFramework curator(int sessionMillis) {
        CuratorFramework curator =
                CuratorFrameworkFactory.newClient(server.servers(), sessionMillis, 2000, new RetryOneTime(100));
        curator.start();
        return curator;
    }

    static LockClient on(CuratorFramework curator) {
        return LockClient.open(
                ZooKeeperLockProvider.on(curator),
                LockOptions.builder("zookeeper")
                        .option("operation-timeout", "1s")
                        .option("close-timeout", "500ms")
                        .build());
    }

    static Link link() {
        return Link.to(() -> server.nodes().get(0).address());
    }

    static LockRequest request(String name) {
        return LockRequest.of(name).lease(SESSION);
    }

    static String name() {
        return "name-" + NUMBER.incrementAndGet();
    }

    static long packets() {
        return metric("zk_packets_received");
    }

    static long metric(String metric) {
        return Ensemble.command(server.nodes().get(0).published(), "mntr")
                .lines()
                .filter(line -> line.startsWith(metric + "\t"))
                .map(line -> Double.valueOf(line.substring(metric.length() + 1)).longValue())
                .findFirst()
                .orElseThrow();
    }

    static int contenders(String name) {
        return server.admin(a -> Ensemble.contenders(a, "/holdfast/" + name)).size();
    }
}
