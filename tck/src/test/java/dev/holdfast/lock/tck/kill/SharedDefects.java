package dev.holdfast.lock.tck.kill;

import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.tck.kill.BackendInterceptor.Held;
import java.time.Duration;
import java.util.List;
import java.util.OptionalLong;
import java.util.concurrent.CopyOnWriteArrayList;

/** Saboteurs and mutants whose defect shows only when a lock has readers. */
final class SharedDefects {
    private static final String TABLE = "internal/memory/MemoryLockTable.java";
    private static final String READERS = "internal/engine/state/Readers.java";
    private static final String EXCLUSION = "H1_readersAndWritersExcludeEachOther";
    private static final String ADMITS_READER = "(owner.shared() && isShared(owner.name()))";
    private static final String RESPECTS_QUEUE = "if (admits(owner) && !queues.containsKey(name)) {";
    private static final String ADDS_HOLDER = "n -> new ArrayList<>(1)).add(granted);";
    private static final String KEEPS_LIVE_WRITER = "(next.isPresent() || !isShared(name))";

    private SharedDefects() {}

    static List<Mutant> mutants() {
        return List.of(
                Mutant.of(
                        "admits a writer beside readers",
                        TABLE,
                        ADMITS_READER,
                        "isShared(owner.name())",
                        "three readers hold it",
                        EXCLUSION),
                Mutant.of(
                        "admits a reader beside a writer",
                        TABLE,
                        ADMITS_READER,
                        "owner.shared()",
                        "a writer of A holds it",
                        EXCLUSION),
                Mutant.of(
                        "admits a reader beside a writer after a restart",
                        TABLE,
                        ADMITS_READER,
                        "owner.shared()",
                        "the reader",
                        "G1_underServerRestart",
                        EXCLUSION),
                Mutant.of(
                        "admits a reader beside a partitioned writer",
                        TABLE,
                        ADMITS_READER,
                        "owner.shared()",
                        "with an exclusive holder and a shared rival",
                        "G1_underClientPartition",
                        EXCLUSION),
                Mutant.of(
                        "admits a reader beside a writer under random faults",
                        TABLE,
                        ADMITS_READER,
                        "owner.shared()",
                        "with readers",
                        "G6_guaranteesHoldUnderRandomFaults",
                        EXCLUSION),
                Mutant.of(
                        "gives a writer a reader's queue position",
                        "internal/engine/state/LockAttempt.java",
                        "&& shared() == other.shared()",
                        "",
                        "two holders",
                        "H1_writerInheritsNoPositionFromAReader"),
                Mutant.of(
                        "lets a reader reenter the write view",
                        "internal/engine/state/ViewHolds.java",
                        "if (!shared && holder.handle.isShared()) {",
                        "if (false) {",
                        "a thread in the read view asked to write, and got true",
                        "H5_readViewDoesNotReenterTheWriteView"),
                Mutant.of(
                        "renews all readers together",
                        TABLE,
                        "if (held != null) { held.extend(lease); }",
                        "if (held != null) { holders(owner.name()).forEach(each -> each.extend(lease)); }",
                        "one reader has expired, and the other has released it",
                        "H2_crashedReaderExpiresBesideALiveOne"),
                Mutant.of(
                        "shortens all readers to the latest lease",
                        TABLE,
                        ADDS_HOLDER,
                        ADDS_HOLDER
                                + " locks.get(owner.name()).forEach(each -> each.expiresAt = Math.min(each.expiresAt, granted.expiresAt));",
                        "only a shorter reader's lease has expired",
                        "H2_readersKeepTheirOwnLeaseLengths"),
                Mutant.of(
                        "lengthens all readers to the latest lease",
                        TABLE,
                        ADDS_HOLDER,
                        ADDS_HOLDER + " locks.get(owner.name()).forEach(each -> each.extend(lease));",
                        "the long reader has released it",
                        "H2_readersKeepTheirOwnLeaseLengths"),
                Mutant.of(
                        "keeps an empty list of readers",
                        TABLE,
                        "boolean freed = remove(name, owner); serveQueue(name);",
                        "boolean shared = isShared(name); boolean freed = remove(name, owner); serveQueue(name);"
                                + " if (shared) { locks.putIfAbsent(name, new ArrayList<>()); }",
                        "still have",
                        "H2_readersLeaveNoEntriesOnTheServers"),
                Mutant.of(
                        "admits waiting readers one by one",
                        TABLE,
                        "boolean admitted = admits(next.owner);",
                        "boolean admitted = holders(name).isEmpty();",
                        "the writer has left",
                        "H4_waitingReadersEnterTogether"),
                Mutant.of(
                        "lets readers pass a waiting writer",
                        TABLE,
                        RESPECTS_QUEUE,
                        "if (admits(owner)) {",
                        "serving a writer among readers",
                        "H4_readersDoNotStarveAWriter"),
                Mutant.of(
                        "lets a reader use its own client's queue entry",
                        TABLE,
                        RESPECTS_QUEUE,
                        "if (admits(owner) && (!queues.containsKey(name) || queues.get(name).element().link == link)) {",
                        "holding back B's readers",
                        "H4_waitingWriterBlocksNewReaders"),
                Mutant.of(
                        "queues writers ahead of readers",
                        TABLE,
                        "queue.add(waiter);",
                        "queue.add(waiter); List<Waiter> readers = queue.stream().filter(each -> each.owner.shared()).toList(); queue.removeAll(readers); queue.addAll(readers);",
                        "each writer held it briefly",
                        "H4_writersDoNotStarveAReader"),
                Mutant.of(
                        "keeps a writer queued that gave up",
                        TABLE,
                        "if (leaveQueue && queue != null",
                        "if (leaveQueue && !isShared(name) && queue != null",
                        "should have ended",
                        "H4_writerThatGaveUpStopsBlockingReaders"),
                Mutant.of(
                        "drops a crashed writer only from a free lock",
                        TABLE,
                        KEEPS_LIVE_WRITER,
                        "true",
                        "the waiting writer has gone",
                        "H4_crashedWriterStopsBlockingReaders"),
                Mutant.of(
                        "drops a silent writer only from a free lock",
                        TABLE,
                        KEEPS_LIVE_WRITER,
                        "true",
                        "the waiting writer has gone",
                        "H4_unresponsiveWriterStopsBlockingReaders"),
                Mutant.of(
                        "lets an upgrade wait",
                        READERS,
                        "throw EngineErrors.upgrade(name);",
                        "continue;",
                        "instead of IllegalStateException",
                        "H5_upgradeFailsAtOnce"),
                Mutant.of(
                        "lets a read inside a write contend",
                        "internal/engine/state/LockEntry.java",
                        "held == null ? null : held.enter(",
                        "held == null || attempt.shared() ? null : held.enter(",
                        "the result was busy",
                        "H5_readInsideAWriteKeepsTheLockExclusive"),
                Mutant.of(
                        "sends a nested read to the server",
                        READERS,
                        "lock != null && lock.isHeldBy(owner) ? lock.enter(attempt.caller()) : null",
                        "null",
                        "did not reenter it",
                        "H5_reentrantReadsLeaveNoRenewal"),
                Mutant.of(
                        "reports the latest reader as the holder",
                        TABLE,
                        "holders(name).stream().findFirst()",
                        "holders(name).stream().reduce((first, second) -> second)",
                        "should report the first reader",
                        "H6_inspectionListsTheReaders"),
                Mutant.of(
                                "passes on a shared request without the claim",
                                "internal/engine/LockEngine.java",
                                "if (!known.effective().sharedLocks()) {",
                                "if (false) {",
                                "was not refused",
                                "H7_sharedRequestIsRefusedIfUnsupported")
                        .onMinimalBackend());
    }

