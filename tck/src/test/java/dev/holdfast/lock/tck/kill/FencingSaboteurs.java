package dev.holdfast.lock.tck.kill;

import dev.holdfast.lock.Fencing;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockBackend.Observed;
import dev.holdfast.lock.spi.LockProvider;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.WeakHashMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;

/** Backends with a defect in fencing tokens. */
final class FencingSaboteurs {
    private FencingSaboteurs() {}

    static List<Saboteur> all() {
        return List.of(
                Saboteur.of(
                        "expires an idle token counter",
                        () -> new ExpiringCounter(Duration.ofMinutes(1)),
                        "after an idle time",
                        "F1_tokensRiseAfterAnIdleTime"),
                Saboteur.of(
                        "counts tokens in each client",
                        () -> new BackendInterceptor() {
                            private final Map<Client, AtomicLong> counters = new ConcurrentHashMap<>();
                            private final Map<Held, Long> tokens = Collections.synchronizedMap(new WeakHashMap<>());

                            @Override
                            OptionalLong token(Held held) {
                                return OptionalLong.of(tokens.computeIfAbsent(
                                        held,
                                        h -> counters.computeIfAbsent(h.client, c -> new AtomicLong())
                                                .incrementAndGet()));
                            }
                        },
                        "ended by closing its client",
                        "F1_tokensRiseAcrossClients",
                        "E6_inspectionReportsHolderAndWaiters",
                        "F1_tokensRiseAcrossServerRestart",
                        "F1_tokensRiseAcrossHandoffs",
                        "F1_tokensRiseAfterRevocation",
                        "F1_tokensRiseInOrderOfGrantUnderContention",
                        "F1_tokensRiseBeyondIntAndDoubleLimits",
                        "F1_tokensRiseAfterReleasesAndExpiries",
                        "F4_tokensAreNeverRepeated",
                        "F5_grantWithARegressedTokenIsRejectedAndReleased",
                        "E6_inspectionReportsTheCurrentLeaseAfterAHandoff",
                        "E7_handoffAfterARevocationRespectsTheNewHolder"),
                Saboteur.of(
                        "has tokens of 32 bits",
                        () -> new BackendInterceptor() {
                            @Override
                            OptionalLong token(Held held) {
                                return OptionalLong.of(held.memory.token().getAsLong() << 32 >> 32);
                            }
                        },
                        "",
                        "F1_tokensRiseBeyondIntAndDoubleLimits"),
                Saboteur.of(
                        "has tokens that are floating-point numbers",
                        () -> new BackendInterceptor() {
                            @Override
                            OptionalLong token(Held held) {
                                return OptionalLong.of(
                                        (long) (double) held.memory.token().getAsLong());
                            }
                        },
                        "",
                        "F1_tokensRiseBeyondIntAndDoubleLimits"),
                Saboteur.of(
                        "has a new token for each renewal",
                        () -> new BackendInterceptor() {
                            @Override
                            OptionalLong token(Held held) {
                                return OptionalLong.of(held.memory.token().getAsLong() + held.renewals());
                            }
                        },
                        "the token during renewals",
                        "F2_tokenIsPositiveAndConstant",
                        "F6_failedAttemptsDoNotChangeTheToken"),
                Saboteur.of(
                        "returns tokens although fencing is NONE",
                        () -> new BackendInterceptor() {
                            @Override
                            LockGuarantees declared(LockProvider provider) {
                                return without(provider.declared());
                            }

                            @Override
                            Observed observed(Client client) {
                                return new Observed(
                                        without(client.memory.observed().effective()), List.of());
                            }

                            private LockGuarantees without(LockGuarantees g) {
                                return g.toBuilder()
                                        .fencing(Fencing.NONE)
                                        .tokenOrder()
                                        .build();
                            }

                            @Override
                            OptionalLong token(Held held) {
                                return OptionalLong.of(held.memory.token().getAsLong());
                            }
                        },
                        "findToken() should be OptionalLong.empty",
                        "F3_leaseWithoutFencingHasNoToken"),
                Saboteur.of(
                        "counts failed attempts into the holder's token",
                        () -> new BackendInterceptor() {
                            private final Map<String, AtomicLong> failed = new ConcurrentHashMap<>();

                            @Override
                            AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
                                    throws BackendException, InterruptedException {
                                AcquireResult result = client.memory.acquire(attempt, deadline);
                                if (isGranted(result)) {
                                    failed.remove(attempt.name());
                                } else {
                                    failed.computeIfAbsent(attempt.name(), n -> new AtomicLong())
                                            .incrementAndGet();
                                }
                                return result;
                            }

                            @Override
                            OptionalLong token(Held held) {
                                AtomicLong more = failed.get(held.attempt.name());
                                return OptionalLong.of(
                                        held.memory.token().getAsLong() + (more == null ? 0 : more.get()));
                            }
                        },
                        "A's token after B's failed attempt",
                        "F6_failedAttemptsDoNotChangeTheToken",
                        "L12_closingDoesNotShortenTheMinimumHoldTime",
                        "S8_listenersGetEventsInOrderAndOneFinalEvent",
                        "F1_tokensRiseInOrderOfGrantUnderContention",
                        "E1_simultaneousRequestsAreGrantedOneAtATime",
                        "W11_busyClientDoesNotStarveOthers"));
    }
}
