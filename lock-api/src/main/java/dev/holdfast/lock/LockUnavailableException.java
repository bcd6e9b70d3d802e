package dev.holdfast.lock;

import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Thrown when the servers could not decide within the wait limit because they were unreachable, unresponsive, without
 * a quorum, or in a temporary state such as read-only mode or a full memory. Whether the lock is held is unknown. The
 * call leaves nothing held or queued; a request that may still arrive is undone in the background.
 */
public final class LockUnavailableException extends LockException {
    private static final long serialVersionUID = 1L;

    private final TreeMap<String, String> nodes;

    /**
     * Creates an exception with this message and an optional cause.
     *
     * @param nodes the failure at each node, by address; may be empty
     */
    public LockUnavailableException(String message, @Nullable Throwable cause, Map<String, String> nodes) {
        super(message, cause);
        this.nodes = new TreeMap<>(nodes);
    }

    /** Returns the failure at each node that was contacted, by address. */
    public Map<String, String> nodes() {
        return Map.copyOf(nodes);
    }
}
