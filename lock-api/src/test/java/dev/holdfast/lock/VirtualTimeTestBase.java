package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.internal.memory.MemoryLockProvider;
import dev.holdfast.lock.internal.memory.MemoryServer;
import dev.holdfast.lock.memory.VirtualTime;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.logging.Level;
import java.util.logging.Logger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;

/** A fixture with a scripted client and ordinary clients that share one memory server on virtual time. */
abstract class VirtualTimeTestBase {
    static final LockRequest X = LockRequest.of("x");

    private static final Logger LOGGER = Logger.getLogger("dev.holdfast.lock");

    /** Separates a test's threads from those that earlier tests have left behind. */
    private static final InheritableThreadLocal<List<String>> WARNINGS = new InheritableThreadLocal<>();

    /** The warnings that the library has logged on the test's threads. */
    final List<String> warnings = new CopyOnWriteArrayList<>();

    /** Records the log instead of printing it, because these tests provoke failures. */
    @BeforeEach
    void recordWarnings() {
        WARNINGS.set(warnings);
        LOGGER.setFilter(entry -> {
            // Tests drop the leases of probes such as other().tryAcquire(X), and the collector can run at any time.
            boolean leak = entry.getMessage().contains("garbage-collected");
            if (entry.getLevel().equals(Level.WARNING) && !leak && WARNINGS.get() != null) {
                WARNINGS.get().add(entry.getMessage());
            }
            return false;
        });
    }

    @AfterEach
    void logAgain() {
        LOGGER.setFilter(null);
        WARNINGS.remove();
    }

    final VirtualTime time = new VirtualTime();
    final MemoryServer server = MemoryServer.durable(time);
    final MemoryServer.Link link = server.link();
    final ScriptedProvider provider = new ScriptedProvider(link);

    LockClient open(String... options) {
        return LockClient.open(provider, options(options), time);
    }

    LockClient plain(MemoryServer.Link link, String... options) {
        return LockClient.open(MemoryLockProvider.on(link), options(options), time);
    }

    LockClient other() {
        return plain(server.link());
    }

    private static LockOptions options(String... options) {
        LockOptions.Builder b = LockOptions.builder("memory");
        for (int i = 0; i < options.length; i += 2) {
            b.option(options[i], options[i + 1]);
        }
        return b.build();
    }

    <T> CompletableFuture<T> start(Callable<T> body) {
        CompletableFuture<T> result = new CompletableFuture<>();
        time.start(() -> {
            try {
                result.complete(body.call());
            } catch (Throwable e) {
                result.completeExceptionally(e);
            }
        });
        return result;
    }

    <T> T join(CompletableFuture<T> future) throws InterruptedException {
        assertThat(time.await(future, time.nanoTime() + Duration.ofMinutes(5).toNanos()))
                .isTrue();
        return future.join();
    }

    static Duration ms(long millis) {
        return Duration.ofMillis(millis);
    }

    static Duration s(long seconds) {
        return Duration.ofSeconds(seconds);
    }

    Duration since(long instant) {
        return Duration.ofNanos(time.nanoTime() - instant);
    }

    /** Runs the body on virtual time, which advances whenever all threads are blocked. */
    void timed(Body body) throws Exception {
        time.run(() -> {
            body.run();
            return true;
        });
    }

    interface Body {
        void run() throws Exception;
    }
}
