package dev.holdfast.lock.tck.kill;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Property;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.tck.DirectRun;
import dev.holdfast.lock.tck.internal.catalog.Profile;
import dev.holdfast.lock.tck.internal.report.CheckResult;
import dev.holdfast.lock.tck.internal.report.ConsoleSummary;
import dev.holdfast.lock.tck.internal.report.Failure;
import dev.holdfast.lock.tck.internal.report.Finding;
import dev.holdfast.lock.tck.internal.report.Headline;
import dev.holdfast.lock.tck.internal.report.Report;
import dev.holdfast.lock.tck.internal.runner.Catalog;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Verifies on virtual time that stalls of a correct backend never give a FAILED verdict. */
@Tag("slow")
class StalledBackendTest {
    /** Outlasts the checks' short lease of one second. */
    private static final Duration STALL = Duration.ofMillis(1200);

    @TempDir
    Path reports = Path.of("");

    @Test
    void stallsBeforeAndAfterAnyRequestViolateNothing() {
        for (int oneIn : new int[] {4, 25}) {
            Report report = DirectRun.of(new Stalling(oneIn).harness(true, true), Catalog.safety(), ".*", reports);
            assertThat(report.failures()).as("failures that the stalls cause").isNotEmpty();
            String console = ConsoleSummary.of(report);
            assertThat(console).containsOnlyOnce("Harness.lease()");
            assertThat(console.lines().dropWhile(line -> !line.contains("] Timed out: ")))
                    .hasSameSizeAs(report.failures().stream()
                            .filter(failure -> failure.result().finding().kind() == Finding.Kind.TIMEOUT)
                            .toList())
                    .isNotEmpty()
                    .allMatch(line -> line.matches("\\[liveness] Timed out: \\w+: .+"));
            assertThat(report.failures())
                    .extracting(failure -> failure.result().detail())
                    .noneMatch(detail -> detail.startsWith("E1 is broken"));
            assertThat(report.headlines())
                    .as(ConsoleSummary.of(report))
                    .noneMatch(line -> line.status() == Headline.Status.FAILED);
            assertThat(report.cells())
                    .noneMatch(cell -> cell.isViolatedClaim() && cell.property() != Property.PROGRESS);
        }
    }

    @Test
    void checksOfOtherRulesPassIfALeaseExpires() {
        String checks =
                "E1_second.*|E1_simultaneous.*|E2_.*|E4_.*|E5_counter.*|F6_.*|L2_.*|O2_.*|R1_.*|R2_.*|S4_partitioned.*";
        Report report = DirectRun.of(
                new BackendInterceptor() {
                    @Override
                    HoldState renew(Held held, Duration lease, long deadline)
                            throws BackendException, InterruptedException {
                        sleep(held.client.time, STALL);
                        return super.renew(held, lease, deadline);
                    }

                    @Override
                    AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
                            throws BackendException, InterruptedException {
                        // Only the attempts on a held lock stall, so that the holder's lease ends under the probe.
                        Held holder = current.get(client.namespace + "/" + attempt.name());
                        if (holder != null && holder.attempt.lease().compareTo(STALL) < 0) {
                            sleep(client.time, STALL);
                        }
                        return super.acquire(client, attempt, deadline + STALL.toNanos());
                    }
                }.harness(true, true),
                Catalog.gate(),
                checks,
                reports);
        assertThat(report.failures()).as(ConsoleSummary.of(report)).isEmpty();
        assertThat(report.count(CheckResult.Outcome.PASSED)).isGreaterThanOrEqualTo(12);
    }

    @Test
    void leaseThatExpiresInACheckOfRenewalIsALivenessFailure() {
        Report report = DirectRun.of(
                new BackendInterceptor() {
                    @Override
                    HoldState renew(Held held, Duration lease, long deadline)
                            throws BackendException, InterruptedException {
                        sleep(held.client.time, STALL);
                        return super.renew(held, lease, deadline);
                    }
                }.harness(true, true),
                Catalog.all(Profile.QUICK),
                "N1_.*|L7_.*",
                reports);
        assertThat(report.failures()).extracting(Failure::label).containsExactly("liveness", "liveness");
    }

    @Test
    void leasesThatExpireBeforeARenewalIsDelayedAreATimeout() {
        Report report = DirectRun.of(
                new BackendInterceptor() {
                    @Override
                    HoldState renew(Held held, Duration lease, long deadline)
                            throws BackendException, InterruptedException {
                        sleep(held.client.time, STALL);
                        return super.renew(held, lease, deadline);
                    }

                    @Override
                    AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
                            throws BackendException, InterruptedException {
                        // The first leases end while the check still acquires the others.
                        sleep(client.time, Duration.ofMillis(180));
                        return super.acquire(client, attempt, deadline);
                    }
                }.harness(true, true),
                Catalog.all(Profile.QUICK),
                "N6_hangingRenewalDelaysNoOther",
                reports);
        assertThat(ConsoleSummary.of(report))
                .contains("Timed out", "before the check delayed a renewal")
                .doesNotContain("N6 is broken");
    }

