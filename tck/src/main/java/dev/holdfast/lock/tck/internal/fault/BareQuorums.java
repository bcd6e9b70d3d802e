package dev.holdfast.lock.tck.internal.fault;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockException;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.tck.MissingHook;
import dev.holdfast.lock.tck.ServerNode;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Parallel;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import dev.holdfast.lock.tck.internal.report.Event;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.IntStream;

/**
 * Holders that reach only a bare quorum of the nodes. A lock that has every vote survives any fault of one node, which
 * hides that the fault has erased a vote.
 *
 * <p>Two holders are cut off from disjoint minorities, so each node is a necessary voter for at least one of them,
 * whichever node an injection hits. Both reach the leader, without which some clients cannot work.
 */
final class BareQuorums {
    /** Lets a client move its connection to another node. */
    private static final Duration RECONNECT_WAIT = Duration.ofSeconds(3);

    /** A library may wait for the unreachable nodes in every call. */
    private static final String ADAPTER_TIMEOUT = "operation-timeout=15s";

    private final CheckContext ctx;
    private final List<TestClient> holders = new ArrayList<>();

    /** Opens the holders, or none if there are fewer than three nodes. */
    BareQuorums(CheckContext ctx) throws Exception {
        this.ctx = ctx;
        List<? extends ServerNode> nodes = ctx.harness().nodes();
        int size = (nodes.size() - 1) / 2;
        if (size == 0) {
            return;
        }
        int leader = Math.max(0, nodes.indexOf(ctx.harness().leader()));
        List<Integer> followers = IntStream.range(0, nodes.size())
                .filter(i -> i != leader)
                .boxed()
                .toList();
        try {
            open(followers.subList(0, size));
            open(followers.subList(size, 2 * size));
        } catch (MissingHook e) {
            ctx.log("no holder has a bare quorum: " + e.getMessage());
        }
        Parallel.forEach(
                ctx.clock(),
                holders,
                holder -> tryAcquire(
                                holder,
                                ctx.requestWithDefaultLease(ctx.newLockName()).waitUpTo(RECONNECT_WAIT))
                        .ifPresent(holder::release));
    }

    private void open(List<Integer> minority) throws Exception {
        TestClient holder = ctx.isAdapter() ? ctx.newClient(ADAPTER_TIMEOUT) : ctx.newLongLivedClient();
        for (int index : minority) {
            holder.route().cutNode(index);
            ctx.events()
                    .add(
                            holder.toString(),
                            Event.Kind.NOTE,
                            "cannot reach " + ctx.harness().nodes().get(index).name());
        }
        holders.add(holder);
    }

    /** Requests one lock for each holder, and returns the grants. A refusal is safe. */
    List<Lease> acquire(Duration lease) throws Exception {
        List<Lease> leases = new CopyOnWriteArrayList<>();
        Parallel.forEach(ctx.clock(), holders, holder -> {
            LockRequest request = ctx.request(ctx.newLockName()).fixedLease(lease);
            tryAcquire(holder, request.waitUpTo(ctx.handoffLimit())).ifPresent(leases::add);
        });
        return leases;
    }

    private static Optional<Lease> tryAcquire(TestClient holder, LockRequest request) throws InterruptedException {
        try {
            return holder.tryAcquire(request);
        } catch (LockException e) {
            return Optional.empty();
        }
    }

    /** Heals the routes and closes the holders. */
    void close() {
        for (TestClient holder : holders) {
            holder.route().mend();
            holder.close();
        }
    }
}
