package dev.holdfast.lock.tck.kill;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.tck.DirectRun;
import dev.holdfast.lock.tck.internal.report.CheckResult;
import dev.holdfast.lock.tck.internal.report.ConsoleSummary;
import dev.holdfast.lock.tck.internal.report.Report;
import dev.holdfast.lock.tck.internal.runner.Catalog;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Verifies that the checks with readers accept unusual behaviour only if the specification allows it. */
class SharedVerdictsTest {
    private static final String INSPECTION = "H6_inspectionListsTheReaders";

    @TempDir
    Path reports = Path.of("");

    @Test
    void clientMayWithdrawItsClaimWhileItsProbeIsRetried() {
        Set<BackendInterceptor.Client> withdrawn = ConcurrentHashMap.newKeySet();
        assertPasses("G1_underServerRestart", new BackendInterceptor() {
            @Override
            AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
                    throws BackendException, InterruptedException {
                Held holder = current.get(client.namespace + "/" + attempt.name());
                if (attempt.shared() && holder != null && !holder.attempt.shared()) {
                    withdrawn.add(client);
                    throw new BackendException(BackendException.Kind.UNAVAILABLE, "the client reconnects", null);
                }
                return super.acquire(client, attempt, deadline);
            }

            @Override
            LockBackend.Observed observed(Client client) {
                LockBackend.Observed observed = super.observed(client);
                return new LockBackend.Observed(
                        observed.effective().toBuilder()
                                .sharedLocks(!withdrawn.contains(client))
                                .build(),
                        observed.reasons());
            }
        });
        assertThat(withdrawn).isNotEmpty();
    }

    @Test
    void laterReaderMayHaveASmallerToken() {
        assertPasses(INSPECTION, new BackendInterceptor() {
            /** The labelled reader is the second one, and sorts before the first. */
            private OptionalLong reordered(String id, OptionalLong token) {
                return OptionalLong.of(token.orElseThrow() * 10 - (id.endsWith(".report") ? 15 : 0));
            }

            @Override
            OptionalLong token(Held held) {
                return reordered(held.attempt.id(), super.token(held));
            }

            @Override
            List<LockStatus.Holder> sharedHolders(Client client, String name, long deadline)
                    throws BackendException, InterruptedException {
                return super.sharedHolders(client, name, deadline).stream()
                        .map(each ->
                                new LockStatus.Holder(each.id(), reordered(each.id(), each.token()), Optional.empty()))
                        .sorted(Comparator.comparingLong(each -> each.token().orElseThrow()))
                        .toList();
            }

            @Override
            LockStatus inspect(Client client, String name, long deadline)
                    throws BackendException, InterruptedException {
                LockStatus status = super.inspect(client, name, deadline);
                Optional<LockStatus.Holder> first =
                        sharedHolders(client, name, deadline).stream().findFirst();
                return new LockStatus(name, first.or(status::holder), status.waiters());
            }
        });
    }

    @Test
    void listingMayContainTheLockOfAnotherRun() {
        assertPasses(INSPECTION, listingAlso("tck-1a2b-7"));
    }

    @Test
    void listingMustNotContainTheEntriesOfReaders() {
        assertThat(run(INSPECTION, listingAlso("readers:tck-1a2b-7")).failures())
                .hasSize(1);
    }

    private static BackendInterceptor listingAlso(String other) {
        return new BackendInterceptor() {
            private String inspected = "";

            @Override
            LockStatus inspect(Client client, String name, long deadline)
                    throws BackendException, InterruptedException {
                inspected = name;
                return super.inspect(client, name, deadline);
            }

            @Override
            Optional<List<LockStatus>> heldLocks(Client client, long deadline)
                    throws BackendException, InterruptedException {
                LockStatus own = inspect(client, inspected, deadline);
                return Optional.of(List.of(new LockStatus(other, own.holder(), own.waiters()), own));
            }
        };
    }

    private void assertPasses(String check, BackendInterceptor backend) {
        Report report = run(check, backend);
        assertThat(report.count(CheckResult.Outcome.PASSED))
                .as(ConsoleSummary.of(report))
                .isOne();
    }

    private Report run(String check, BackendInterceptor backend) {
        return DirectRun.of(backend.harness(true, true), Catalog.gate(), check, reports);
    }
}
