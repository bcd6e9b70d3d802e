package dev.holdfast.lock.tck.kill;

import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.HoldState;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** Backends whose defect shows only with a certain lease length, wait or predecessor. */
final class CircumstanceSaboteurs {
    private CircumstanceSaboteurs() {}

    static List<Saboteur> all() {
        return List.of(
                Saboteur.of(
                        "drops the days of a renewed lease",
                        () -> new BackendInterceptor() {
                            @Override
                            HoldState renew(Held held, Duration lease, long deadline)
                                    throws BackendException, InterruptedException {
                                if (lease.toDays() == 1 && lease.toHoursPart() == 0) {
                                    held.memory.expireAfter(lease.minusDays(1), deadline);
                                    return held.memory.check(deadline);
                                }
                                return super.renew(held, lease, deadline);
                            }
                        },
                        "a lease of PT24H1S, after a renewal",
                        "L1_leasesOfEveryMagnitudeAreKept"),
                Saboteur.of(
                                "counts a lease from the first request of a waiter",
                                () -> new BackendInterceptor() {
                                    private final Map<String, Long> firstRequests = new ConcurrentHashMap<>();

                                    @Override
                                    AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
                                            throws BackendException, InterruptedException {
                                        long now = client.time.nanoTime();
                                        long waited = now - firstRequests.computeIfAbsent(attempt.id(), id -> now);
                                        AcquireResult result = super.acquire(client, attempt, deadline);
                                        Duration left = attempt.lease().minusNanos(waited);
                                        if (result instanceof AcquireResult.Granted granted
                                                && waited > 0
                                                && left.toSeconds() > 0) {
                                            granted.hold().expireAfter(left, deadline);
                                        }
                                        return result;
                                    }
                                },
                                "a lease that was granted after a wait",
                                "L1_leaseHasItsFullLengthAfterAWaitOrAnotherLease")
                        .onUnfairServer(),
                Saboteur.of(
                        "retakes a free lock in a renewal, with the old token",
                        () -> new BackendInterceptor() {
                            @Override
                            HoldState renew(Held held, Duration lease, long deadline)
                                    throws BackendException, InterruptedException {
                                HoldState state = super.renew(held, lease, deadline);
                                return state instanceof HoldState.Lost
                                                && held.client.memory.acquire(held.attempt, deadline)
                                                        instanceof AcquireResult.Granted granted
                                        ? new HoldState.Held(granted.confirmedAt())
                                        : state;
                            }
                        },
                        "renewed its old lease",
                        "N4_expiredLeaseIsNotRenewedAfterAnotherHoldersRelease",
                        "F1_tokensRiseAfterRevocation",
                        "R9_renewalDoesNotUndoARevocation",
                        "S3_revokedHoldIsLostInTime"));
    }
}
