package dev.holdfast.shedlock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.internal.memory.MemoryLockProvider;
import dev.holdfast.lock.internal.memory.MemoryServer;
import dev.holdfast.lock.memory.VirtualTime;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.testing.LoggedWarnings;
import dev.holdfast.lock.testing.Wait;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.SimpleLock;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests outages and losses on the memory backend, whose leases run on virtual time. */
@Timeout(60)
class HoldfastLockProviderTest {
    private static final Duration HOUR = Duration.ofHours(1);
    private static final LockOptions OPTIONS = LockOptions.parse("memory:?operation-timeout=20s");

    private final VirtualTime time = new VirtualTime();
    private final MemoryServer server = MemoryServer.create(time);
    private final MemoryServer.Link link = server.link();

    @AutoClose
    private final LoggedWarnings warnings = new LoggedWarnings(HoldfastLockProvider.class);

    @AutoClose
    private final LoggedWarnings clientWarnings = new LoggedWarnings(LockClient.class);

    private void assertLossLoggedOnce() {
        assertThat(clientWarnings.messages())
                .filteredOn(line -> line.matches(".*\"job\".* was lost.*"))
                .hasSize(1);
        assertThat(warnings.messages()).isEmpty();
    }

    private interface Scenario {
        void run(LockClient client, HoldfastLockProvider rival) throws Exception;
    }

    private void run(Scenario scenario) throws Exception {
        run(MemoryLockProvider.on(link), scenario);
    }

    private void run(LockProvider backend, Scenario scenario) throws Exception {
        time.run(() -> {
            try (LockClient client = LockClient.open(backend, OPTIONS, time);
                    LockClient rival = LockClient.open(MemoryLockProvider.on(server.link()), OPTIONS, time)) {
                scenario.run(client, new HoldfastLockProvider(rival));
            }
            return true;
        });
    }

    private static LockConfiguration job(Duration lockAtMostFor) {
        return new LockConfiguration(Instant.now(), "job", lockAtMostFor, Duration.ZERO);
    }

    @Test
    void keepsTheLockThroughAnOutageUntilLockAtMostFor() throws Exception {
        run((client, rival) -> {
            SimpleLock lock = new HoldfastLockProvider(client).lock(job(HOUR)).orElseThrow();
            link.cut();
            time.sleep(HOUR.minusSeconds(5));
            link.mend();
            time.sleep(Duration.ofSeconds(4));
            assertThat(rival.lock(job(HOUR))).isEmpty();
            lock.unlock();
            assertThat(server.isHeld("holdfast", "job")).isFalse();
        });
        assertThat(warnings.messages()).isEmpty();
    }

    @Test
    void aShortLeaseEndsInAnOutageAndTheLossIsLoggedOnce() throws Exception {
        run((client, rival) -> {
            SimpleLock lock = new HoldfastLockProvider(client, Duration.ofSeconds(10))
                    .lock(job(HOUR))
                    .orElseThrow();
            link.cut();
            time.sleep(Duration.ofSeconds(11));
            rival.lock(job(HOUR)).orElseThrow().unlock();
            assertLossLoggedOnce();
            link.mend();
            lock.unlock();
        });
        assertLossLoggedOnce();
    }

    @Test
    void unlockLogsALossThatNoRenewalHasNoticed() throws Exception {
        run((client, rival) -> {
            SimpleLock lock = new HoldfastLockProvider(client).lock(job(HOUR)).orElseThrow();
            assertThat(server.revoke("holdfast", "job")).isTrue();
            lock.unlock();
        });
        assertLossLoggedOnce();
    }

    @Test
    void extendFailsIfTheServerHasGrantedTheLockToAnotherInstance() throws Exception {
        run((client, rival) -> {
            SimpleLock lock = new HoldfastLockProvider(client).lock(job(HOUR)).orElseThrow();
            assertThat(server.revoke("holdfast", "job")).isTrue();
            SimpleLock next = rival.lock(job(HOUR)).orElseThrow();
            assertThat(lock.extend(HOUR, Duration.ZERO)).isEmpty();
            assertThat(server.isHeld("holdfast", "job")).isTrue();
            next.unlock();
        });
        assertLossLoggedOnce();
    }

