package dev.holdfast.lock.tck.kill;

import dev.holdfast.lock.Fencing;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockBackend.Observed;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;

/** Backends that violate a guarantee only when two faults coincide. */
final class NemesisSaboteurs {
    private static final String CHECK = "G6_guaranteesHoldUnderRandomFaults";
    private static final String LOAD = "G7_loadUnderFaultsLeaksNoResources";

    private NemesisSaboteurs() {}

    static List<Saboteur> all() {
        return List.of(
                Saboteur.of(
                        "keeps the buffers of each request that fails",
                        KeepsBuffersOfFailedRequests::new,
                        "more bytes of heap",
                        LOAD),
                Saboteur.of(
                        "grants what is held once a waiter was interrupted and a release was lost",
                        GrantsAfterInterruptAndLostRelease::new,
                        "under random faults: two holders",
                        CHECK,
                        LOAD),
                Saboteur.of(
                        "begins a busy name's tokens anew for a client that is opened later",
                        RepeatsATokenForALateClient::new,
                        "under random faults: tokens out of order",
                        CHECK,
                        "C8_idleLocksUseNoClientMemory",
                        "F1_tokensRiseAcrossHandoffs",
                        "F1_tokensRiseInOrderOfGrantUnderContention",
                        "F4_tokensAreNeverRepeated",
                        "F5_grantWithARegressedTokenIsRejectedAndReleased",
                        "G1_underPowerLoss",
                        "G1_underServerRestart",
                        "M1_anyStringUpTo1024BytesIsAName",
                        "M3_differentNamesAreDifferentLocks",
                        "M4_namespacesAreIsolated"));
    }

    private static final class KeepsBuffersOfFailedRequests extends BackendInterceptor {
        private final Queue<byte[]> buffers = new ConcurrentLinkedQueue<>();

        @Override
        AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
                throws BackendException, InterruptedException {
            try {
                return super.acquire(client, attempt, deadline);
            } catch (BackendException e) {
                buffers.add(new byte[64 * 1024]);
                throw e;
            }
        }
    }

    private static final class GrantsAfterInterruptAndLostRelease extends BackendInterceptor {
        private final Set<String> interrupted = ConcurrentHashMap.newKeySet();
        private final Set<String> confused = ConcurrentHashMap.newKeySet();

        /**
         * Claims no token order. If an injected revocation excuses an overlap, the two concurrent grants could otherwise
         * end the run with their tokens as the only evidence.
         */
        @Override
        Observed observed(Client client) {
            LockGuarantees all = client.memory.observed().effective();
            return new Observed(
                    all.toBuilder().fencing(Fencing.UNIQUE).tokenOrder().build(), List.of());
        }

        @Override
        AcquireResult await(Client client, AcquireAttempt attempt, AcquireResult.Place place, long deadline)
                throws BackendException, InterruptedException {
            try {
                return super.await(client, attempt, place, deadline);
            } catch (InterruptedException e) {
                interrupted.add(attempt.name());
                throw e;
            }
        }

        @Override
        ReleaseOutcome release(Held held, long deadline) throws BackendException, InterruptedException {
            try {
                return super.release(held, deadline);
            } catch (BackendException e) {
                if (interrupted.contains(held.attempt.name())) {
                    confused.add(held.attempt.name());
                }
                throw e;
            }
        }

        @Override
        AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
                throws BackendException, InterruptedException {
            AcquireResult result = super.acquire(client, attempt, deadline);
            return isGranted(result) || !confused.contains(attempt.name()) ? result : steal(client, attempt, deadline);
        }
    }

    private static final class RepeatsATokenForALateClient extends BackendInterceptor {
        private static final int BUSY = 20;

        private final Map<String, Integer> grants = new ConcurrentHashMap<>();
        private final Map<Client, Map<String, Integer>> before = new ConcurrentHashMap<>();

        @Override
        AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
                throws BackendException, InterruptedException {
            before.computeIfAbsent(client, c -> new ConcurrentHashMap<>())
                    .putIfAbsent(attempt.name(), grants.getOrDefault(attempt.name(), 0));
            return super.acquire(client, attempt, deadline);
        }

        @Override
        OptionalLong token(Held held) {
            int earlier = before.getOrDefault(held.client, Map.of()).getOrDefault(held.attempt.name(), 0);
            int unused = grants.merge(held.attempt.name(), 1, Integer::sum);
            OptionalLong token = super.token(held);
            return earlier < BUSY ? token : OptionalLong.of(token.getAsLong() - earlier / 2);
        }
    }
}
