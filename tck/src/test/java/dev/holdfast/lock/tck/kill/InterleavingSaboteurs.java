package dev.holdfast.lock.tck.kill;

import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.HoldState;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** Backends that split an operation into two requests, or that start or measure a lease wrongly. */
final class InterleavingSaboteurs {
    private InterleavingSaboteurs() {}

    static List<Saboteur> all() {
        return List.of(
                Saboteur.of(
                        "reads the lock and acquires it in two steps",
                        () -> new BackendInterceptor() {
                            @Override
                            AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
                                    throws BackendException, InterruptedException {
                                if (inspect(client, attempt.name(), deadline)
                                        .holder()
                                        .isEmpty()) {
                                    deleteBlindly(this, client, attempt.name(), deadline);
                                }
                                return super.acquire(client, attempt, deadline);
                            }
                        },
                        "request 2 of an acquire was held back",
                        "G8_acquireRacesWithExpiry",
                        "G8_acquireRacesWithRevocation",
                        "G8_handoffRacesWithExpiry",
                        "G8_handoffRacesWithRevocation",
                        "G8_recoveryFromALostResponseRacesWithExpiry",
                        "N7_unresponsiveClientBlocksNoOtherLock"),
                Saboteur.of(
                        "checks the owner and undoes an acquire in two steps",
                        () -> new BackendInterceptor() {
                            @Override
                            boolean abandon(Client client, AcquireAttempt attempt, long deadline)
                                    throws BackendException, InterruptedException {
                                if (inspect(client, attempt.name(), deadline)
                                        .holder()
                                        .filter(holder -> holder.id().equals(attempt.id()))
                                        .isPresent()) {
                                    deleteBlindly(this, client, attempt.name(), deadline);
                                }
                                return super.abandon(client, attempt, deadline);
                            }
                        },
                        "undone after a lost response was held back",
                        "G8_recoveryFromALostResponseRacesWithExpiry"),
                Saboteur.of(
                        "checks the owner and rewrites the lock in two steps",
                        () -> new BackendInterceptor() {
                            @Override
                            HoldState renew(Held held, Duration lease, long deadline)
                                    throws BackendException, InterruptedException {
                                HoldState state = held.memory.check(deadline);
                                if (!(state instanceof HoldState.Held)) {
                                    return state;
                                }
                                state = held.memory.renew(lease, deadline);
                                if (state instanceof HoldState.Lost) {
                                    steal(held.client, held.attempt, deadline);
                                }
                                return state;
                            }
                        },
                        "request 2 of a renewal was held back",
                        "G8_renewalRacesWithRevocation",
                        "G8_renewalRacesWithExpiry"),
                Saboteur.of(
                        "checks the owner, and then renews the lock or recreates it if it is free",
                        () -> new BackendInterceptor() {
                            @Override
                            HoldState renew(Held held, Duration lease, long deadline)
                                    throws BackendException, InterruptedException {
                                HoldState state = held.memory.check(deadline);
                                if (!(state instanceof HoldState.Held)) {
                                    return state;
                                }
                                state = held.memory.renew(lease, deadline);
                                return state instanceof HoldState.Lost
                                                && !server().isHeld(held.client.namespace, held.attempt.name())
                                                && held.client.memory.acquire(held.attempt, deadline)
                                                        instanceof AcquireResult.Granted again
                                        ? new HoldState.Held(again.confirmedAt())
                                        : state;
                            }
                        },
                        "the late request recreated the revoked lock",
                        "G8_renewalRacesWithRevocation"),
                Saboteur.of(
                        "checks the owner and releases in two steps",
                        () -> new BackendInterceptor() {
                            @Override
                            ReleaseOutcome release(Held held, long deadline)
                                    throws BackendException, InterruptedException {
                                boolean owned = held.memory.check(deadline) instanceof HoldState.Held;
                                ReleaseOutcome outcome = held.memory.release(deadline);
                                if (owned && outcome == ReleaseOutcome.NOT_HELD) {
                                    server().revoke(held.client.namespace, held.attempt.name());
                                }
                                return outcome;
                            }
                        },
                        "request 2 of a release was held back",
                        "G8_releaseRacesWithExpiry",
                        "G6_guaranteesHoldUnderRandomFaults",
                        "G8_releaseRacesWithRevocation",
                        "G8_handoffRacesWithExpiry",
                        "G8_handoffRacesWithRevocation"),
                Saboteur.of(
                                "checks the owner and hands off in two steps",
                                () -> new BackendInterceptor() {
                                    @Override
                                    Optional<AcquireResult.Granted> handOver(
                                            Client client, Held from, AcquireAttempt to, long deadline)
                                            throws BackendException, InterruptedException {
                                        boolean owned = from.memory.check(deadline) instanceof HoldState.Held;
                                        Optional<AcquireResult.Granted> next =
                                                super.handOver(client, from, to, deadline);
                                        return owned
                                                        && next.isEmpty()
                                                        && steal(client, to, deadline)
                                                                instanceof AcquireResult.Granted stolen
                                                ? Optional.of(stolen)
                                                : next;
                                    }
                                },
                                "request 2 of a handoff",
                                "G8_handoffRacesWithExpiry",
                                "G8_handoffRacesWithRevocation")
                        .onUnfairServer(),
                Saboteur.of(
                        "truncates renewals to whole seconds",
                        () -> new BackendInterceptor() {
                            @Override
                            HoldState renew(Held held, Duration lease, long deadline)
                                    throws BackendException, InterruptedException {
                                return super.renew(held, Duration.ofSeconds(Math.max(1, lease.toSeconds())), deadline);
                            }
                        },
                        "no whole number of seconds, after a renewal",
                        "L1_leaseWithAFractionOfASecondIsKept"),
                Saboteur.of(
                        "timestamps a grant between two requests",
                        () -> new BackendInterceptor() {
                            @Override
                            AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
                                    throws BackendException, InterruptedException {
                                AcquireResult result = super.acquire(client, attempt, deadline);
                                if (result instanceof AcquireResult.Granted granted
                                        && granted.hold().check(deadline) instanceof HoldState.Held held) {
                                    return new AcquireResult.Granted(granted.hold(), held.confirmedAt());
                                }
                                return result;
                            }
                        },
                        "of one-way latency, after an acquire",
                        "P2_distantHoldersLeaseEndsBeforeTheNextGrant"),
                Saboteur.of(
                        "timestamps a check after its response",
                        () -> new BackendInterceptor() {
                            @Override
                            HoldState check(Held held, long deadline) throws BackendException, InterruptedException {
                                HoldState state = super.check(held, deadline);
                                return state instanceof HoldState.Held
                                        ? new HoldState.Held(held.client.time.nanoTime())
                                        : state;
                            }
                        },
                        "Hold.check takes its timestamp after",
                        "P2_checkAndRenewalAreTimestampedBeforeTheirRequest"));
    }

    /** Sends one request that deletes the lock, regardless of its holder at that time. */
    private static void deleteBlindly(
            BackendInterceptor backend, BackendInterceptor.Client client, String name, long deadline)
            throws BackendException, InterruptedException {
        // The memory backend has no such request, so a read stands in for it, and waits for as long as it is held back.
        backend.inspect(client, name, deadline + Duration.ofSeconds(5).toNanos());
        backend.server().revoke(client.namespace, name);
    }
}
