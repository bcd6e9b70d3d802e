package dev.holdfast.lock;

import dev.holdfast.lock.internal.config.Limits;
import org.jspecify.annotations.Nullable;

/**
 * The base class of this library's exceptions. Branch on the subclass, never on the message. Invalid arguments cause
 * an {@link IllegalArgumentException}, a closed client an {@link IllegalStateException}, and an interrupt an {@link
 * InterruptedException}.
 */
public abstract sealed class LockException extends RuntimeException
        permits LeaseLostException,
                LockConfigurationException,
                LockRefusedException,
                LockTimeoutException,
                LockUnavailableException,
                StaleTokenException {
    private static final long serialVersionUID = 1L;
    /** A message may quote an option's value or a server's response, of any length. */
    private static final int MAX_MESSAGE_LENGTH = 4100;

    LockException(@Nullable String message, @Nullable Throwable cause) {
        super(message == null ? null : Limits.shorten(message, MAX_MESSAGE_LENGTH), cause);
    }
}
