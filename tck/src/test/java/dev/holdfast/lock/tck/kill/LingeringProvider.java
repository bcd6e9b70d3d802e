package dev.holdfast.lock.tck.kill;

import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.Option;
import dev.holdfast.lock.internal.memory.MemoryLockProvider;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.spi.TimeSource;
import java.util.List;
import java.util.concurrent.CountDownLatch;

/**
 * A memory provider that starts a non-daemon thread, so that the JVM cannot exit. Registered with {@link
 * java.util.ServiceLoader}.
 */
public final class LingeringProvider implements LockProvider {
    static final String SCHEME = "lingering";

    private final MemoryLockProvider memory = new MemoryLockProvider();

    @Override
    public int spiLevel() {
        return SPI_LEVEL;
    }

    @Override
    public String scheme() {
        return SCHEME;
    }

    @Override
    public LockGuarantees declared() {
        return memory.declared();
    }

    @Override
    public List<Option<?>> options() {
        return memory.options();
    }

    @Override
    public LockBackend open(LockOptions options, TimeSource time) throws BackendException {
        CountDownLatch never = new CountDownLatch(1);
        Thread thread = new Thread(
                () -> {
                    try {
                        never.await();
                    } catch (InterruptedException e) {
                        Thread.currentThread().interrupt();
                    }
                },
                "lingering");
        thread.setDaemon(false);
        thread.start();
        return memory.open(options, time);
    }
}
