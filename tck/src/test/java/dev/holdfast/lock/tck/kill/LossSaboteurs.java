package dev.holdfast.lock.tck.kill;

import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.HoldState;
import java.time.Duration;
import java.util.List;

/** Backends with a defect in detecting lost leases. */
final class LossSaboteurs {
    private LossSaboteurs() {}

    static List<Saboteur> all() {
        return List.of(
                Saboteur.of(
                        "does not detect a revocation",
                        () -> new BackendInterceptor() {
                            @Override
                            HoldState renew(Held held, Duration lease, long deadline)
                                    throws BackendException, InterruptedException {
                                long now = held.client.time.nanoTime();
                                HoldState state = held.memory.renew(lease, deadline);
                                return state instanceof HoldState.Lost ? new HoldState.Held(now) : state;
                            }
                        },
                        "A detects that",
                        "S3_revokedHoldIsLostInTime",
                        "R9_revocationAffectsOnlyTheGivenHolder",
                        "F1_tokensRiseAfterRevocation",
                        "N4_firstRefusalEndsRenewal",
                        "R9_renewalDoesNotUndoARevocation",
                        "N4_expiredLeaseIsNotRenewedAfterAnotherHoldersRelease"),
                Saboteur.of(
                        "does not check fixed leases",
                        () -> new BackendInterceptor() {
                            @Override
                            HoldState check(Held held, long deadline) {
                                return new HoldState.Held(held.client.time.nanoTime());
                            }
                        },
                        "a fixed lease, was revoked",
                        "S3_revokedHoldIsLostInTime",
                        "P2_checkAndRenewalAreTimestampedBeforeTheirRequest"),
                Saboteur.of(
                        "loses all holds of a client when one is lost",
                        () -> new BackendInterceptor() {
                            @Override
                            HoldState renew(Held held, Duration lease, long deadline)
                                    throws BackendException, InterruptedException {
                                HoldState state = held.memory.renew(lease, deadline);
                                if (state instanceof HoldState.Lost lost) {
                                    for (Held other : current.values()) {
                                        if (other.client == held.client) {
                                            other.attempt.lost(lost.cause(), lost.detail());
                                        }
                                    }
                                }
                                return state;
                            }
                        },
                        "another lock was revoked, but A also lost",
                        "S3_revokedHoldIsLostInTime"));
    }
}
