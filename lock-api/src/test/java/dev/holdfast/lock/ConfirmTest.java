package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests {@link LockClient#confirm}. */
class ConfirmTest extends VirtualTimeTestBase {
    private static List<Lease> acquire(LockClient locks, int count) throws InterruptedException {
        List<Lease> leases = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            LockRequest request = LockRequest.of("x" + i);
            leases.add(locks.acquire(i % 2 == 0 ? request : request.fixedLease(s(30))));
        }
        return leases;
    }

    @Test
    void findsTheLossesAmongManyLeasesInOneRoundTrip() throws Exception {
        timed(() -> {
            try (LockClient locks = open()) {
                List<Lease> leases = acquire(locks, 50);
                server.revoke("holdfast", "x48");
                server.revoke("holdfast", "x49");
                link.delay(ms(100));
                long startedAt = time.nanoTime();
                Thread.currentThread().interrupt();

                locks.confirm(leases);

                assertThat(Thread.interrupted()).isTrue();
                assertThat(since(startedAt)).isLessThan(ms(300));
                assertThat(leases)
                        .filteredOn(lease -> !lease.isHeld())
                        .containsExactlyElementsOf(leases.subList(48, 50));
            }
        });
    }

    @Test
    void aSilentServerCostsOneShortWaitAndNoLease() throws Exception {
        timed(() -> {
            try (LockClient locks = open()) {
                List<Lease> leases = acquire(locks, 20);
                server.pause();
                long startedAt = time.nanoTime();
                for (int i = 0; i < 10; i++) {
                    locks.confirm(leases);
                }
                assertThat(since(startedAt)).isEqualTo(s(1));
                assertThat(leases).allMatch(Lease::isHeld);

                server.resume();
                time.sleep(ms(100));
                server.revoke("holdfast", "x0");
                locks.confirm(leases);
                assertThat(leases.get(0).isHeld()).isFalse();
            }
        });
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void afterALongWaitInVainTheWaitsAreShortOnlyOnASharedPool(boolean sharedPool) throws Exception {
        provider.renewsOnSharedPool = sharedPool;
        timed(() -> {
            try (LockClient locks = open();
                    Lease lease = locks.acquire(LockRequest.of("x").lease(s(300)))) {
                link.delay(ms(600));
                List<Duration> waits = new ArrayList<>();
                for (int pause : new int[] {2, 30, 0}) {
                    long startedAt = time.nanoTime();
                    locks.confirm(List.of(lease));
                    waits.add(since(startedAt));
                    time.sleep(s(pause));
                }
                assertThat(waits).containsExactly(s(1), sharedPool ? ms(50) : s(1), s(1));
            }
        });
    }

    @Test
    void theWaitLeavesMostOfAShortLease() throws Exception {
        timed(() -> {
            try (LockClient locks = open();
                    Lease lease = locks.acquire(LockRequest.of("x").maxHold(ms(800)))) {
                server.pause();
                locks.confirm(List.of(lease));
                assertThat(lease.remaining()).isEqualTo(ms(600));
                server.resume();
            }
        });
    }

    @Test
    void aRenewalInFlightIsNoConfirmation() throws Exception {
        timed(() -> {
            try (LockClient locks = open();
                    Lease lease = locks.acquire(LockRequest.of("x"))) {
                link.delay(ms(200));
                // The server has confirmed the scheduled renewal, and its response is on the way.
                time.sleep(ms(10_300));
                server.revoke("holdfast", "x");
                locks.confirm(List.of(lease));
                assertThat(lease.isHeld()).isFalse();
            }
        });
    }
}
