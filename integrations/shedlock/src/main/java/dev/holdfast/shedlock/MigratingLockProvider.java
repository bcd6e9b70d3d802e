package dev.holdfast.shedlock;

import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import net.javacrumbs.shedlock.core.ExtensibleLockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.SimpleLock;
import org.jspecify.annotations.Nullable;

/**
 * Takes each lock from two providers, so that rolling deployments can replace one provider with the other.
 *
 * <pre>{@code
 * new MigratingLockProvider(existingProvider, new HoldfastLockProvider(locks))
 * }</pre>
 *
 * <p>Deploy this provider to all instances, wait for the longest {@code lockAtLeastFor}, and then deploy the new provider
 * alone. Any two instances that run at the same time then have a lock in common.
 *
 * <p>An extension succeeds only if both locks are extended, and throws {@link UnsupportedOperationException} if a
 * provider cannot extend. After a failed extension, a lock that is still held lasts until {@code unlock} or its
 * {@code lockAtMostFor}, because the task may still be running. This class is thread-safe if both providers are.
 */
public final class MigratingLockProvider implements ExtensibleLockProvider {
    private final LockProvider oldProvider;
    private final LockProvider newProvider;

    /**
     * Creates a provider that takes the old lock and then the new one. All instances must use the same order, or two of
     * them could take one lock each and both skip the task. The providers must store their locks separately.
     *
     * @throws IllegalArgumentException if both arguments are the same object
     */
    public MigratingLockProvider(LockProvider oldProvider, LockProvider newProvider) {
        this.oldProvider = Objects.requireNonNull(oldProvider, "oldProvider");
        this.newProvider = Objects.requireNonNull(newProvider, "newProvider");
        if (oldProvider.equals(newProvider)) {
            throw new IllegalArgumentException(
                    "The old and the new provider are the same, so no task would ever run. Pass two different providers");
        }
    }

    @Override
    public Optional<SimpleLock> lock(LockConfiguration configuration) {
        Optional<SimpleLock> oldLock = oldProvider.lock(configuration);
        if (oldLock.isEmpty()) {
            return Optional.empty();
        }
        Optional<SimpleLock> newLock = Optional.empty();
        try {
            newLock = newProvider.lock(configuration);
            return newLock.map(lock -> new BothLocks(configuration.getName(), oldLock.get(), lock));
        } finally {
            if (newLock.isEmpty()) {
                releaseUnused(oldLock.get(), configuration);
            }
        }
    }

    /** Releases the old lock of a task that did not start. Logs a failure, which must not hide the new provider's. */
    private static void releaseUnused(SimpleLock lock, LockConfiguration configuration) {
        // A connection pool may refuse an interrupted thread.
        boolean interrupted = Thread.interrupted();
        try {
            withoutMinimum(lock, configuration).ifPresent(SimpleLock::unlock);
        } catch (RuntimeException e) {
            HoldfastLockProvider.LOG.log(
                    System.Logger.Level.WARNING,
                    "The old provider did not release the unused lock \"" + configuration.getName()
                            + "\", so the task may be skipped until lockAtMostFor has passed",
                    e);
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    /**
     * Cancels {@code lockAtLeastFor}, which would make other instances skip a task that has not run. ShedLock offers only
     * an extension for that. Returns empty if the lock has been lost.
     */
    private static Optional<SimpleLock> withoutMinimum(SimpleLock lock, LockConfiguration configuration) {
        if (configuration.getLockAtLeastFor().isZero()) {
            return Optional.of(lock);
        }
        try {
            // The expiry must change, because a SQL provider may take an update without effect for a lost lock.
            return lock.extend(configuration.getLockAtMostFor().dividedBy(2), Duration.ZERO);
        } catch (RuntimeException e) {
            HoldfastLockProvider.LOG.log(
                    System.Logger.Level.DEBUG,
                    () -> "The old provider keeps the unused lock \"" + configuration.getName()
                            + "\" for lockAtLeastFor",
                    e);
            return Optional.of(lock);
        }
    }

    /** The two locks of a task. A field is null once its lock is lost, released or passed on to an extension. */
    private static final class BothLocks implements SimpleLock {
        private final String name;
        private @Nullable SimpleLock oldLock;
        private @Nullable SimpleLock newLock;

        BothLocks(String name, SimpleLock oldLock, SimpleLock newLock) {
            this.name = name;
            this.oldLock = oldLock;
            this.newLock = newLock;
        }

        /** Releases the new lock first, so that the next holder of the old lock finds it free. */
        @Override
        public void unlock() {
            if (oldLock == null && newLock == null) {
                throw invalid();
            }
            try {
                if (newLock != null) {
                    newLock.unlock();
                    newLock = null;
                }
            } catch (RuntimeException | Error failure) {
                try {
                    unlockOld();
                } catch (RuntimeException e) {
                    failure.addSuppressed(e);
                }
                throw failure;
            }
            unlockOld();
        }

        private void unlockOld() {
            if (oldLock != null) {
                oldLock.unlock();
                oldLock = null;
            }
        }

        @Override
        public Optional<SimpleLock> extend(Duration lockAtMostFor, Duration lockAtLeastFor) {
            if (oldLock == null || newLock == null) {
                throw invalid();
            }
            // An extension invalidates its lock object, so store the first result before the second call can throw.
            oldLock = oldLock.extend(lockAtMostFor, lockAtLeastFor).orElse(null);
            newLock = newLock.extend(lockAtMostFor, lockAtLeastFor).orElse(null);
            if (oldLock == null || newLock == null) {
                return Optional.empty();
            }
            SimpleLock extended = new BothLocks(name, oldLock, newLock);
            oldLock = null;
            newLock = null;
            return Optional.of(extended);
        }

        private IllegalStateException invalid() {
            return new IllegalStateException("Lock \"" + name + "\" has already been unlocked, extended or lost");
        }
    }
}
