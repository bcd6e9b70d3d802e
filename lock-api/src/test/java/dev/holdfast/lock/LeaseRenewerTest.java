package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.HoldState;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;

/** Scheduling the renewals of many leases. */
class LeaseRenewerTest extends VirtualTimeTestBase {
    /** Near the end of a 30 s lease, retries are less than a second apart. */
    @Test
    void aLeaseSurvivesAnOutageThatEndsInItsLastSecond() throws Exception {
        timed(() -> {
            try (LockClient client = open()) {
                Lease lease = client.acquire(X);
                time.sleep(s(9));
                link.cut();
                time.sleep(lease.remaining().minusMillis(400));
                link.mend();
                time.sleep(s(5));
                assertThat(lease.isHeld()).isTrue();
            }
        });
    }

    @Test
    void hangingChecksOfFixedLeasesDelayNoRenewal() throws Exception {
        provider.hold = granted -> new ScriptedProvider.ScriptedHold(granted) {
            @Override
            public HoldState check(long deadline) throws InterruptedException {
                time.await(new CompletableFuture<>(), deadline);
                return new HoldState.Unknown(new BackendException(BackendException.Kind.UNCLEAR, "timed out", null));
            }
        };
        timed(() -> {
            try (LockClient client = open()) {
                for (int i = 0; i < 100; i++) {
                    assertThat(client.tryAcquire(LockRequest.of("fixed " + i).fixedLease(s(30))))
                            .isPresent();
                }
                Lease renewed = client.acquire(X);
                time.sleep(s(29));
                assertThat(renewed.remaining()).isGreaterThan(s(15));
            }
        });
    }

    /** The renewal of a short lease has a short deadline, which must not apply to others in its batch. */
    @Test
    void aShortLeaseDoesNotShortenTheRenewalDeadlineOfALongOne() throws Exception {
        List<Duration> limits = new CopyOnWriteArrayList<>();
        provider.renewing = (renewals, deadline) -> {
            List<HoldState> states = new ArrayList<>();
            for (var renewal : renewals) {
                if (renewal.lease().equals(s(30))) {
                    limits.add(Duration.ofNanos(deadline - time.nanoTime()));
                }
                states.add(renewal.hold().renew(renewal.lease(), deadline));
            }
            return states;
        };
        timed(() -> {
            try (LockClient client = open()) {
                Lease lease = client.acquire(X);
                Lease shortLease = client.acquire(LockRequest.of("short").lease(s(1)));
                time.sleep(s(60));
                assertThat(lease.isHeld()).isTrue();
                assertThat(shortLease.isHeld()).isTrue();
            }
        });
        assertThat(limits).hasSizeGreaterThan(4).containsOnly(s(2));
    }

    @Test
    void batchesGetMoreTimeOnlyWhileTheServerIsSlow() throws Exception {
        List<Long> limits = new CopyOnWriteArrayList<>();
        provider.renewing = (renewals, deadline) -> {
            Duration limit = Duration.ofNanos(deadline - time.nanoTime());
            limits.add(limit.toSeconds());
            Duration latency = s(limits.size() <= 3 ? 3 : 0);
            if (latency.compareTo(limit) > 0) {
                time.sleep(limit);
                throw new BackendException(BackendException.Kind.UNCLEAR, "timed out", null);
            }
            time.sleep(latency);
            return List.of(renewals.get(0).hold().renew(s(30), deadline));
        };
        timed(() -> {
            try (LockClient client = open()) {
                client.run(X, lease -> time.sleep(s(60)));
            }
        });
        assertThat(limits).startsWith(2L, 8L, 8L, 8L, 2L);
    }
}
