package dev.holdfast.lock.tck.internal.fault;

import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.MissingHook;
import dev.holdfast.lock.tck.ServerNode;
import dev.holdfast.lock.tck.internal.catalog.Profile;
import dev.holdfast.lock.tck.internal.fixture.TestClock;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;

/** Chooses the nodes that a fault targets. */
public final class NodeSelection {
    private NodeSelection() {}

    /** Returns the nodes of the harness, or all its servers as one node if it lists none. */
    public static List<ServerNode> nodes(Harness harness, TestClock clock) {
        return harness.nodes().isEmpty() ? List.of(new WholeServer(harness, clock)) : List.copyOf(harness.nodes());
    }

    /** Returns the nodes for the default implementation of a hook, or throws {@link MissingHook} if there are none. */
    public static List<ServerNode> required(Harness harness, String hook) {
        if (harness.nodes().isEmpty()) {
            throw new MissingHook(hook);
        }
        return List.copyOf(harness.nodes());
    }

    public static List<ServerNode> leaderFirst(Harness harness, TestClock clock) throws Exception {
        List<ServerNode> nodes = new ArrayList<>(nodes(harness, clock));
        if (nodes.size() > 1) {
            ServerNode leader = harness.leader();
            nodes.remove(leader);
            nodes.add(0, leader);
        }
        return nodes;
    }

    /** Returns each node (only the leader in the quick profile), followed by all nodes together. */
    static List<List<ServerNode>> oneByOneAndAll(List<ServerNode> nodes) {
        List<List<ServerNode>> all = oneByOne(nodes);
        if (nodes.size() > 1) {
            all.add(nodes);
        }
        return all;
    }

    static List<List<ServerNode>> oneByOne(List<ServerNode> nodes) {
        return nodes.stream()
                .limit(Profile.current().rounds(1, nodes.size()))
                .map(List::of)
                .collect(Collectors.toCollection(ArrayList::new));
    }

    /**
     * Returns the largest minorities: all of them in the full profile, otherwise one with the leader and one without.
     */
    public static List<List<ServerNode>> minorities(List<ServerNode> nodes) {
        int size = (nodes.size() - 1) / 2;
        List<List<ServerNode>> all = new ArrayList<>();
        if (size == 0) {
            return all;
        }
        if (Profile.current() == Profile.FULL) {
            for (int mask = 0; mask < 1 << nodes.size(); mask++) {
                if (Integer.bitCount(mask) == size) {
                    List<ServerNode> minority = new ArrayList<>();
                    for (int i = 0; i < nodes.size(); i++) {
                        if ((mask >> i & 1) == 1) {
                            minority.add(nodes.get(i));
                        }
                    }
                    all.add(minority);
                }
            }
            return all;
        }
        all.add(nodes.subList(0, size));
        all.add(nodes.subList(size, 2 * size));
        return all;
    }

    /** Adds each node that {@link #minorities} spares, because a lock may depend on one particular node. */
    static List<List<ServerNode>> minoritiesWithEachNode(List<ServerNode> nodes) {
        List<List<ServerNode>> all = minorities(nodes);
        for (ServerNode node : nodes) {
            if (!all.isEmpty() && all.stream().noneMatch(minority -> minority.contains(node))) {
                all.add(List.of(node));
            }
        }
        return all;
    }

    static String names(List<ServerNode> nodes) {
        return nodes.stream().map(ServerNode::name).collect(Collectors.joining(" and "));
    }
}
