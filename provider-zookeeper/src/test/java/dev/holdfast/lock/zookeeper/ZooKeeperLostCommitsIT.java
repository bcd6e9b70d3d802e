package dev.holdfast.lock.zookeeper;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.Safety;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Makes servers with known bugs lose commits, and tests that their clients do not claim what then breaks. */
@Tag("full")
@Timeout(240)
class ZooKeeperLostCommitsIT {
    private static final String WITH_GAP = "3.9.3";
    private static final String WITH_EARLY_EPOCH = "3.8.4";
    private static final LockRequest HELD = LockRequest.of("held");
    private static final LockRequest RELEASED = LockRequest.of("released");

    /** ZOOKEEPER-4925. Server 4 stops before the gap, and at most two servers are down at a time. */
    @Test
    void gapInTheHistoryOfFiveServers(@TempDir Path directory) throws Exception {
        try (OldEnsemble ensemble = new OldEnsemble(directory, 5)) {
            ensemble.start(WITH_GAP, 1, 2, 3);
            ensemble.start(WITH_GAP, 4, 5);
            ensemble.awaitLeader(3);
            Contenders contenders = new Contenders(ensemble, 1);
            write(ensemble, 4);
            ensemble.kill(4);
            write(ensemble, 5);
            ensemble.kill(5);

            contenders.act();
            ensemble.start(WITH_GAP, 5);
            write(ensemble, 5);
            ensemble.kill(3);
            ensemble.awaitLeader(5);
            ensemble.start(WITH_GAP, 4);

            contenders.assertEveryPropertyBreaksUnclaimed(ensemble.open(4));
        }
    }

    /** ZOOKEEPER-4925. The last commit of server 1 lies in the gap, so server 3 makes it truncate its log. */
    @Test
    void gapInTheHistoryOfThreeServers(@TempDir Path directory) throws Exception {
        try (OldEnsemble ensemble = new OldEnsemble(directory, 3)) {
            ensemble.start(WITH_GAP, 1, 2);
            ensemble.start(WITH_GAP, 3);
            ensemble.awaitLeader(2);
            Contenders contenders = new Contenders(ensemble, 2);
            write(ensemble, 3);
            ensemble.kill(3);

            contenders.act();
            ensemble.start(WITH_GAP, 3);
            ensemble.kill(1);
            write(ensemble, 3);
            ensemble.kill(2);
            ensemble.start(WITH_GAP, 1);
            ensemble.awaitLeader(3);
            ensemble.start(WITH_GAP, 2);

            contenders.assertEveryPropertyBreaksUnclaimed(ensemble.open(1));
        }
    }

    /** ZOOKEEPER-4785. Server 3 stores the new epoch without the commits, and wins the next election with it. */
    @Test
    void crashOfAFollowerThatHasNotLoggedItsCatchUp(@TempDir Path directory) throws Exception {
        try (OldEnsemble ensemble = new OldEnsemble(directory, 3)) {
            ensemble.start(WITH_EARLY_EPOCH, 1, 2);
            ensemble.start(WITH_EARLY_EPOCH, 3);
            ensemble.awaitLeader(2);
            LockClient holder = ensemble.open(2);
            write(ensemble, 3);
            ensemble.kill(3);
            Lease held = holder.acquire(HELD);

            ensemble.kill(1, 2);
            ensemble.launch(WITH_EARLY_EPOCH, 3, OldServer.Log.STALLED);
            ensemble.start(WITH_EARLY_EPOCH, 2);
            ensemble.awaitLeader(2);
            ensemble.kill(2, 3);
            ensemble.start(WITH_EARLY_EPOCH, 1, 3);

            Lease second = ensemble.open(1, 3).tryAcquire(HELD).orElseThrow();
            assertThat(held.isHeld()).isTrue();
            assertThat(second.token()).isGreaterThan(held.token());
            assertThat(holder.guarantees().exclusion()).doesNotContain(Fault.SERVER_RESTART, Fault.POWER_LOSS);
            assertThat(holder.guarantees().safety()).isEqualTo(Safety.CORRECTNESS);
        }
    }

    @Test
    void oneFollowerWithTheGapLowersTheGuaranteesAtOpen(@TempDir Path directory) throws Exception {
        try (OldEnsemble ensemble = new OldEnsemble(directory, 3)) {
            ensemble.start(WITH_EARLY_EPOCH, 1, 2);
            ensemble.start(WITH_GAP, 3);

            assertThat(ensemble.open(1, 2).guarantees().safety()).isEqualTo(Safety.CORRECTNESS);
            assertThat(ensemble.open(1, 2, 3).guarantees().safety()).isEqualTo(Safety.EFFICIENCY);
        }
    }

    /** Commits a transaction that this server has applied on return: the start of a session. */
    private static void write(OldEnsemble ensemble, int server) {
        ensemble.open(server);
    }

    /** Three clients whose actions fall into the gap. */
    private static final class Contenders {
        private final LockClient holder;
        private final LockClient waiter;
        private final LockClient leaver;
        private final CompletableFuture<Lease> held = new CompletableFuture<>();
        private final CompletableFuture<Lease> awaited = new CompletableFuture<>();

        /** Creates the parent znodes of both locks, and takes one lock. */
        Contenders(OldEnsemble ensemble, int server) throws InterruptedException {
            holder = ensemble.open(server);
            waiter = ensemble.open(server);
            leaver = ensemble.open(server);
            holder.acquire(HELD).close();
            assertThat(leaver.acquire(RELEASED).isHeld()).isTrue();
        }

        /** Takes one lock, queues a waiter for it, and frees the other lock. */
        void act() throws Exception {
            held.complete(holder.acquire(HELD));
            var unused = Background.start(() -> awaited.complete(waiter.acquire(HELD.waitUpTo(Duration.ofMinutes(3)))));
            Wait.until(
                    "the waiter is queued",
                    () -> holder.inspect(HELD.name())
                                    .orElseThrow()
                                    .waiters()
                                    .orElseThrow()
                                    .size()
                            == 1);
            leaver.close();
            Wait.until("the other lock is free", () -> isFree(holder, RELEASED));
        }

        private static boolean isFree(LockClient client, LockRequest lock) throws InterruptedException {
            return client.inspect(lock.name()).orElseThrow().holder().isEmpty();
        }

        /** Checks the outcome with a rival whose server lacks the commits of the gap. */
        void assertEveryPropertyBreaksUnclaimed(LockClient rival) throws Exception {
            Lease second = rival.tryAcquire(HELD).orElseThrow();
            assertThat(held.join().isHeld()).as("the first holder's lease").isTrue();

            second.close();
            held.join().close();
            assertThat(awaited.get(60, TimeUnit.SECONDS).token())
                    .as("the token of the next grant")
                    .isLessThan(second.token());

            assertThat(isFree(holder, RELEASED)).isTrue();
            assertThat(rival.tryAcquire(RELEASED))
                    .as("a grant of the free lock")
                    .isEmpty();

            for (Property property : Property.values()) {
                assertThat(holder.guarantees().faults(property))
                        .as("the claims for %s", property)
                        .doesNotContain(Fault.SERVER_RESTART, Fault.POWER_LOSS, Fault.NODE_LOSS, Fault.NODE_PARTITION);
            }
        }
    }
}
