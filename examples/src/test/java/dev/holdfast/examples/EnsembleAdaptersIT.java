package dev.holdfast.examples;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.tck.AdapterTck;
import dev.holdfast.lock.tck.LockAdapter;
import dev.holdfast.lock.tck.nodes.Servers;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooKeeper;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.parallel.Isolated;

/** Runs session locks on three ZooKeeper servers, whose leader dies during an unlock. */
@Tag("full")
@Timeout(400)
@Isolated("selects checks with a system property")
class EnsembleAdaptersIT {
    private static final String ONLY = "holdfast.tck.only";
    private static final Duration SESSION = Duration.ofSeconds(8);

    private static Servers ensemble;

    @BeforeAll
    static void start() {
        ensemble = Servers.zooKeeper(3);
        System.setProperty(ONLY, "G4_waitersAreServedWhileAMinorityIsDown");
    }

    @AfterAll
    static void stop() {
        System.clearProperty(ONLY);
        ensemble.close();
    }

    @Test
    void recipeThatDoesNotRepeatItsUnlockFailsNodeLossTolerance() {
        assertThatThrownBy(
                        AdapterTck.of("recipe", ensemble.nodes(), Recipe.class).session(SESSION)::verify)
                .hasMessageContainingAll("Node-loss tolerance: FAILED", "unlocked it as the fault began");
    }

    @Test
    void curatorPasses() throws Exception {
        assertThat(AdapterTck.of("curator", ensemble.nodes(), Curator.class)
                        .session(SESSION)
                        .verify())
                .contains("Node-loss tolerance: not tested (1 check passed");
    }

    static final class Curator extends SessionAdapterIT.CuratorAdapter {
        Curator(List<InetSocketAddress> servers) {
            super(servers, SESSION);
        }
    }

    /** The holder has the ephemeral child with the lowest sequence number. */
    static final class Recipe implements LockAdapter {
        private final ZooKeeper zooKeeper;
        private final Map<String, String> nodes = new ConcurrentHashMap<>();

        Recipe(List<InetSocketAddress> servers) throws IOException {
            zooKeeper = new ZooKeeper(SessionAdapterIT.connectString(servers), (int) SESSION.toMillis(), event -> {});
        }

        @Override
        public boolean tryLock(String name, String owner, Duration lease) throws Exception {
            String parent = "/" + name;
            try {
                zooKeeper.create(parent, new byte[0], ZooDefs.Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT);
            } catch (KeeperException.NodeExistsException e) {
                // The lock was used before.
            }
            String node = zooKeeper.create(
                    parent + "/lock-", new byte[0], ZooDefs.Ids.OPEN_ACL_UNSAFE, CreateMode.EPHEMERAL_SEQUENTIAL);
            nodes.put(owner, node);
            if (node.endsWith(Collections.min(zooKeeper.getChildren(parent, false)))) {
                return true;
            }
            unlock(name, owner);
            return false;
        }

        @Override
        public void unlock(String name, String owner) throws Exception {
            zooKeeper.delete(nodes.remove(owner), -1);
        }

        @Override
        public void close() throws InterruptedException {
            zooKeeper.close();
        }
    }
}
