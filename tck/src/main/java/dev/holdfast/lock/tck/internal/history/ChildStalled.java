package dev.holdfast.lock.tck.internal.history;

import dev.holdfast.lock.LockUnavailableException;
import java.util.Map;

/** Reports that a child process is alive but made no progress: it is late, or its servers are unavailable. */
public final class ChildStalled extends IllegalStateException {
    private static final long serialVersionUID = 1L;

    /** Begins the response of a child whose command has thrown this exception. */
    private static final String UNAVAILABLE = "error " + LockUnavailableException.class.getName();

    public ChildStalled(String message) {
        super(message);
    }

    /** Throws with the message if the child's response reports unavailable servers. */
    public static void throwIfUnavailable(String response, String message) {
        if (response.startsWith(UNAVAILABLE)) {
            ChildStalled stalled = new ChildStalled(message);
            stalled.initCause(new LockUnavailableException(response, null, Map.of()));
            throw stalled;
        }
    }
}