    @Test
    void keepsALongerExtensionThroughAnOutage() throws Exception {
        run((client, rival) -> {
            SimpleLock lock = new HoldfastLockProvider(client)
                    .lock(job(Duration.ofMinutes(1)))
                    .orElseThrow();
            lock = lock.extend(HOUR, Duration.ZERO).orElseThrow();
            link.cut();
            time.sleep(HOUR.minusMinutes(1));
            assertThat(rival.lock(job(HOUR))).isEmpty();
            link.mend();
            lock = lock.extend(HOUR.multipliedBy(2), Duration.ZERO).orElseThrow();
            assertThat(rival.lock(job(HOUR))).isEmpty();
            lock.unlock();
            rival.lock(job(HOUR)).orElseThrow().unlock();
        });
        assertThat(warnings.messages()).isEmpty();
    }

    /** ShedLock's {@code KeepAliveLockProvider} extends after each half of {@code lockAtMostFor}. */
    @Test
    void keepsRepeatedExtensionsThroughAnOutageAndLogsTheirLoss() throws Exception {
        Duration period = Duration.ofMinutes(10);
        run((client, rival) -> {
            SimpleLock lock = new HoldfastLockProvider(client).lock(job(period)).orElseThrow();
            for (int i = 0; i < 5; i++) {
                time.sleep(period.dividedBy(2));
                lock = lock.extend(period, Duration.ZERO).orElseThrow();
            }
            link.cut();
            time.sleep(period.minusSeconds(1));
            assertThat(rival.lock(job(period))).isEmpty();
            assertThat(warnings.messages()).isEmpty();
            time.sleep(Duration.ofSeconds(10));
            rival.lock(job(period)).orElseThrow().unlock();
            assertLossLoggedOnce();
        });
    }

    @Test
    void extendThrowsInAnOutageIfItExceedsTheLease() throws Exception {
        run((client, rival) -> {
            SimpleLock first = new HoldfastLockProvider(client).lock(job(HOUR)).orElseThrow();
            link.cut();
            SimpleLock lock = first.extend(HOUR.dividedBy(2), Duration.ZERO).orElseThrow();
            assertThatThrownBy(() -> lock.extend(HOUR.multipliedBy(2), Duration.ZERO))
                    .isInstanceOf(LockUnavailableException.class);
            link.mend();
            assertThat(rival.lock(job(HOUR))).isEmpty();
            lock.unlock();
            rival.lock(job(HOUR)).orElseThrow().unlock();
        });
        assertThat(warnings.messages()).isEmpty();
    }

    @Test
    void lockAtLeastForOfAnExtensionOutlastsTheClient() throws Exception {
        Duration minimum = Duration.ofMinutes(10);
        run((client, rival) -> {
            SimpleLock lock = new HoldfastLockProvider(client).lock(job(HOUR)).orElseThrow();
            lock.extend(minimum, minimum).orElseThrow().unlock();
            client.close();
            time.sleep(minimum.dividedBy(2));
            assertThat(rival.lock(job(HOUR))).isEmpty();
            time.sleep(minimum);
            rival.lock(job(HOUR)).orElseThrow().unlock();
        });
    }

