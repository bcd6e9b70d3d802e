package dev.holdfast.lock.zookeeper;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseLoss;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.tck.internal.catalog.Profile;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests an ensemble of three that loses servers. */
@Timeout(150)
@Tag("full")
class ZooKeeperNodeLossIT extends EnsembleFixture {
    @Test
    void holderKeepsItsLockThroughTheLossOfAnyServer() throws Exception {
        Duration session = Duration.ofSeconds(9);
        LockRequest request = LockRequest.of("kept").lease(session);
        List<LeaseLoss> losses = new CopyOnWriteArrayList<>();
        try (LockClient a = Ensemble.open(ensemble.servers(), session);
                LockClient b = Ensemble.open(ensemble.servers(), session)) {
            long token = 0;
            Node leader = ensemble.leader();
            List<Node> nodes = new ArrayList<>(ensemble.nodes());
            nodes.remove(leader);
            nodes.add(0, leader);
            LockClient holder = a;
            LockClient waiter = b;
            for (Node lost : nodes.subList(0, Profile.current().rounds(1, nodes.size()))) {
                Lease held = holder.acquire(request);
                held.onLost(losses::add);
                assertThat(held.token()).isGreaterThan(token);
                token = held.token();
                LockClient next = waiter;
                CompletableFuture<Lease> waiting =
                        Background.start(() -> next.acquire(request.waitUpTo(Duration.ofSeconds(60))));
                Wait.until(
                        "the waiter is queued",
                        () -> ensemble.admin(admin ->
                                admin.getChildren("/holdfast/kept", false).size() == 2));
                lost.kill();
                // Outlasts the session timeout, so the lease depends on renewals after the loss.
                long killed = Wait.TIME.nanoTime();
                Wait.until("a session timeout has passed", () -> {
                    assertThat(held.isHeld()).isTrue();
                    assertThat(waiting).isNotDone();
                    return Wait.since(killed).compareTo(session) >= 0;
                });
                held.close();
                Lease granted = waiting.get(20, TimeUnit.SECONDS);
                assertThat(granted.token()).isGreaterThan(token);
                token = granted.token();
                granted.close();

                lost.restart();
                LockClient swap = holder;
                holder = waiter;
                waiter = swap;
            }
            assertThat(losses).isEmpty();
        }
    }

    @Test
    void quorumLossIsReportedInTimeAndClientsRecover() throws Exception {
        Duration session = Duration.ofSeconds(6);
        LockRequest request = LockRequest.of("majority").lease(session);
        try (LockClient a = Ensemble.open(ensemble.servers(), session);
                LockClient b = Ensemble.open(ensemble.servers(), session)) {
            Lease held = a.acquire(request);
            long token = held.token();
            List<Node> two = ensemble.nodes().subList(0, 2);
            two.forEach(Node::kill);
            try {
                // Loads the classes of the failure path before the time limits are measured.
                assertThatThrownBy(() -> b.tryAcquire(request)).isInstanceOf(LockUnavailableException.class);
                for (Duration wait : List.of(Duration.ZERO, Duration.ofMillis(300), Duration.ofSeconds(2))) {
                    long from = Wait.TIME.nanoTime();
                    assertThatThrownBy(() -> b.tryAcquire(request.waitUpTo(wait)))
                            .isInstanceOf(LockUnavailableException.class);
                    Duration took = Wait.since(from);
                    Duration limit = wait.isZero() ? Duration.ofSeconds(1) : wait;
                    assertThat(took).isBetween(wait, Wait.limit(from, limit.plusMillis(250)));
                }
            } finally {
                CompletableFuture.allOf(two.stream()
                                .map(node -> CompletableFuture.runAsync(node::restart, Wait.TIME::execute))
                                .toArray(CompletableFuture<?>[]::new))
                        .get(30, TimeUnit.SECONDS);
            }
            held.close();
            try (Lease again = b.acquire(request.waitUpTo(Duration.ofSeconds(20)))) {
                assertThat(again.token()).isGreaterThan(token);
            }
            a.acquire(request).close();
        }
    }
}
