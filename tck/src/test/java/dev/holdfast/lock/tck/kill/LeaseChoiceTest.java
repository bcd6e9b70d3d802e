package dev.holdfast.lock.tck.kill;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchIllegalStateException;

import dev.holdfast.lock.HoldModel;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.tck.DirectRun;
import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.MemoryHarness;
import dev.holdfast.lock.tck.internal.catalog.Profile;
import dev.holdfast.lock.tck.internal.report.CheckResult;
import dev.holdfast.lock.tck.internal.report.ConsoleSummary;
import dev.holdfast.lock.tck.internal.report.Report;
import dev.holdfast.lock.tck.internal.runner.Catalog;
import dev.holdfast.lock.tck.internal.runner.LeaseChoice;
import dev.holdfast.lock.tck.process.History;
import dev.holdfast.lock.tck.process.TakerProcess;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests on virtual time how the TCK chooses a lease, and which checks it repeats. */
@Tag("slow")
class LeaseChoiceTest {
    private static final String RENEWAL = "N1_renewedLeaseIsKept";
    private static final Duration SLOW = Duration.ofMillis(150);

    @TempDir
    Path reports = Path.of("");

    /** A correct backend with delays, which records the short leases that it is asked for. */
    private static class Delayed extends BackendInterceptor {
        final Set<Long> leaseSeconds = ConcurrentHashMap.newKeySet();
        private final Duration acquire;
        private final Duration renewal;

        Delayed(Duration acquire, Duration renewal) {
            this.acquire = acquire;
            this.renewal = renewal;
        }

        @Override
        AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
                throws BackendException, InterruptedException {
            if (attempt.lease().toSeconds() < 10) {
                leaseSeconds.add(attempt.lease().toSeconds());
            }
            sleep(client.time, acquire);
            return super.acquire(client, attempt, deadline);
        }

        @Override
        HoldState renew(Held held, Duration lease, long deadline) throws BackendException, InterruptedException {
            sleep(held.client.time, renewal);
            return super.renew(held, lease, deadline);
        }
    }

    /** On virtual time the TCK chooses a lease only for such a harness. */
    private static class WithoutLease extends MemoryHarness implements LeaseChoice.Adjustable {
        WithoutLease(BackendInterceptor backend) {
            super(true, true, backend::around);
        }

        @Override
        public boolean isLeaseAdjustable() {
            return true;
        }
    }

    private Report run(BackendInterceptor backend, String checks) {
        return run(new WithoutLease(backend), checks);
    }

    private Report run(Harness harness, String checks) {
        return DirectRun.of(harness, Catalog.all(Profile.QUICK), checks, reports);
    }

    @Test
    void fastServersKeepTheShortLeaseEvenIfACheckTimesOut() {
        Delayed backend = new Delayed(Duration.ZERO, Duration.ofMillis(700));
        Report report = run(backend, RENEWAL);
        assertThat(ConsoleSummary.of(report)).contains("Lease: 1000 ms", "Timed out: " + RENEWAL);
        assertThat(backend.leaseSeconds).containsExactly(1L);
    }

    @Test
    void slowServersGetALongerLease() {
        Delayed backend = new Delayed(SLOW, Duration.ofMillis(600));
        Report report = run(backend, RENEWAL);
        assertThat(ConsoleSummary.of(report)).contains("Lease: 2000 ms").doesNotContain("repeated");
        assertThat(report.count(CheckResult.Outcome.PASSED)).isOne();
        assertThat(backend.leaseSeconds).containsExactly(2L);
    }

    @Test
    void checkThatTimesOutOnSlowServersIsRepeatedWithALongerLease() {
        Report report = run(new Delayed(SLOW, Duration.ofMillis(1400)), RENEWAL);
        assertThat(ConsoleSummary.of(report)).contains(RENEWAL + " was repeated with a lease of 4000 ms");
        assertThat(report.count(CheckResult.Outcome.PASSED)).isOne();
    }

    @Test
    void checkWhoseChildProcessIsLateIsRepeatedButNotOneWhoseChildHasDied() throws Exception {
        try (TakerProcess child = TakerProcess.start("P", "memory:", new History())) {
            assertThat(summaryAfter(catchIllegalStateException(() -> child.answer(Duration.ZERO))))
                    .contains("was repeated", "Timed out: ")
                    .doesNotContain("the rules do not allow");
            child.kill();
            assertThat(summaryAfter(catchIllegalStateException(() -> child.answer(Duration.ofSeconds(30)))))
                    .contains("its output has ended")
                    .doesNotContain("was repeated");
        }
    }

