package dev.holdfast.shedlock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.time.Instant;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.logging.Logger;
import net.javacrumbs.shedlock.core.ExtensibleLockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.SimpleLock;
import net.javacrumbs.shedlock.test.support.AbstractExtensibleLockProviderIntegrationTest;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Runs ShedLock's own base and extension suites against the adapter. */
abstract class ShedLockContract extends AbstractExtensibleLockProviderIntegrationTest {
    private String address;
    private LockClient client;
    private HoldfastLockProvider provider;

    abstract String uri();

    @BeforeEach
    void open() {
        address = uri() + (uri().contains("?") ? "&" : "?") + "namespace=" + UUID.randomUUID();
        client = LockProviders.open(address);
        provider = new HoldfastLockProvider(client);
    }

    @AfterEach
    void close() {
        client.close();
    }

    /** Replaces ShedLock's test, which allows the release only 50 ms. */
    @Test
    @Override
    public void shouldTimeout() throws InterruptedException {
        Logger logger = Logger.getLogger(HoldfastLockProvider.class.getName());
        CompletableFuture<String> warning = new CompletableFuture<>();
        logger.setFilter(entry -> entry.getMessage().contains("overrun") && !warning.complete(entry.getMessage()));
        try {
            assertThat(provider.lock(
                            new LockConfiguration(Instant.now(), "overrun", Duration.ofMillis(50), Duration.ZERO)))
                    .isPresent();
            assertThat(warning)
                    .succeedsWithin(Duration.ofSeconds(20))
                    .asString()
                    .contains("lockAtMostFor");
            assertUnlocked("overrun");
        } finally {
            logger.setFilter(null);
        }
    }

    @Test
    void closingTheClientWaitsForARunningTask() throws Exception {
        SimpleLock lock = provider.lock(lockConfig("running")).orElseThrow();
        Thread closing = new Thread(client::close);
        try (LockClient rival = LockProviders.open(address)) {
            closing.start();
            Wait.until(
                    "the client waits or is closed",
                    () -> !closing.isAlive() || closing.getState() == Thread.State.TIMED_WAITING);
            assertThat(rival.tryAcquire(LockRequest.of("running").waitUpTo(Duration.ofMillis(300))))
                    .isEmpty();
            lock.unlock();
            closing.join();
            assertThat(rival.tryAcquire(LockRequest.of("running").waitUpTo(Duration.ofSeconds(20))))
                    .isPresent();
        }
    }

    @Override
    protected ExtensibleLockProvider getLockProvider() {
        return provider;
    }

    @Override
    protected void assertLocked(String name) {
        assertThatCode(() -> assertThat(isLocked(name)).as("locked").isTrue()).doesNotThrowAnyException();
    }

    @Override
    protected void assertUnlocked(String name) {
        assertThatCode(() -> assertThat(isLocked(name)).as("locked").isFalse()).doesNotThrowAnyException();
    }

    private boolean isLocked(String name) throws InterruptedException {
        return client.inspect(name).orElseThrow().holder().isPresent();
    }
}
