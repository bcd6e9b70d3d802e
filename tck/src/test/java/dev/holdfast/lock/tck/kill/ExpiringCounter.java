package dev.holdfast.lock.tck.kill;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.spi.TimeSource;
import java.time.Duration;

/** Simulates a token counter that the server deletes when no client has been connected for some time. */
final class ExpiringCounter extends BackendInterceptor {
    private final Duration timeToLive;
    private int connected;
    private long lastClosedAt;

    ExpiringCounter(Duration timeToLive) {
        this.timeToLive = timeToLive;
    }

    @Override
    LockBackend open(LockProvider provider, LockOptions options, TimeSource time) throws BackendException {
        LockBackend backend = super.open(provider, options, time);
        synchronized (this) {
            if (connected++ == 0 && time.nanoTime() - lastClosedAt >= timeToLive.toNanos()) {
                server().setLastToken("holdfast", 0);
            }
        }
        return backend;
    }

    @Override
    void close(Client client) {
        super.close(client);
        synchronized (this) {
            connected--;
            lastClosedAt = client.time.nanoTime();
        }
    }
}
