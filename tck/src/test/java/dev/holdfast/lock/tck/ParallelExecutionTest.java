package dev.holdfast.lock.tck;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.platform.engine.discovery.DiscoverySelectors.selectNestedMethod;

import dev.holdfast.lock.internal.SystemTime;
import dev.holdfast.lock.tck.internal.catalog.Check;
import dev.holdfast.lock.tck.internal.catalog.Profile;
import dev.holdfast.lock.tck.internal.report.Report;
import dev.holdfast.lock.tck.internal.runner.Catalog;
import dev.holdfast.lock.tck.internal.runner.HarnessPool;
import java.lang.reflect.Method;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.InvocationInterceptor;
import org.junit.jupiter.api.extension.ReflectiveInvocationContext;
import org.junit.jupiter.api.io.TempDir;
import org.junit.platform.engine.DiscoverySelector;
import org.junit.platform.testkit.engine.EngineTestKit;

/** Verifies which checks may run at the same time when JUnit runs in parallel. */
@Tag("slow")
class ParallelExecutionTest {
    private static final String ONE = "X5_sameClientWorksAfterAServerRestart";
    private static final String OTHER = "G1_underServerRestart";
    private static final String SHARING = "E1_secondClientIsRefused";
    private static final String IN_PROCESS = "C7_libraryThreadsAreDaemons";

    private static CyclicBarrier barrier = new CyclicBarrier(2);
    private static long limitMillis;
    private static final AtomicInteger OVERLAPPING = new AtomicInteger();
    private static final AtomicInteger SERVERS = new AtomicInteger();

    @TempDir
    Path reports = Path.of("");

    /** Makes each check wait for the other, up to a timeout. */
    static final class Rendezvous implements InvocationInterceptor {
        @Override
        public void interceptTestMethod(
                Invocation<@Nullable Void> invocation,
                ReflectiveInvocationContext<Method> invocationContext,
                ExtensionContext extensionContext)
                throws Throwable {
            try {
                barrier.await(limitMillis, TimeUnit.MILLISECONDS);
                OVERLAPPING.incrementAndGet();
            } catch (TimeoutException e) {
                barrier.reset();
            }
            invocation.proceed();
        }
    }

    @ExtendWith(Rendezvous.class)
    static class OnMemory extends LockProviderTck {
        @Override
        protected Harness harness() {
            SERVERS.incrementAndGet();
            return new MemoryHarness(new SystemTime());
        }
    }

    @BeforeEach
    void begin() {
        barrier = new CyclicBarrier(2);
        OVERLAPPING.set(0);
        SERVERS.set(0);
        System.setProperty(HarnessPool.SIZE_PROPERTY, "2");
    }

    @AfterEach
    void end() {
        System.clearProperty(HarnessPool.SIZE_PROPERTY);
    }

    /** Runs two checks, and returns how many of them overlapped with the other. */
    private int countOverlapping(String one, String other, long limitMillis) {
        ParallelExecutionTest.limitMillis = limitMillis;
        EngineTestKit.engine("junit-jupiter")
                .selectors(Catalog.checks().stream()
                        .filter(check -> List.of(one, other).contains(check.name()))
                        .map(ParallelExecutionTest::select)
                        .toArray(DiscoverySelector[]::new))
                .configurationParameter(Report.DIRECTORY_PROPERTY, reports.toString())
                .configurationParameter(Profile.PROPERTY, "gate")
                .configurationParameter("junit.jupiter.execution.parallel.enabled", "true")
                .configurationParameter("junit.jupiter.execution.parallel.config.strategy", "fixed")
                .configurationParameter("junit.jupiter.execution.parallel.config.fixed.parallelism", "4")
                .execute()
                .testEvents()
                .assertStatistics(tests -> tests.started(2).succeeded(2));
        return OVERLAPPING.get();
    }

    private static DiscoverySelector select(Check check) {
        for (Class<?> family : LockProviderTck.class.getDeclaredClasses()) {
            if (family.getSimpleName().equals(check.family())) {
                return selectNestedMethod(List.of(OnMemory.class), family, check.method());
            }
        }
        throw new IllegalArgumentException(check.family());
    }

    @Test
    void exclusiveChecksRunInParallelOnTwoHarnesses() {
        assertThat(countOverlapping(ONE, OTHER, 10_000)).isEqualTo(2);
        assertThat(SERVERS).hasValue(2);
    }

    @Test
    void exclusiveChecksRunSequentiallyOnOneHarness() {
        System.clearProperty(HarnessPool.SIZE_PROPERTY);
        assertThat(countOverlapping(ONE, OTHER, 200)).isZero();
        assertThat(SERVERS).hasValue(1);
    }

    @Test
    void sharingCheckNeverOverlapsAnExclusiveCheck() {
        assertThat(countOverlapping(SHARING, OTHER, 200)).isZero();
    }

    @Test
    void processExclusiveCheckRunsAlone() {
        assertThat(countOverlapping(IN_PROCESS, OTHER, 200)).isZero();
    }
}
