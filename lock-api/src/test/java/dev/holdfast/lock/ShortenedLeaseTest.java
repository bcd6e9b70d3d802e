package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.HoldState;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests how a release within the minimum hold time shortens the lease. A cut link stands for a killed process. */
class ShortenedLeaseTest extends VirtualTimeTestBase {
    private static final LockRequest JOB = X.holdAtLeast(s(25)).lease(s(600));

    private final AtomicInteger shortenings = new AtomicInteger();
    private final long start = time.nanoTime();

    @BeforeEach
    void countShorteningsAndDelayRenewals() {
        provider.shortensLeases = true;
        provider.hold = granted -> new ScriptedProvider.ScriptedHold(granted) {
            @Override
            public boolean expireAfter(Duration remaining, long deadline)
                    throws BackendException, InterruptedException {
                shortenings.incrementAndGet();
                return granted.expireAfter(remaining, deadline);
            }

            @Override
            public HoldState renew(Duration lease, long deadline) throws BackendException, InterruptedException {
                time.sleep(ms(500));
                return granted.renew(lease, deadline);
            }
        };
    }

    private Duration killAndAwaitTheLock() throws InterruptedException {
        time.sleep(s(1));
        link.cut();
        return awaitTheLock();
    }

    private Duration awaitTheLock() throws InterruptedException {
        try (LockClient other = other()) {
            return other.call(X.waitForever(), lease -> since(start));
        }
    }

    @Test
    void theLockOfAKilledProcessEndsJustAfterItsMinimumHold() throws Exception {
        timed(() -> {
            try (LockClient client = plain(link)) {
                client.acquire(JOB).close();
                assertThat(killAndAwaitTheLock()).isBetween(s(25), s(26));
            }
        });
    }

    @Test
    void aLiveProcessShortensOnceAndReleasesOnTime() throws Exception {
        timed(() -> {
            try (LockClient client = open()) {
                client.acquire(JOB).close();
                assertThat(awaitTheLock()).isEqualTo(s(25));
            }
        });
        assertThat(shortenings).hasValue(1);
        assertThat(warnings).isEmpty();
    }

    @Test
    void aFailedRequestIsRepeated() throws Exception {
        timed(() -> {
            try (LockClient client = open()) {
                client.run(JOB, lease -> link.cut());
                time.sleep(s(1));
                link.mend();
                time.sleep(s(10));
                assertThat(killAndAwaitTheLock()).isBetween(s(25), s(26));
            }
        });
    }

    @Test
    void aRenewalInFlightDoesNotRestoreTheLease() throws Exception {
        timed(() -> {
            try (LockClient client = open()) {
                client.run(JOB.lease(s(60)), lease -> time.sleep(ms(20_100)));
                assertThat(killAndAwaitTheLock()).isBetween(s(25), s(26));
            }
        });
    }

    @Test
    void aReleaseAfterTheShortenedLeaseIsNoLoss() throws Exception {
        timed(() -> {
            try (LockClient client = open()) {
                Lease lease = client.acquire(JOB);
                lease.close();
                time.sleep(s(24));
                link.delay(ms(800));
                assertThat(awaitTheLock()).isEqualTo(ms(25_500));
                time.sleep(s(5));
                assertThat(lease.state()).isEqualTo(LeaseState.RELEASED);
            }
        });
        assertThat(warnings).isEmpty();
    }

    @Test
    void theNextHolderOfARevokedLockKeepsItsLease() throws Exception {
        timed(() -> {
            try (LockClient client = open();
                    LockClient other = other()) {
                Lease revoked = client.acquire(JOB);
                server.revoke("holdfast", "x");
                other.run(X.fixedLease(s(100)), lease -> {
                    revoked.close();
                    time.sleep(s(90));
                    assertThat(server.isHeld("holdfast", "x")).isTrue();
                });
            }
        });
        assertThat(shortenings).hasValue(1);
        assertThat(warnings).singleElement().asString().contains("was lost");
    }

    @Test
    void aLeaseThatEndsWithTheMinimumHoldNeedsNoRequest() throws Exception {
        timed(() -> {
            try (LockClient client = open()) {
                client.acquire(X.holdAtLeast(s(30))).close();
                assertThat(awaitTheLock()).isEqualTo(s(30));
                assertThat(shortenings).hasValue(0);
            }
        });
    }

    @Test
    void aBackendThatHasNotOptedInKeepsItsLease() throws Exception {
        provider.shortensLeases = false;
        timed(() -> {
            try (LockClient client = open()) {
                client.acquire(JOB).close();
                assertThat(killAndAwaitTheLock()).isEqualTo(s(600));
                assertThat(shortenings).hasValue(0);
            }
        });
    }
}
