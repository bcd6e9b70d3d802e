package dev.holdfast.lock.internal.hooks;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockStatus;
import java.util.List;
import java.util.Optional;

/**
 * The status of a lock together with its readers.
 *
 * @param readers all readers, by token. The list is unknown if the status has only a hash of the lock's name, or if the
 *     last reader left between the two requests
 */
public record Listing(LockStatus status, Optional<List<LockStatus.Holder>> readers) {
    /** Inspects a lock. Returns empty if the backend cannot do that. */
    public static Optional<Listing> inspect(LockClient locks, String name) throws InterruptedException {
        Optional<LockStatus> status = locks.inspect(name);
        return status.isEmpty() ? Optional.empty() : Optional.of(of(locks, status.get()));
    }

    /** Asks the servers for the readers, if the status shows one. */
    public static Listing of(LockClient locks, LockStatus status) throws InterruptedException {
        if (status.holder().filter(LockStatus.Holder::isShared).isEmpty()) {
            return new Listing(status, Optional.of(List.of()));
        }
        List<LockStatus.Holder> readers = locks.sharedHolders(status.name());
        return readers.isEmpty()
                ? new Listing(status, Optional.empty())
                : new Listing(
                        new LockStatus(status.name(), Optional.of(readers.get(0)), status.waiters()),
                        Optional.of(readers));
    }

    /** Returns whether readers hold the lock. */
    public boolean isShared() {
        return status.holder().filter(LockStatus.Holder::isShared).isPresent();
    }

    /** Returns the exclusive holder, or the readers as far as they are known. */
    public List<LockStatus.Holder> holders() {
        return readers.filter(all -> !all.isEmpty())
                .orElseGet(() -> status.holder().stream().toList());
    }
}