    static List<Saboteur> saboteurs() {
        return List.of(
                Saboteur.of(
                        "offers shared locks that it does not declare",
                        () -> new BackendInterceptor() {
                            @Override
                            LockGuarantees declared(LockProvider provider) {
                                return provider.declared().toBuilder()
                                        .sharedLocks(false)
                                        .build();
                            }
                        },
                        "sharedLocks is effective",
                        "D4_effectiveGuaranteesDoNotExceedDeclaredOnes",
                        "D5_effectiveGuaranteesAreUnconditionalAndExplained"),
                Saboteur.of(
                        "frees the lock when its latest reader leaves",
                        () -> new BackendInterceptor() {
                            @Override
                            ReleaseOutcome release(Held held, long deadline)
                                    throws BackendException, InterruptedException {
                                ReleaseOutcome outcome = super.release(held, deadline);
                                long token = held.token().orElseThrow();
                                if (hasReaders(held, deadline)
                                        && sharedHolders(held.client, held.attempt.name(), deadline).stream()
                                                .allMatch(
                                                        reader -> reader.token().orElseThrow() < token)) {
                                    server().revoke(held.client.namespace, held.attempt.name());
                                }
                                return outcome;
                            }
                        },
                        "one of two readers has released the lock",
                        "H1_writerWaitsForTheLastReader"),
                Saboteur.of(
                        "releases a reader without checking its owner",
                        () -> new BackendInterceptor() {
                            @Override
                            ReleaseOutcome release(Held held, long deadline)
                                    throws BackendException, InterruptedException {
                                ReleaseOutcome outcome = super.release(held, deadline);
                                if (held.attempt.shared() && outcome == ReleaseOutcome.NOT_HELD) {
                                    server().revoke(held.client.namespace, held.attempt.name());
                                }
                                return outcome;
                            }
                        },
                        "with a shared holder and an exclusive rival",
                        "G8_releaseRacesWithExpiry",
                        "H6_revokedReaderDoesNotRevive"),
                Saboteur.of(
                        "renews only the latest reader",
                        () -> new BackendInterceptor() {
                            @Override
                            HoldState renew(Held held, Duration lease, long deadline)
                                    throws BackendException, InterruptedException {
                                return held.attempt.shared() && !isLatest(this, held)
                                        ? check(held, deadline)
                                        : super.renew(held, lease, deadline);
                            }
                        },
                        "a reader lost its renewed lease",
                        "H2_everyReaderIsRenewed",
                        "H2_readersKeepTheirOwnLeaseLengths"),
                Saboteur.of(
                        "has a separate token series for readers",
                        () -> new BackendInterceptor() {
                            @Override
                            OptionalLong token(Held held) {
                                return OptionalLong.of(
                                        super.token(held).orElseThrow() + (held.attempt.shared() ? 1_000_000 : 0));
                            }
                        },
                        "tokens out of order",
                        "H3_tokensRiseAcrossModes",
                        "F1_tokensRiseAfterAnIdleTime"),
                Saboteur.of(
                        "leaves a released reader to expire",
                        () -> new BackendInterceptor() {
                            @Override
                            ReleaseOutcome release(Held held, long deadline)
                                    throws BackendException, InterruptedException {
                                return held.attempt.shared() && isLatest(this, held)
                                        ? ReleaseOutcome.RELEASED
                                        : super.release(held, deadline);
                            }
                        },
                        "waking the waiter",
                        "H5_reentrantReadsLeaveNoRenewal"),
                Saboteur.of(
                        "revokes all readers together",
                        () -> new BackendInterceptor() {
                            @Override
                            boolean revoke(Client client, String name, String holder, long deadline)
                                    throws BackendException, InterruptedException {
                                boolean revoked = super.revoke(client, name, holder, deadline);
                                if (revoked
                                        && !sharedHolders(client, name, deadline)
                                                .isEmpty()) {
                                    server().revoke(client.namespace, name);
                                }
                                return revoked;
                            }
                        },
                        "revoke did not find the reader",
                        "H6_revokingAReaderSparesTheOthers"),
                Saboteur.of(
                        "renews a reader while any reader holds the lock",
                        () -> new BackendInterceptor() {
                            @Override
                            HoldState renew(Held held, Duration lease, long deadline)
                                    throws BackendException, InterruptedException {
                                long sentAt = held.client.time.nanoTime();
                                HoldState state = super.renew(held, lease, deadline);
                                return hasReaders(held, deadline) ? new HoldState.Held(sentAt) : state;
                            }
                        },
                        "instead of renewing it",
                        "H6_revokedReaderDoesNotRevive"),
                Saboteur.of(
                        "loses readers in an election",
                        ForgetsReaders::new,
                        "a waiter was granted the lock that A holds",
                        "G4_waitersAreServedWhileAMinorityIsDown",
                        EXCLUSION),
                Saboteur.of(
                        "loses readers when a node is lost",
                        ForgetsReaders::new,
                        "two holders: the reader",
                        "G1_underNodeLoss",
                        EXCLUSION),
                Saboteur.of(
                        "loses readers when the leader is frozen",
                        ForgetsReaders::new,
                        ", shared, HELD",
                        "G1_leaderIsFrozenForLongerThanALease",
                        EXCLUSION));
    }

    private static boolean isLatest(BackendInterceptor backend, Held held) {
        return held.equals(backend.current.get(held.client.namespace + "/" + held.attempt.name()));
    }

    /** Returns whether the hold is a reader's, and its lock has any reader now. */
    private static boolean hasReaders(Held held, long deadline) throws BackendException, InterruptedException {
        return held.attempt.shared()
                && !held.client.sharedHolders(held.attempt.name(), deadline).isEmpty();
    }

    /** Keeps readers only on the leader. */
    private static final class ForgetsReaders extends QuorumCluster {
        private final List<Held> readers = new CopyOnWriteArrayList<>();

        ForgetsReaders() {
            super(3);
        }

        @Override
        OptionalLong token(Held held) {
            if (held.attempt.shared()) {
                readers.add(held);
            }
            return super.token(held);
        }

        @Override
        void elected() {
            readers.stream()
                    .filter(held -> !held.released)
                    .forEach(held -> server().revoke(held.client.namespace, held.attempt.name()));
            readers.clear();
        }
    }
}
