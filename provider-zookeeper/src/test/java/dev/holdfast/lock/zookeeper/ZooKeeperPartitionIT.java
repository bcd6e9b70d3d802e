package dev.holdfast.lock.zookeeper;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.tck.nodes.Link;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLongArray;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests holders that are partitioned from the ensemble, or whose server is. */
@Timeout(150)
@Tag("full")
class ZooKeeperPartitionIT extends EnsembleFixture {
    private static final int LOCKS = 50;

    private static String address(Node node) {
        return LockOptions.show(node.address());
    }

    private interface Step {
        void run() throws Exception;
    }

    @Test
    void partitionedClientLosesItsLeasesBeforeTheNextGrant() throws Exception {
        try (Link link = Link.to(() -> ensemble.follower().address())) {
            assertLossPrecedesNextGrant(
                    "client partitioned",
                    LockOptions.show(link.address()),
                    address(ensemble.leader()),
                    link::hold,
                    link::mend);
        }
    }

    @Test
    void clientOfAPartitionedFollowerLosesItsLeasesBeforeTheNextGrant() throws Exception {
        Node follower = ensemble.follower();
        assertLossPrecedesNextGrant(
                "follower partitioned",
                address(follower),
                address(ensemble.leader()),
                () -> {
                    follower.isolate();
                    assertThat(follower.isIsolated()).isTrue();
                },
                follower::rejoin);
    }

    @Test
    void clientOfAPausedFollowerLosesItsLeasesBeforeTheNextGrant() throws Exception {
        Node follower = ensemble.follower();
        assertLossPrecedesNextGrant(
                "follower paused", address(follower), address(ensemble.leader()), follower::pause, follower::resume);
    }

    private static void assertLossPrecedesNextGrant(
            String scenario, String holderAddress, String waiterAddress, Step inject, Step heal) throws Exception {
        Duration session = Duration.ofSeconds(4);
        AtomicLongArray expiredAt = new AtomicLongArray(LOCKS);
        AtomicLongArray notifiedAt = new AtomicLongArray(LOCKS);
        AtomicLongArray grantedAt = new AtomicLongArray(LOCKS);
        CountDownLatch all = new CountDownLatch(LOCKS);
        List<Throwable> failures = new CopyOnWriteArrayList<>();
        try (LockClient a = Ensemble.open(holderAddress, session);
                LockClient b = Ensemble.open(waiterAddress, session)) {
            List<Lease> leases = new ArrayList<>();
            for (int i = 0; i < LOCKS; i++) {
                int number = i;
                Lease held = a.acquire(LockRequest.of("cut-" + i).lease(session));
                held.onLost(loss -> notifiedAt.set(number, Wait.TIME.nanoTime()));
                leases.add(held);
                Wait.TIME.execute(() -> {
                    try (Lease next = b.acquire(
                            LockRequest.of("cut-" + number).lease(session).waitUpTo(Duration.ofSeconds(30)))) {
                        grantedAt.set(number, Wait.TIME.nanoTime());
                        assertThat(held.isHeld()).isFalse();
                        assertThat(next.token()).isGreaterThan(held.token());
                    } catch (Throwable e) {
                        failures.add(e);
                    } finally {
                        all.countDown();
                    }
                });
            }
            // The leases now depend on renewals, not on their grants.
            Wait.pass(session);
            assertThat(leases).allSatisfy(lease -> assertThat(lease.isHeld()).isTrue());
            inject.run();
            long injectedAt = Wait.TIME.nanoTime();
            try {
                Wait.until("no lease is held", () -> {
                    boolean anyHeld = false;
                    for (int i = 0; i < LOCKS; i++) {
                        if (leases.get(i).isHeld()) {
                            anyHeld = true;
                        } else {
                            expiredAt.compareAndSet(i, 0, Wait.TIME.nanoTime());
                        }
                    }
                    assertThat(Wait.since(injectedAt)).isLessThan(session);
                    return !anyHeld;
                });
                assertThat(all.await(30, TimeUnit.SECONDS)).isTrue();
            } finally {
                heal.run();
            }
            assertThat(failures).isEmpty();
            long[] gaps = new long[LOCKS];
            long[] delays = new long[LOCKS];
            for (int i = 0; i < LOCKS; i++) {
                gaps[i] = Duration.ofNanos(grantedAt.get(i) - expiredAt.get(i)).toMillis();
                delays[i] =
                        Duration.ofNanos(notifiedAt.get(i) - expiredAt.get(i)).toMillis();
            }
            System.out.printf("%s: ms from isHeld() false to the next grant %s%n", scenario, Arrays.toString(gaps));
            System.out.printf("%s: ms from isHeld() false to LOST %s%n", scenario, Arrays.toString(delays));
            assertThat(Arrays.stream(gaps).min().orElseThrow()).isNotNegative();
            if ("full".equals(System.getProperty("holdfast.profile"))) {
                assertThat(Arrays.stream(delays).max().orElseThrow()).isLessThanOrEqualTo(250);
            }
        }
    }
}