    private static LockConfiguration jobOfAtLeast(int seconds) {
        return new LockConfiguration(Instant.now(), "job", HOUR, Duration.ofSeconds(seconds));
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void anInstanceThatDiesAfterItsTaskDoesNotBlockTheNextTick(boolean extended) throws Exception {
        run((client, rival) -> {
            SimpleLock lock = new HoldfastLockProvider(client)
                    .lock(jobOfAtLeast(extended ? 1 : 120))
                    .orElseThrow();
            if (extended) {
                lock = lock.extend(HOUR.multipliedBy(2), Duration.ofMinutes(2)).orElseThrow();
            }
            lock.unlock();
            time.sleep(Duration.ofSeconds(2));
            link.cut();
            time.sleep(Duration.ofSeconds(100));
            assertThat(rival.lock(jobOfAtLeast(120))).isEmpty();
            time.sleep(Duration.ofSeconds(21));
            rival.lock(jobOfAtLeast(120)).orElseThrow().unlock();
        });
    }

    /** A lazy client learns the limit when it connects. */
    @Test
    void warnsAboutALimitThatBecomesKnownAfterStartup() throws Exception {
        LockProvider memory = MemoryLockProvider.on(link);
        AtomicBoolean known = new AtomicBoolean();
        LockProvider limited = proxy(LockProvider.class, (self, method, arguments) -> {
            Object result = method.invoke(memory, arguments);
            return result instanceof LockBackend backend
                    ? proxy(
                            LockBackend.class,
                            (unused, call, values) -> call.getName().equals("longestLease") && known.get()
                                    ? Duration.ofSeconds(40)
                                    : call.invoke(backend, values))
                    : result;
        });
        run(limited, (client, rival) -> {
            HoldfastLockProvider provider = new HoldfastLockProvider(client);
            known.set(true);
            provider.lock(job(HOUR)).orElseThrow().unlock();
        });
        assertThat(warnings.messages()).singleElement().asString().contains("longest lease is 40 s");
    }

    /** A provider need not declare its limit with {@link LockBackend#longestLease}. */
    @Test
    void usesTheDefaultLeaseIfTheBackendRejectsALongOne() throws Exception {
        LockProvider memory = MemoryLockProvider.on(link);
        LockProvider limited = proxy(LockProvider.class, (self, method, arguments) -> {
            Object result = method.invoke(memory, arguments);
            return result instanceof LockBackend backend ? rejectingLongLeases(backend) : result;
        });
        run(limited, (client, rival) -> {
            HoldfastLockProvider provider = new HoldfastLockProvider(client);
            for (int i = 0; i < 2; i++) {
                provider.lock(job(HOUR)).orElseThrow().unlock();
            }
        });
        assertThat(warnings.messages()).singleElement().asString().contains("lockAtMostFor", "one minute at most");
    }

    private static LockBackend rejectingLongLeases(LockBackend backend) {
        return proxy(LockBackend.class, (self, method, arguments) -> {
            if (method.getName().equals("effectiveLease") && ((Duration) arguments[0]).toSeconds() > 60) {
                throw new IllegalArgumentException("one minute at most");
            }
            return method.invoke(backend, arguments);
        });
    }

    private static <T> T proxy(Class<T> type, InvocationHandler handler) {
        return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
    }

    /** ShedLock's own test expects a free lock as soon as {@code extend} has returned. This test uses real time. */
    @Test
    void extendOfAnExpiredLockWaitsForTheReleaseInFlight() throws Exception {
        MemoryServer slow = MemoryServer.create();
        CompletableFuture<Boolean> releasing = new CompletableFuture<>();
        slow.setHook((step, operation, name) -> {
            if (operation.equals("release") && releasing.complete(true)) {
                LockSupport.parkNanos(Duration.ofMillis(300).toNanos());
            }
        });
        try (LockClient client = LockClient.open(MemoryLockProvider.on(slow.link()), OPTIONS)) {
            SimpleLock lock = new HoldfastLockProvider(client)
                    .lock(job(Duration.ofMillis(2)))
                    .orElseThrow();
            Wait.until("the release has arrived", releasing::isDone);
            assertThat(lock.extend(HOUR, Duration.ZERO)).isEmpty();
            assertThat(slow.isHeld("holdfast", "job")).isFalse();
            // The warning must not reach the next test.
            Wait.until("the overrun is logged", () -> !warnings.messages().isEmpty());
        }
    }
}
