package dev.holdfast.lock.zookeeper;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.tck.internal.fixture.HostileNames;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.retry.RetryOneTime;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.ZKUtil;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests that special characters in a lock name cannot affect other znodes. */
@Timeout(120)
class ZooKeeperHostileNamesIT {
    @Test
    void everyNameCreatesOneLockAndNoOtherNode() throws Exception {
        try (Ensemble server = Ensemble.start(1);
                CuratorFramework admin =
                        CuratorFrameworkFactory.newClient(server.servers(), 4000, 2000, new RetryOneTime(100));
                LockClient a = open(server);
                LockClient b = open(server)) {
            admin.start();
            for (String canary : List.of("/x", "/canary/x", "/app/x")) {
                admin.create().creatingParentsIfNeeded().forPath(canary);
            }
            Set<String> before = others(admin);
            for (String name : HostileNames.all()) {
                Lease held = a.acquire(request(name));
                assertThat(b.tryAcquire(request(name))).as(name).isEmpty();
                assertThat(contenders(admin)).as(name).hasSize(1);
                assertThat(held.release()).as(name).isEqualTo(ReleaseOutcome.RELEASED);
                assertThat(contenders(admin)).as(name).isEmpty();
                b.acquire(request(name)).close();
            }
            assertThat(others(admin)).isEqualTo(before);
        }
    }

    private static LockRequest request(String name) {
        return LockRequest.of(name).lease(Duration.ofSeconds(4));
    }

    private static LockClient open(Ensemble server) {
        return LockClient.open(
                new ZooKeeperLockProvider(),
                LockOptions.parse("zookeeper://" + server.servers() + "/app?session-timeout=4s"));
    }

    /** Returns all znodes outside the namespace. */
    private static Set<String> others(CuratorFramework admin) throws Exception {
        Set<String> nodes = nodes(admin);
        nodes.removeIf(node -> node.startsWith("/app/holdfast"));
        return nodes;
    }

    /** Returns the children of all locks' parent znodes. */
    private static Set<String> contenders(CuratorFramework admin) throws Exception {
        Set<String> nodes = nodes(admin);
        nodes.removeIf(node -> !node.matches("/app/holdfast/[^/]+/[^/]+"));
        assertThat(nodes(admin)).noneMatch(node -> node.matches("/app/holdfast/[^/]+/[^/]+/.*"));
        return nodes;
    }

    private static Set<String> nodes(CuratorFramework admin) throws Exception {
        Set<String> found = null;
        while (found == null) {
            try {
                found = new TreeSet<>(
                        ZKUtil.listSubTreeBFS(admin.getZookeeperClient().getZooKeeper(), "/"));
            } catch (KeeperException.NoNodeException e) {
                // The server has removed an empty parent during the traversal.
                found = null;
            }
        }
        return found;
    }
}
