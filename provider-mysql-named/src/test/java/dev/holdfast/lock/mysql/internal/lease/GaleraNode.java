package dev.holdfast.lock.mysql.internal.lease;

import dev.holdfast.lock.tck.ServerNode;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.testing.GaleraCluster;
import java.util.Optional;
import java.util.Set;

/**
 * Ends a fault only when the cluster is whole again. An evicted node needs seconds to rejoin, and the next check expects
 * every node to work.
 *
 * @param faulty the nodes of the cluster that are killed, paused or isolated
 */
record GaleraNode(Node node, GaleraCluster cluster, Set<Node> faulty) implements ServerNode {
    @Override
    public void kill() {
        faulty.add(node);
        node.kill();
    }

    @Override
    public void restart() throws Exception {
        node.restart();
        healed();
    }

    @Override
    public void pause() {
        faulty.add(node);
        node.pause();
    }

    @Override
    public void resume() throws Exception {
        node.resume();
        healed();
    }

    @Override
    public void isolate() {
        faulty.add(node);
        node.isolate();
    }

    @Override
    public void rejoin() throws Exception {
        node.rejoin();
        healed();
    }

    private void healed() throws Exception {
        faulty.remove(node);
        if (faulty.isEmpty()) {
            cluster.awaitAllNodes();
        }
    }

    @Override
    public String name() {
        return node.name();
    }

    @Override
    public boolean answers() {
        return node.answers();
    }

    @Override
    public boolean isIsolated() {
        return node.isIsolated();
    }

    @Override
    public Optional<String> containerImage() {
        return node.containerImage();
    }
}
