package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.HoldState;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Backends whose sessions may expire sooner than the requested lease. */
@Timeout(120)
class ShortSessionTest extends VirtualTimeTestBase {
    private final AtomicInteger renewals = new AtomicInteger();
    private volatile boolean responding = true;

    private void useTwoSecondSessions() {
        provider.certain = s(2);
        provider.hold = granted -> new ScriptedProvider.ScriptedHold(granted) {
            @Override
            public HoldState renew(Duration lease, long deadline) throws BackendException, InterruptedException {
                renewals.incrementAndGet();
                if (!responding) {
                    throw new BackendException(BackendException.Kind.UNCLEAR, "timed out", null);
                }
                return super.renew(lease, deadline);
            }
        };
    }

    @Test
    void validityIsLimitedToTheSessionAndRenewalsComeInTime() throws Exception {
        useTwoSecondSessions();
        timed(() -> {
            try (LockClient client = open();
                    Lease lease = client.acquire(LockRequest.of("x").lease(s(30)))) {
                assertThat(lease.duration()).isEqualTo(s(30));
                assertThat(lease.remaining()).isEqualTo(s(2).minusMillis(22));
                time.sleep(s(20));
                assertThat(lease.isHeld()).isTrue();
                assertThat(renewals.get()).isBetween(25, 35);
                responding = false;
                time.sleep(s(2));
                assertThat(lease.isHeld()).isFalse();
            }
        });
    }

    @Test
    void aFixedLeaseIsKeptUntilItsEndAndLostThen() throws Exception {
        useTwoSecondSessions();
        timed(() -> {
            try (LockClient client = open()) {
                Lease lease = client.acquire(LockRequest.of("x").fixedLease(s(10)));
                List<LeaseLoss> losses = new ArrayList<>();
                lease.onLost(losses::add);
                assertThat(lease.remaining()).isEqualTo(s(2).minusMillis(22));
                time.sleep(ms(9_890));
                assertThat(lease.isHeld()).isTrue();
                time.sleep(ms(10));
                assertThat(lease.isHeld()).isFalse();
                time.sleep(ms(1));
                assertThat(losses)
                        .containsExactly(new LeaseLoss(LeaseLoss.Cause.EXPIRED, "the fixed lease of 10 s has ended"));
            }
        });
    }

    @Test
    void anUnconfirmedFixedLeaseExpiresWithTheSession() throws Exception {
        useTwoSecondSessions();
        timed(() -> {
            try (LockClient client = open()) {
                Lease lease = client.acquire(LockRequest.of("x").fixedLease(s(10)));
                CompletableFuture<LeaseLoss> loss = new CompletableFuture<>();
                lease.onLost(loss::complete);
                responding = false;
                time.sleep(s(2));
                assertThat(lease.isHeld()).isFalse();
                assertThat(loss.join())
                        .isEqualTo(new LeaseLoss(
                                LeaseLoss.Cause.EXPIRED,
                                "no renewal was confirmed in time; the last renewal failed: timed out"));
            }
        });
    }

    @Test
    void aShortFixedLeaseIsOnlyChecked() throws Exception {
        useTwoSecondSessions();
        timed(() -> {
            try (LockClient client = open()) {
                Lease lease = client.acquire(LockRequest.of("x").fixedLease(ms(1500)));
                time.sleep(s(2));
                assertThat(lease.isHeld()).isFalse();
                assertThat(renewals).hasValue(0);
            }
        });
    }
}
