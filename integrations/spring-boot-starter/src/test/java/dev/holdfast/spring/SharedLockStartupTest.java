package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.Option;
import dev.holdfast.lock.internal.memory.MemoryLockProvider;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.spi.TimeSource;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.core.NestedExceptionUtils;

/** Tests which uses of the attribute shared fail at startup. */
class SharedLockStartupTest {
    private static final String REASON = "the test's server has no shared locks";

    private final AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();
    private final CompletableFuture<Void> reachable = CompletableFuture.completedFuture(null);

    static class Reader {
        @DistributedLock(name = "x", shared = true)
        public void read() {}
    }

    static class Writer {
        @DistributedLock(name = "x")
        public void write() {}
    }

    static class WithPermits {
        @DistributedLock(name = "x", shared = true, permits = 2)
        public void read() {}
    }

    static class WithMinimumHold {
        @DistributedLock(name = "x", shared = true, holdAtLeast = "1s")
        public void read() {}
    }

    /** A backend without shared locks, which opens when the future completes. */
    private record Exclusive(boolean declaresSharedLocks, CompletableFuture<Void> reachable)
            implements LockProvider, LockBackend {
        @Override
        public int spiLevel() {
            return SPI_LEVEL;
        }

        @Override
        public String scheme() {
            return MemoryLockProvider.SCHEME;
        }

        @Override
        public LockGuarantees declared() {
            return new MemoryLockProvider()
                    .declared().toBuilder()
                            .needs()
                            .sharedLocks(declaresSharedLocks)
                            .build();
        }

        @Override
        public List<Option<?>> options() {
            return List.of();
        }

        @Override
        public LockBackend open(LockOptions options, TimeSource time) {
            reachable.join();
            return this;
        }

        @Override
        public Observed observed() {
            return new Observed(
                    declared().toBuilder().sharedLocks(false).build(),
                    declaresSharedLocks ? List.of(REASON) : List.of());
        }

        @Override
        public Duration effectiveLease(Duration requested, boolean renewed) {
            return requested;
        }

        @Override
        public AcquireResult acquire(AcquireAttempt attempt, long deadline) {
            throw new AssertionError("startup must not acquire locks");
        }

        @Override
        public boolean abandon(AcquireAttempt attempt, long deadline) {
            return true;
        }

        @Override
        public void close() {}
    }

    @AfterEach
    void close() {
        context.close();
    }

    private void useClient(Exclusive provider, String uri, boolean lazyBean) {
        context.registerBean(
                "locks",
                LockClient.class,
                () -> LockClient.open(provider, LockOptions.parse(uri)),
                definition -> definition.setLazyInit(lazyBean));
    }

    private void start(Class<?> bean) {
        context.register(LockAnnotationConfiguration.class, bean);
        context.refresh();
    }

    private void assertRefused(Class<?> bean, String text) {
        assertThatThrownBy(() -> start(bean))
                .satisfies(failure -> assertThat(NestedExceptionUtils.getMostSpecificCause(failure))
                        .isInstanceOf(LockConfigurationException.class)
                        .hasMessageContainingAll(bean.getName(), text));
    }

    @Test
    void refusesPermits() {
        assertRefused(WithPermits.class, "remove permits");
    }

    @Test
    void refusesAMinimumHoldTime() {
        assertRefused(WithMinimumHold.class, "other readers out; remove shared");
    }

    @Test
    void refusesAProviderWithoutTheClaim() {
        useClient(new Exclusive(false, reachable), "memory:?connect=lazy", false);
        assertRefused(Reader.class, "shared = true needs shared locks");
    }

    @Test
    void refusesServersWithoutTheClaimAndGivesTheirReason() {
        useClient(new Exclusive(true, reachable), "memory:", false);
        assertRefused(Reader.class, REASON);
    }

    @Test
    void exclusiveMethodsNeedNoClaim() {
        useClient(new Exclusive(false, reachable), "memory:", false);
        start(Writer.class);
        assertThat(context.isActive()).isTrue();
    }

    @Test
    void aLazyBeanStaysLazyAndFailsAtTheFirstCall() {
        useClient(new Exclusive(false, reachable), "memory:", true);
        start(Reader.class);
        assertThat(context.getBeanFactory().containsSingleton("locks")).isFalse();
        assertThatThrownBy(context.getBean(Reader.class)::read).isInstanceOf(UnsupportedOperationException.class);
    }

    @Test
    void aClientThatHasNotConnectedFailsAtTheFirstCall() {
        CompletableFuture<Void> later = new CompletableFuture<>();
        useClient(new Exclusive(true, later), "memory:?connect=lazy", false);
        try {
            start(Reader.class);
        } finally {
            later.complete(null);
        }
        assertThatThrownBy(context.getBean(Reader.class)::read)
                .isInstanceOf(UnsupportedOperationException.class)
                .hasMessageContaining(REASON);
    }
}
