package dev.holdfast.lock;

import org.jspecify.annotations.Nullable;

/**
 * Thrown when a server or the client refuses a request. Catch it wherever you catch {@link LockUnavailableException},
 * because a switchover can cause either.
 *
 * <p>During a temporary state, such as a read-only server or a full memory, a call retries until its wait ends. A cause
 * that waiting does not fix ends the wait at once: failed authentication, a missing permission, a key of the wrong type,
 * lost data, or servers that no longer meet the client's requirements. The call leaves nothing held or queued; a grant
 * that the client itself refused is released in the background.
 */
public final class LockRefusedException extends LockException {
    private static final long serialVersionUID = 1L;

    /** Creates an exception with this message and an optional cause. */
    public LockRefusedException(String message, @Nullable Throwable cause) {
        super(message, cause);
    }
}
