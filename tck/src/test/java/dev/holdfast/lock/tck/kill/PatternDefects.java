package dev.holdfast.lock.tck.kill;

import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import java.util.List;

/** The saboteurs and mutants with a defect in labels, permits, asynchronous calls or elections. */
final class PatternDefects {
    private static final String SEMAPHORE = "internal/engine/semaphore/";
    private static final String ASYNC = "internal/engine/pattern/AsyncAcquirer.java";
    private static final String CAMPAIGN = "internal/engine/pattern/Campaign.java";

    private PatternDefects() {}

    static List<Saboteur> saboteurs() {
        return List.of(
                Saboteur.of(
                        "reports 40 characters of an owner ID",
                        () -> new BackendInterceptor() {
                            @Override
                            LockStatus inspect(Client client, String name, long deadline)
                                    throws BackendException, InterruptedException {
                                LockStatus status = super.inspect(client, name, deadline);
                                return new LockStatus(
                                        name,
                                        status.holder()
                                                .map(holder -> new LockStatus.Holder(
                                                        String.format("%.40s", holder.id()),
                                                        holder.token(),
                                                        holder.remaining())),
                                        status.waiters());
                            }
                        },
                        "the reported label should be",
                        "E8_labelAppearsInTheOwnerId"),
                Saboteur.of(
                        "grants every request for a permit",
                        () -> new BackendInterceptor() {
                            @Override
                            AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
                                    throws BackendException, InterruptedException {
                                return attempt.name().contains("#permit-")
                                        ? steal(client, attempt, deadline)
                                        : super.acquire(client, attempt, deadline);
                            }
                        },
                        "although all 3 permits are held",
                        "K1_noMoreLeasesThanPermits"));
    }

