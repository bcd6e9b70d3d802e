package dev.holdfast.lock.tck.internal.fault;

import dev.holdfast.lock.tck.Injection;
import dev.holdfast.lock.tck.ServerNode;
import dev.holdfast.lock.tck.internal.fixture.Hooks;
import dev.holdfast.lock.tck.internal.fixture.Parallel;
import dev.holdfast.lock.tck.internal.fixture.TestClock;
import java.util.List;
import java.util.concurrent.Callable;

/** Kills nodes and restarts them. */
final class NodeRestart implements Injection {
    /** What the disk contains after the restart. */
    enum Disk {
        INTACT("killed and restarted"),
        UNSYNCED_WRITES_LOST("powered off and restarted"),
        EMPTY("killed and restarted with an empty disk");

        private final String text;

        Disk(String text) {
            this.text = text;
        }
    }

    private final TestClock clock;
    private final List<ServerNode> nodes;
    private final Disk disk;
    private boolean down;
    private boolean restarted;

    NodeRestart(TestClock clock, List<ServerNode> nodes, Disk disk) {
        this.clock = clock;
        this.nodes = nodes;
        this.disk = disk;
    }

    @Override
    public String name() {
        return NodeSelection.names(nodes) + (nodes.size() == 1 ? " is " : " are ") + disk.text;
    }

    @Override
    public void strike(Callable<?> last) throws Exception {
        Hooks.require(ServerNode.class, "restart", nodes);
        last.call();
        for (ServerNode node : nodes) {
            if (disk == Disk.UNSYNCED_WRITES_LOST) {
                node.losePower();
            } else {
                node.kill();
            }
        }
        if (last instanceof GrantsInFlight.LastWrites writes) {
            // A client that retries might not notice a quick restart.
            writes.endCalls().run();
        }
        down = nodes.stream().noneMatch(ServerNode::answers);
        if (down) {
            Parallel.forEach(clock, nodes, disk == Disk.EMPTY ? ServerNode::restartEmpty : ServerNode::restart);
            restarted = true;
        }
    }

    /** Restarts the nodes that are still down because the injection ended early, for example at a missing hook. */
    @Override
    public void heal() throws Exception {
        if (!restarted) {
            new NodeLoss(clock, nodes).heal();
        }
    }

    @Override
    public boolean hasStruck() throws Exception {
        if (!down) {
            return false;
        }
        for (ServerNode node : nodes) {
            if (disk == Disk.UNSYNCED_WRITES_LOST && !node.hasLostUnsynced()) {
                return false;
            }
        }
        return true;
    }
}
