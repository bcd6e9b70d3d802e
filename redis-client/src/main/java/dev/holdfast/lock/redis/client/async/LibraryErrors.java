package dev.holdfast.lock.redis.client.async;

import dev.holdfast.lock.redis.client.RedisErrors;
import dev.holdfast.lock.spi.BackendException;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Translates the exceptions of a client library into {@link BackendException}s. */
public final class LibraryErrors {
    /** Bounds the search through causes, which can form a cycle. */
    private static final int MAX_CAUSES = 10;

    private LibraryErrors() {}

    /** An error response in the server's words, without the decorations that libraries add. */
    static final class ErrorResponse extends Exception {
        private static final long serialVersionUID = 1L;

        ErrorResponse(String error) {
            super(error, null, false, false);
        }
    }

    /** Translates the failure of a connection attempt. */
    static BackendException notConnected(PubSubServer server, Throwable failure) {
        return notConnected(server.name(), server::errorResponse, failure);
    }

    /**
     * Translates the failure of a connection attempt.
     *
     * @param errorResponse the library's implementation of {@link PubSubServer#errorResponse}
     */
    public static BackendException notConnected(
            String server, Function<Throwable, @Nullable String> errorResponse, Throwable failure) {
        Throwable cause = unwrap(failure);
        if (cause instanceof TimeoutException) {
            return RedisErrors.notSent(server, "no connection was established in time", null);
        }
        BackendException rejected = rejected(server, errorResponse, "the login", cause);
        return rejected != null ? rejected : RedisErrors.notSent(server, "cannot connect: " + rootCause(cause), cause);
    }

    /** Libraries wrap the reason, such as a refused port or an untrusted certificate, in several exceptions. */
    private static Throwable rootCause(Throwable failure) {
        Throwable root = failure;
        for (int i = 0; root.getCause() != null && i < MAX_CAUSES; i++) {
            root = root.getCause();
        }
        return root;
    }

    /** Translates the failure of a command that may have been sent. */
    static BackendException failed(PubSubServer server, String operation, Throwable failure) {
        Throwable cause = unwrap(failure);
        BackendException rejected = rejected(server.name(), server::errorResponse, operation, cause);
        return rejected != null
                ? rejected
                : RedisErrors.noReply(server.name(), operation, cause instanceof TimeoutException, cause);
    }

    /** Returns whether the server responded with an error that starts with this code. */
    static boolean hasCode(BackendException failure, String code) {
        return failure.getCause() instanceof ErrorResponse error
                && String.valueOf(error.getMessage()).startsWith(code + " ");
    }

    private static @Nullable BackendException rejected(
            String server, Function<Throwable, @Nullable String> errorResponse, String operation, Throwable failure) {
        if (failure instanceof BackendException translated) {
            return translated;
        }
        Throwable cause = failure;
        for (int i = 0; cause != null && i < MAX_CAUSES; i++, cause = cause.getCause()) {
            if (cause instanceof LinkageError conflict) {
                return RedisErrors.versionConflict(conflict);
            }
            String error = errorResponse.apply(cause);
            if (error != null) {
                return RedisErrors.errorReply(server, operation, error, new ErrorResponse(error));
            }
        }
        return null;
    }

    private static Throwable unwrap(Throwable failure) {
        Throwable cause = failure.getCause();
        return failure instanceof CompletionException && cause != null ? cause : failure;
    }
}