    @Test
    void grantThatArrivesAfterTheMinimumLeaseDoesNotFailTheCheckOfRounding() {
        Set<String> stalled = ConcurrentHashMap.newKeySet();
        Report report = DirectRun.of(
                new BackendInterceptor() {
                    @Override
                    AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
                            throws BackendException, InterruptedException {
                        AcquireResult result = super.acquire(client, attempt, deadline);
                        if (attempt.lease().compareTo(Duration.ofSeconds(1)) < 0 && stalled.add(attempt.name())) {
                            sleep(client.time, attempt.lease());
                        }
                        return result;
                    }
                }.harness(true, true),
                Catalog.gate(),
                "L4_leaseBelowTheMinimumIsRoundedUp",
                reports);
        assertThat(stalled).isNotEmpty();
        assertThat(report.count(CheckResult.Outcome.PASSED))
                .as(ConsoleSummary.of(report))
                .isEqualTo(1);
    }

    @Test
    void gateAllowsAReleaseToReachAShortTimeoutOfTheProvider() {
        assertThat(withReleasesUnconfirmedAfter(Duration.ofMillis(300)))
                .satisfies(report -> assertThat(report.failures())
                        .as(ConsoleSummary.of(report))
                        .isEmpty())
                .returns(2L, report -> (long) report.count(CheckResult.Outcome.PASSED));
    }

    @Test
    void gateRejectsAnUnconfirmedReleaseThatNoStallExplains() {
        assertThat(withReleasesUnconfirmedAfter(Duration.ZERO).failures())
                .as("an interleaving needs no confirmed release, and an error blames no rule")
                .extracting(failure -> failure.label() + " " + failure.check().name())
                .containsExactly("inconclusive R2_releaseIsIdempotent");
        assertThat(withReleasesUnconfirmedAfter(Duration.ofSeconds(3)).failures())
                .as("the checks whose clients have used up their allowance")
                .extracting(failure -> failure.check().name())
                .containsExactly("R2_releaseIsIdempotent");
    }

    private Report withReleasesUnconfirmedAfter(Duration timeout) {
        return DirectRun.of(
                new BackendInterceptor() {
                    @Override
                    ReleaseOutcome release(Held held, long deadline) throws BackendException, InterruptedException {
                        ReleaseOutcome outcome = super.release(held, deadline);
                        sleep(held.client.time, timeout);
                        return outcome == ReleaseOutcome.RELEASED ? ReleaseOutcome.UNKNOWN : outcome;
                    }
                }.harness(true, true),
                Catalog.gate(),
                "R2_releaseIsIdempotent|G8_handoffRacesWithRevocation",
                reports);
    }

    /** Delays one in so many requests, and as many responses, beyond their deadlines. */
    private static final class Stalling extends BackendInterceptor {
        private final SplittableRandom random = new SplittableRandom(1);
        private final int oneIn;

        Stalling(int oneIn) {
            this.oneIn = oneIn;
        }

        private interface Request<T> {
            T send(long deadline) throws BackendException, InterruptedException;
        }

        private <T> T stalled(Client client, long deadline, Request<T> request)
                throws BackendException, InterruptedException {
            maybeStall(client);
            T response = request.send(deadline + STALL.toNanos());
            maybeStall(client);
            return response;
        }

        private void maybeStall(Client client) throws InterruptedException {
            if (isDue()) {
                sleep(client.time, STALL);
            }
        }

        private synchronized boolean isDue() {
            return random.nextInt(oneIn) == 0;
        }

        @Override
        AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
                throws BackendException, InterruptedException {
            return stalled(client, deadline, late -> super.acquire(client, attempt, late));
        }

        @Override
        AcquireResult await(Client client, AcquireAttempt attempt, AcquireResult.Place place, long deadline)
                throws BackendException, InterruptedException {
            return stalled(client, deadline, late -> super.await(client, attempt, place, deadline));
        }

        @Override
        HoldState renew(Held held, Duration lease, long deadline) throws BackendException, InterruptedException {
            return stalled(held.client, deadline, late -> super.renew(held, lease, late));
        }

        @Override
        ReleaseOutcome release(Held held, long deadline) throws BackendException, InterruptedException {
            return stalled(held.client, deadline, late -> super.release(held, late));
        }
    }
}
