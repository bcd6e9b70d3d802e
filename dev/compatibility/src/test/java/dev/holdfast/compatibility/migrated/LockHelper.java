package dev.holdfast.compatibility.migrated;

import dev.holdfast.lock.LeaseLostException;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockStatus;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.springframework.stereotype.Component;

@Component
public class LockHelper {
    private final LockClient locks;

    public LockHelper(LockClient locks) {
        this.locks = locks;
    }

    public void lock(String key) {
        locks.asLock(LockRequest.of(key)).lock();
    }

    public boolean tryLock(String key, long waitSeconds) throws InterruptedException {
        return locks.asLock(LockRequest.of(key)).tryLock(waitSeconds, TimeUnit.SECONDS);
    }

    /** Replaces {@code if (lock.isHeldByCurrentThread()) lock.unlock()}. */
    public void unlock(String key) {
        try {
            locks.asLock(LockRequest.of(key)).unlock();
        } catch (IllegalMonitorStateException | LeaseLostException notHeld) {
            // The thread never got the lock, or has lost it. The client logs each loss.
        }
    }

    public boolean isLocked(String key) throws InterruptedException {
        return locks.inspect(key).flatMap(LockStatus::holder).isPresent();
    }

    /** Replaces {@code tryLock(0, window, unit)} without an unlock. Returns true once per window. */
    public boolean debounce(String key, Duration window) throws InterruptedException {
        return locks.tryRun(LockRequest.of(key).lease(window).holdAtLeast(window), lease -> {});
    }
}