    static List<Mutant> mutants() {
        return List.of(
                Mutant.of(
                        "leaves the label out of the owner ID",
                        "internal/engine/request/OwnerIds.java",
                        "label.isEmpty() ?",
                        "true ?",
                        "lacks the label",
                        "E8_labelAppearsInTheOwnerId"),
                Mutant.of(
                        "scans one permit too many",
                        SEMAPHORE + "PermitHints.java",
                        "IntStream.range(0, count)",
                        "IntStream.rangeClosed(0, count)",
                        "although all 3 permits are held",
                        "K1_noMoreLeasesThanPermits"),
                Mutant.of(
                        "keeps permit 0 apart from the plain lock",
                        "internal/engine/request/RequestSpec.java",
                        "number == 0 ? name :",
                        "false ? name :",
                        "although all 3 permits are held",
                        "K1_noMoreLeasesThanPermits"),
                Mutant.of(
                        "scans for permits without queueing",
                        SEMAPHORE + "PermitOperation.java",
                        "waiters.requestTurn(requests.queueLock())",
                        "true",
                        "the waiters that were served",
                        "K2_waitersAreServedInOrder"),
                Mutant.of(
                        "takes a released permit back although others wait",
                        SEMAPHORE + "PermitOperation.java",
                        "hints.hasJustReleased()",
                        "false",
                        "the waiters that were served",
                        "K2_waitersAreServedInOrder"),
                Mutant.of(
                        "never asks again for a permit that was busy",
                        SEMAPHORE + "PermitHints.java",
                        "permit.busyTick < tick",
                        "permit.busyTick == 0",
                        "the holder and the first waiter are partitioned",
                        "K2_permitsReturnAfterHolderAndFirstWaiterHaveGone"),
                Mutant.of(
                        "does not undo an interrupted request for a permit",
                        SEMAPHORE + "PermitRequests.java",
                        "attempt.end();",
                        "if (attempt.next() == null) { attempt.end(); }",
                        "A's call was interrupted after",
                        "K2_interruptAtAnyRequestLeaksNoPermit"),
                Mutant.of(
                        "does not undo a failed request for a permit",
                        SEMAPHORE + "PermitRequests.java",
                        "attempt.end();",
                        "if (attempt.lease() != null || attempt.wasBusy()) { attempt.end(); }",
                        "A's call lost a response after",
                        "K2_lostResponseToAnyRequestLeaksNoPermit"),
                Mutant.of(
                        "ends the wait for a permit at the first failed request",
                        SEMAPHORE + "PermitScan.java",
                        "} catch (LockException e) {",
                        "} catch (LockException e) { if (true) { throw e; }",
                        "before its wait limit",
                        "K2_resetAtAnyRequestLeaksNoPermit"),
                Mutant.of(
                        "releases on the thread that calls releaseAsync",
                        "Lease.java",
                        "return handle.releaseAsync();",
                        "return CompletableFuture.completedFuture(release());",
                        "returning from releaseAsync took",
                        "A1_callsReturnAtOnceWhileServersAreUnresponsive"),
                Mutant.of(
                        "sends requests on the thread of an asynchronous caller",
                        "LockClient.java",
                        "return async.acquire(request.spec());",
                        // An unlimited wait would block other checks until their timeouts.
                        "if (request.spec().waitNanos() > 60_000_000_000L) { return async.acquire(request.spec()); }"
                                + " try { return CompletableFuture.completedFuture(acquire(request)); }"
                                + " catch (Exception e) { return CompletableFuture.failedFuture(e); }",
                        "returning from acquireAsync took",
                        "A1_callsReturnAtOnceWhileServersAreUnresponsive"),
                Mutant.of(
                        "keeps the grant of a cancelled call",
                        ASYNC,
                        "startWaiting(request, result, lease -> { if (!result.complete(lease)) {",
                        // The listener keeps leak detection from releasing the lease.
                        "startWaiting(request, new CompletableFuture<>(), lease -> { lease.onLost(loss -> {});"
                                + " if (!result.complete(lease) && false) {",
                        "A's call was cancelled after",
                        "A2_cancellationAtAnyRequestLeavesNothingHeld",
                        "A2_cancellationEndsAWaitButNotABody"),
                Mutant.of(
                        "releases under the body of a cancelled call",
                        ASYNC,
                        "if (result.isDone()) {",
                        "result.whenComplete((v, f) -> lease.releaseAsync()); if (result.isDone()) {",
                        "the body of B's cancelled call has not completed",
                        "A2_cancellationEndsAWaitButNotABody"),
                Mutant.of(
                        "leaves the futures of a closed client incomplete",
                        ASYNC,
                        "startWaiting(request, result, lease -> { if (!result.complete(lease)) {",
                        "startWaiting(request, new CompletableFuture<>(), lease -> { if (!result.complete(lease)) {",
                        "a call of the closed client completes",
                        "A2_closingCompletesEveryCall"),
                Mutant.of(
                        "does not interrupt a leader that lost its lease",
                        CAMPAIGN,
                        "lease.onLost(loss -> interrupter.interrupt());",
                        "",
                        "body is interrupted, because its lock was revoked",
                        "T1_revokedLeaderStopsAndCampaignsAgain"),
                Mutant.of(
                        "begins a term beside the previous body",
                        CAMPAIGN,
                        "body.run(nested);",
                        "Interrupter inner = new Interrupter(time);"
                                + " time.execute(() -> { inner.begin(); try { body.run(nested); } catch (Exception e) {} });"
                                + " try { time.await(new CompletableFuture<>(), time.nanoTime() + RequestSpec.UNLIMITED); }"
                                + " finally { inner.interrupt(); }",
                        "the number of A's terms",
                        "T1_revokedLeaderStopsAndCampaignsAgain"),
                Mutant.of(
                        "stops campaigning after a loss",
                        CAMPAIGN,
                        "lease.onLost(loss -> interrupter.interrupt());",
                        "lease.onLost(loss -> stop());",
                        "A leads, because the other election is closed",
                        "T1_partitionedCandidatesCampaignAgain"),
                Mutant.of(
                        "releases before it interrupts a closed election's body",
                        CAMPAIGN,
                        "current.interrupt();",
                        "leadership().ifPresent(Lease::close); current.interrupt();",
                        "its body still runs, but its lease is RELEASED",
                        "T2_closingReleasesOnlyAfterTheBodyReturns"),
                Mutant.of(
                        "releases under a leader's body at the close timeout",
                        CAMPAIGN,
                        "if (leadership().isPresent() || hasSteppedDown()) {",
                        "leadership().ifPresent(Lease::close); if (false) {",
                        "its body still runs, but its lease is RELEASED",
                        "T2_closingReleasesOnlyAfterTheBodyReturns"),
                Mutant.of(
                        "keeps the lock of a closed election",
                        CAMPAIGN,
                        "if (lease != null) { lease.close(); }",
                        "if (lease != null && !stopped.isDone()) { lease.close(); }",
                        "both elections are closed",
                        "T2_closingDuringAnOutageLeavesNothing"));
    }
}
