package dev.holdfast.lock;

import org.jspecify.annotations.Nullable;

/**
 * Thrown when a server or the client refuses a request for a reason that waiting does not fix: failed authentication, a
 * missing permission, a key of the wrong type, lost data, or servers that no longer meet the client's requirements.
 *
 * <p>The call leaves nothing held or queued; a grant
 * that the client itself refused is released in the background.
 */
public final class LockRefusedException extends LockException {
    private static final long serialVersionUID = 1L;

    /** Creates an exception with this message and an optional cause. */
    public LockRefusedException(String message, @Nullable Throwable cause) {
        super(message, cause);
    }
}
