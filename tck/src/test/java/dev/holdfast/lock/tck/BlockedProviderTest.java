package dev.holdfast.lock.tck;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.internal.SystemTime;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.tck.internal.catalog.Profile;
import dev.holdfast.lock.tck.internal.fault.Proxies;
import dev.holdfast.lock.tck.internal.report.CheckResult.Outcome;
import dev.holdfast.lock.tck.internal.report.ConsoleSummary;
import dev.holdfast.lock.tck.internal.report.Report;
import dev.holdfast.lock.tck.internal.runner.Catalog;
import dev.holdfast.lock.tck.internal.runner.TimeLimit;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntPredicate;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs checks on providers that block and ignore interrupts. */
@Timeout(value = 90, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag("slow")
class BlockedProviderTest {
    private static final String CHECKS = "E3_freeForEveryClientAfterRelease|E4_differentNamesDoNotExclude";
    private static final String FRAME = "BlockedProviderTest.block(";

    private final CompletableFuture<Boolean> testEnded = new CompletableFuture<>();
    private final AtomicInteger clients = new AtomicInteger();
    private volatile Runnable beforeBlocking = () -> {};

    @TempDir
    Path reports = Path.of("");

    @AfterEach
    void unblock() {
        System.clearProperty(TimeLimit.PROPERTY);
        testEnded.complete(true);
    }

    private void block() {
        beforeBlocking.run();
        testEnded.join();
    }

    /** Blocks a backend method of some clients. Client 1 reads the guarantees; on real time, client 2 probes its route. */
    private Harness blocking(Harness servers, String method, IntPredicate affected) {
        return Proxies.override(Harness.class, servers, "route", (none, unused) -> {
            Route route = servers.route();
            boolean blocks = affected.test(clients.incrementAndGet());
            LockProvider provider = Proxies.override(
                    LockProvider.class,
                    route.provider(),
                    "open",
                    (options, open) ->
                            Proxies.override(LockBackend.class, (LockBackend) open.call(), method, (args, original) -> {
                                block();
                                return original.call();
                            }));
            return Route.of(blocks ? provider : route.provider(), route::options);
        });
    }

    private Report run(Harness harness, String checks) {
        Report report = DirectRun.of(harness, Catalog.gate(), checks, reports);
        assertThat(ConsoleSummary.of(report)).contains(FRAME).doesNotContain("is broken");
        assertThat(reports.resolve(UriTck.class.getName() + ".html")).content().contains(FRAME);
        return report;
    }

    /** Interrupts JUnit's thread as its timeout does, as soon as the provider blocks. */
    private void timeOutWhenBlocked() {
        beforeBlocking = Thread.currentThread()::interrupt;
    }

    @Test
    void blockedCloseFailsItsCheckAndTheRunGoesOn() {
        timeOutWhenBlocked();
        Report report = run(blocking(new MemoryHarness(new SystemTime()), "close", client -> client == 3), CHECKS);

        assertThat(ConsoleSummary.of(report)).contains("[inconclusive]", "closing the check's clients timed out");
        assertThat(report.count(Outcome.PASSED)).isEqualTo(1);
    }

    @Tag("full")
    @Test
    void runStopsAfterThreeBlockedChecks() {
        timeOutWhenBlocked();
        Report report = run(
                blocking(new MemoryHarness(new SystemTime()), "acquire", client -> client > 2),
                CHECKS + "|E1_secondClientIsRefused|F1_tokensRiseAcrossClients");

        assertThat(ConsoleSummary.of(report)).contains("The run stopped early, because 3 checks");
        assertThat(report.failures()).hasSize(3);
    }

    @Test
    void blockedCheckStopsARunOnVirtualTime() {
        timeOutWhenBlocked();
        Report report = run(blocking(new MemoryHarness(true), "acquire", client -> true), CHECKS);

        assertThat(ConsoleSummary.of(report)).contains("The run stopped early");
        assertThat(report.failures()).hasSize(1);
    }

    @Tag("full")
    @Test
    void idleTimeIsAddedToAConfiguredLimit() {
        System.setProperty(TimeLimit.PROPERTY, "4");
        String idle = System.setProperty("holdfast.idle", "5s");
        try {
            Report report = DirectRun.of(
                    new MemoryHarness(new SystemTime()), Catalog.safety(), "F1_tokensRiseAfterAnIdleTime", reports);

            assertThat(report.count(Outcome.PASSED))
                    .as(ConsoleSummary.of(report))
                    .isOne();
        } finally {
            System.getProperties().compute("holdfast.idle", (name, value) -> idle);
        }
    }

    @Tag("full")
    @Test
    void leakedThreadIsShownWithItsStack() {
        Harness harness = new MemoryHarness(new SystemTime()) {
            @Override
            public Route route() {
                new Thread(BlockedProviderTest.this::block, "leaked").start();
                return super.route();
            }
        };

        assertThat(ConsoleSummary.of(DirectRun.of(harness, Catalog.all(Profile.QUICK), "C5_noThreadIsLeft", reports)))
                .contains("still alive", FRAME);
    }

    @Test
    void blockedFirstClientStillGivesAReport() {
        System.setProperty(TimeLimit.PROPERTY, "5");
        Report report = run(blocking(new MemoryHarness(true), "close", client -> true), CHECKS);

        assertThat(ConsoleSummary.of(report)).contains("opening and closing the first client timed out");
    }
}
