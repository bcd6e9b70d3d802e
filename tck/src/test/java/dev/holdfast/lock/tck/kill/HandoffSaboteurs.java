package dev.holdfast.lock.tck.kill;

import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.WeakHashMap;

/** Backends with a defect in the handoff between callers of one client. */
final class HandoffSaboteurs {
    private static final String AFTER_REVOCATION = "E7_handoffAfterARevocationRespectsTheNewHolder";
    private static final String WITHOUT_SERVERS = "E7_noHandoffWithoutTheServers";
    private static final String INSPECTION = "E6_inspectionReportsTheCurrentLeaseAfterAHandoff";
    private static final String RELEASED_LEASE = "R9_revokingAReleasedLeaseSparesTheNextHolder";

    private HandoffSaboteurs() {}

    static List<Saboteur> all() {
        return List.of(
                localHandoff("hands off a revoked lock locally", "after a revocation, while B holds", AFTER_REVOCATION),
                localHandoff("hands off locally while partitioned", "no server can have confirmed", WITHOUT_SERVERS),
                localHandoff(
                        "reports the first owner after a handoff", "the reported owner ID after a handoff", INSPECTION),
                localHandoff(
                        "keeps a released owner ID on the server",
                        "revoking a released lease's owner ID",
                        RELEASED_LEASE),
                Saboteur.of(
                                "hands off with the same token",
                                () -> new LocalHandoff(0),
                                "this client has seen",
                                "E5_counterLosesNoUpdate",
                                "E1_simultaneousRequestsAreGrantedOneAtATime",
                                "F1_tokensRiseInOrderOfGrantUnderContention",
                                "F1_tokensRiseAcrossHandoffs",
                                "W11_busyClientDoesNotStarveOthers",
                                "E6_inspectionReportsTheCurrentLeaseAfterAHandoff",
                                "E7_handoffAfterARevocationRespectsTheNewHolder",
                                "E7_noHandoffWithoutTheServers",
                                "L11_minimumHoldIsKeptAfterEarlierLocks",
                                "R9_revokingAReleasedLeaseSparesTheNextHolder",
                                "L11_lockStaysHeldForItsMinimumHoldTime",
                                "W5_grantedSoonAfterRelease",
                                "L1_leaseWithAFractionOfASecondIsKept",
                                "P2_distantHoldersLeaseEndsBeforeTheNextGrant",
                                "L1_leaseHasItsFullLengthAfterAWaitOrAnotherLease")
                        .onUnfairServer(),
                Saboteur.of(
                                "hands off with a token that is not reserved",
                                () -> new LocalHandoff(LocalHandoff.TOKENS_PER_GRANT),
                                "five callers of A, then B",
                                "F1_tokensRiseAcrossHandoffs",
                                "E5_counterLosesNoUpdate",
                                "F1_tokensRiseInOrderOfGrantUnderContention",
                                "E1_simultaneousRequestsAreGrantedOneAtATime",
                                "W11_busyClientDoesNotStarveOthers",
                                "E6_inspectionReportsTheCurrentLeaseAfterAHandoff",
                                "E7_handoffAfterARevocationRespectsTheNewHolder",
                                "E7_noHandoffWithoutTheServers",
                                "L11_minimumHoldIsKeptAfterEarlierLocks",
                                "R9_revokingAReleasedLeaseSparesTheNextHolder",
                                "W5_grantedSoonAfterRelease",
                                "P2_distantHoldersLeaseEndsBeforeTheNextGrant")
                        .onUnfairServer());
    }

    private static Saboteur localHandoff(String name, String message, String check) {
        return Saboteur.of(
                        name,
                        () -> new LocalHandoff(1),
                        message,
                        check,
                        AFTER_REVOCATION,
                        WITHOUT_SERVERS,
                        INSPECTION,
                        RELEASED_LEASE,
                        "L11_minimumHoldIsKeptAfterEarlierLocks",
                        "P2_distantHoldersLeaseEndsBeforeTheNextGrant")
                .onUnfairServer();
    }

    /** Hands a lock over without a request. Each grant by the server reserves a range of tokens for such handoffs. */
    private static final class LocalHandoff extends BackendInterceptor {
        static final int TOKENS_PER_GRANT = 8;

        private final Map<Held, Long> handedOver = Collections.synchronizedMap(new WeakHashMap<>());
        private final int tokenIncrement;

        LocalHandoff(int tokenIncrement) {
            this.tokenIncrement = tokenIncrement;
        }

        @Override
        Optional<AcquireResult.Granted> handOver(Client client, Held from, AcquireAttempt to, long deadline) {
            Held next = new Held(client, to, from.memory);
            handedOver.put(next, token(from).orElseThrow() + tokenIncrement);
            return Optional.of(new AcquireResult.Granted(next, client.time.nanoTime()));
        }

        @Override
        OptionalLong token(Held held) {
            return OptionalLong.of(
                    handedOver.getOrDefault(held, super.token(held).orElseThrow() * TOKENS_PER_GRANT));
        }

        @Override
        LockStatus inspect(Client client, String name, long deadline) throws BackendException, InterruptedException {
            LockStatus status = super.inspect(client, name, deadline);
            return new LockStatus(
                    name,
                    status.holder().map(h -> new LockStatus.Holder(h.id(), OptionalLong.empty(), h.remaining())),
                    status.waiters());
        }
    }
}
