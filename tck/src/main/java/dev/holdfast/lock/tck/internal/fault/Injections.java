package dev.holdfast.lock.tck.internal.fault;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.Injection;
import dev.holdfast.lock.tck.ServerNode;
import dev.holdfast.lock.tck.internal.fixture.TestClock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** Builds the default server fault injections from the hooks of {@link ServerNode}. */
public final class Injections {
    /** Longer than any lease that a check uses. */
    private static final Duration JUMP = Duration.ofHours(1);

    private Injections() {}

    public static List<Injection> of(Harness harness, TestClock clock, Fault fault) throws Exception {
        List<ServerNode> nodes = NodeSelection.leaderFirst(harness, clock);
        List<List<ServerNode>> targetSets = switch (fault) {
            case SERVER_RESTART, POWER_LOSS -> NodeSelection.oneByOneAndAll(nodes);
            case BACKUP_RESTORE -> List.of(nodes);
            case EMPTY_RESTART -> List.of(nodes.subList(0, 1));
            case CLOCK_JUMP -> NodeSelection.oneByOne(nodes);
            case NODE_LOSS -> NodeSelection.minoritiesWithEachNode(nodes);
            case NODE_PARTITION -> NodeSelection.minorities(nodes);
            default -> List.of();
        };
        List<Injection> injections = new ArrayList<>();
        for (List<ServerNode> targets : targetSets) {
            switch (fault) {
                case SERVER_RESTART -> injections.add(new NodeRestart(clock, targets, NodeRestart.Disk.INTACT));
                case POWER_LOSS ->
                    injections.add(new NodeRestart(clock, targets, NodeRestart.Disk.UNSYNCED_WRITES_LOST));
                case BACKUP_RESTORE -> injections.add(new BackupRestore(clock, targets));
                case EMPTY_RESTART -> injections.add(new NodeRestart(clock, targets, NodeRestart.Disk.EMPTY));
                case CLOCK_JUMP -> {
                    injections.add(new ClockJump(targets.get(0), JUMP));
                    injections.add(new ClockJump(targets.get(0), JUMP.negated()));
                }
                case NODE_LOSS -> injections.add(new NodeLoss(clock, targets));
                case NODE_PARTITION -> injections.add(new NodePartition(targets));
                default -> throw new AssertionError(fault);
            }
        }
        return injections;
    }
}
