package dev.holdfast.lock;

import dev.holdfast.lock.internal.Names;

/**
 * Thrown when a fenced resource rejects a call because it has seen a larger token, or the same token from another
 * acquisition. The rejected call changed nothing.
 */
public final class StaleTokenException extends LockException {
    private static final long serialVersionUID = 1L;

    private final long token;
    private final long highest;

    /**
     * Creates an exception for a rejected call.
     *
     * @param resource the name of the resource
     * @param token the token of the rejected call
     * @param highest the highest token that the resource has seen
     */
    public StaleTokenException(String resource, long token, long highest) {
        super(
                token == highest
                        ? "%s: token %s was already used by another acquisition"
                                .formatted(Names.printable(resource), token)
                        : "%s: token %s is older than %s, the newest one seen"
                                .formatted(Names.printable(resource), token, highest),
                null);
        this.token = token;
        this.highest = highest;
    }

    /** Returns the token of the rejected call. */
    public long token() {
        return token;
    }

    /** Returns the highest token that the resource has seen. */
    public long highest() {
        return highest;
    }
}