    /** Runs a check that the exception ends. Child processes need real time, so a hook throws it in their place. */
    private String summaryAfter(RuntimeException failure) {
        Harness harness = new WithoutLease(new Delayed(SLOW, Duration.ZERO)) {
            @Override
            public void revoke(String name) {
                throw failure;
            }
        };
        return ConsoleSummary.of(run(harness, "N4_firstRefusalEndsRenewal"));
    }

    @Test
    void checkThatTimesOutWithTheLongestLeaseFails() {
        Delayed backend = new Delayed(SLOW, Duration.ofSeconds(5));
        assertThat(ConsoleSummary.of(run(backend, RENEWAL))).contains("Timed out: " + RENEWAL);
        assertThat(backend.leaseSeconds).containsExactlyInAnyOrder(2L, 4L);
    }

    @Test
    void checkWithEvidenceIsNotRepeatedAlthoughItTimedOut() {
        Delayed backend = new Delayed(SLOW, Duration.ZERO) {
            private final Set<String> stolen = ConcurrentHashMap.newKeySet();

            @Override
            AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
                    throws BackendException, InterruptedException {
                if (stolen.contains(attempt.name())) {
                    throw new BackendException(BackendException.Kind.UNAVAILABLE, "timed out", null);
                }
                AcquireResult result = super.acquire(client, attempt, deadline);
                return isGranted(result) || !stolen.add(attempt.name()) ? result : steal(client, attempt, deadline);
            }
        };
        assertThat(ConsoleSummary.of(run(backend, "E1_simultaneous.*")))
                .contains("Mutual exclusion:    FAILED", "LockUnavailableException");
        assertThat(backend.leaseSeconds).containsExactly(2L);
    }

    @Test
    void wrongResultIsNotRepeated() {
        Delayed backend = new Delayed(SLOW, Duration.ZERO) {
            @Override
            HoldState renew(Held held, Duration lease, long deadline) throws BackendException, InterruptedException {
                super.renew(held, lease, deadline);
                return new HoldState.Held(held.client.time.nanoTime());
            }
        };
        assertThat(ConsoleSummary.of(run(backend, "L3_renewed.*"))).contains("L3 is broken");
        assertThat(backend.leaseSeconds).containsExactly(2L);
    }

    @Test
    void leaseStaysWellBelowTheBackendsMaximum() {
        Delayed backend = new Delayed(SLOW, Duration.ofSeconds(5)) {
            @Override
            Duration effectiveLease(Client client, Duration requested, boolean renewed) {
                return requested.toSeconds() > 15 ? Duration.ofSeconds(15) : requested;
            }
        };
        assertThat(run(backend, RENEWAL).failures()).hasSize(1);
        assertThat(backend.leaseSeconds).containsExactly(2L);
    }

    @Test
    void sessionKeepsItsLength() {
        Delayed backend = new Delayed(SLOW, Duration.ZERO) {
            @Override
            LockBackend.Observed observed(Client client) {
                return new LockBackend.Observed(
                        super.observed(client).effective().toBuilder()
                                .hold(HoldModel.SESSION)
                                .build(),
                        List.of("none"));
            }
        };
        assertThat(ConsoleSummary.of(run(backend, RENEWAL))).doesNotContain("Lease: ");
        assertThat(backend.leaseSeconds).containsExactly(1L);
    }

    @Test
    void serversThatKeepALockForSeveralLeasesPassWithALongerLease() {
        Delayed backend = new Delayed(SLOW, Duration.ZERO) {
            @Override
            AcquireAttempt attempt(AcquireAttempt attempt) {
                return LeaseSaboteurs.leased(lease -> lease.toSeconds() < 10 ? lease.multipliedBy(5) : lease)
                        .attempt(attempt);
            }
        };
        Harness harness = new WithoutLease(backend) {
            @Override
            public Duration kept() {
                return lease().multipliedBy(5);
            }
        };
        Report report = run(harness, "G8_requestArrivesAfterAnotherHoldersRelease");
        assertThat(ConsoleSummary.of(report)).contains("Lease: 2000 ms").doesNotContain("repeated");
        assertThat(report.count(CheckResult.Outcome.PASSED)).isOne();
    }

    @Test
    void gateKeepsItsLease() {
        Delayed backend = new Delayed(SLOW, Duration.ZERO);
        DirectRun.of(new WithoutLease(backend), Catalog.gate(), RENEWAL, reports);
        assertThat(backend.leaseSeconds).containsExactly(1L);
    }

    @Test
    void randomFaultsLastAsManyLeasesAsWithTheShortLease() throws Exception {
        run(new Delayed(SLOW, Duration.ZERO), "G6_.*");
        assertThat(reports.resolve("dev.holdfast.lock.tck.UriTck.json"))
                .content()
                .contains("\"leaseMs\": 2000", "faults in 30000 ms");
    }
}
