package dev.holdfast.lock.internal.hooks;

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
    /** Stands for {@code LockClient.sharedHolders}. */
    public interface ReaderQuery {
        List<LockStatus.Holder> readersOf(String name) throws InterruptedException;
    }

    /** Asks the servers for the readers, if the status shows one. */
    public static Listing of(LockStatus status, ReaderQuery query) throws InterruptedException {
        if (status.holder().filter(LockStatus.Holder::isShared).isEmpty()) {
            return new Listing(status, Optional.of(List.of()));
        }
        List<LockStatus.Holder> readers = query.readersOf(status.name());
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
