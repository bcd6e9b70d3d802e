package dev.holdfast.lock.internal.engine.state;

import dev.holdfast.lock.internal.engine.request.EngineErrors;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The shared holders of this client, by lock name. They have no turn in a {@link LockEntry}, so the next caller of either
 * mode goes to the server, which alone decides. Guarded by the mutex of the {@link LockTable}.
 */
final class Readers {
    private final Map<String, Set<LockAttempt>> byName = new HashMap<>();

    /**
     * Decides a call that this client's own readers can answer, and returns null for any other.
     *
     * @throws IllegalStateException if a reader asks to write
     */
    @Nullable
    Admission admit(LockAttempt attempt) {
        Object owner = attempt.caller().owner();
        Set<LockAttempt> readers = byName.get(attempt.name());
        if (readers == null || (attempt.shared() && owner == null)) {
            return null;
        }
        if (!attempt.shared()) {
            requireNoUpgrade(attempt.name(), owner);
            return !attempt.mayQueue() && readers.stream().anyMatch(LockAttempt::holdsLock)
                    ? Admission.Rejected.BUSY
                    : null;
        }
        for (LockAttempt reader : readers) {
            HeldLock lock = reader.heldLock();
            LeaseHandle handle = lock != null && lock.isHeldBy(owner) ? lock.enter(attempt.caller()) : null;
            if (handle != null) {
                return new Admission.Reentered(handle);
            }
        }
        return null;
    }

    /** Throws if the owner, or a body or view on the current thread, holds the lock shared. */
    void requireNoUpgrade(String name, @Nullable Object owner) {
        for (LockAttempt reader : byName.getOrDefault(name, Set.of())) {
            HeldLock lock = reader.heldLock();
            if (lock != null && lock.isValid() && (lock.isHeldBy(owner) || lock.blocksCurrentThread())) {
                throw EngineErrors.upgrade(name);
            }
        }
    }

    void add(LockAttempt reader) {
        byName.computeIfAbsent(reader.name(), name -> new LinkedHashSet<>()).add(reader);
    }

    void remove(LockAttempt reader) {
        Set<LockAttempt> readers = byName.get(reader.name());
        if (readers != null) {
            readers.remove(reader);
            if (readers.isEmpty()) {
                byName.remove(reader.name());
            }
        }
    }

    /** Returns the readers of a lock whose holds are valid, or are about to begin. */
    List<LockAttempt> holding(String name) {
        Set<LockAttempt> readers = byName.get(name);
        return readers == null
                ? List.of()
                : readers.stream()
                        .filter(reader -> !reader.wasGranted() || reader.holdsLock())
                        .toList();
    }

    List<LockAttempt> all() {
        return byName.values().stream().flatMap(Set::stream).toList();
    }

    boolean has(String name) {
        return byName.containsKey(name);
    }

    boolean isEmpty() {
        return byName.isEmpty();
    }
}
