package dev.holdfast.lock.internal.engine.request;

import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockException;
import dev.holdfast.lock.LockRefusedException;
import dev.holdfast.lock.LockTimeoutException;
import dev.holdfast.lock.LockUnavailableException;
import dev.holdfast.lock.internal.Durations;
import dev.holdfast.lock.internal.Log;
import dev.holdfast.lock.internal.Names;
import dev.holdfast.lock.spi.BackendException;
import java.time.Duration;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Creates the exceptions that several parts of the engine throw. */
public final class EngineErrors {
    private static final int MAX_CAUSES = 50;

    private EngineErrors() {}

    /**
     * Translates a backend failure into the public exception for its kind.
     *
     * @param password the client's current password, which the message never shows
     */
    public static LockException translate(String operation, BackendException cause, String password) {
        throwIfVersionConflict(operation, cause);
        String message = operation + ": " + cause.getMessage();
        if (cause.isOutage()) {
            return new LockUnavailableException(message, cause, cause.nodes());
        }
        boolean concernsLogin = String.valueOf(cause.getMessage()).matches("(?is).*(password|authentication failed).*");
        return new LockRefusedException(concernsLogin ? message + likelyMistakeIn(password) : message, cause);
    }

    /** Returns a sentence that names a usual mistake in a rejected password, or an empty string. */
    private static String likelyMistakeIn(String password) {
        if (password.matches("(?sU)\\s.*|.*\\s")) {
            return ". The password begins or ends with white space; remove it unless it is intended";
        }
        if (password.matches("(?s).*[\\r\\n].*")) {
            return ". The password has a second line; remove it unless it is intended";
        }
        if (password.matches("([\"']).*\\1")) {
            return ". The password is enclosed in quotes; remove them unless they are intended";
        }
        return password.matches(".*[?;][A-Za-z-]+=.*")
                ? ". The password seems to contain a further option; write & before that option"
                : "";
    }

    /** Returns the exception for a failed {@code open}, or throws the failure itself if it is an Error. */
    public static RuntimeException translateOpen(String operation, Throwable failure, String password) {
        throwIfVersionConflict(operation, failure);
        if (failure instanceof BackendException backend) {
            return translate(operation, backend, password);
        }
        if (failure instanceof Shortfall && failure.getCause() instanceof LockException explanation) {
            return explanation;
        }
        if (failure instanceof Error error) {
            throw error;
        }
        return failure instanceof RuntimeException unchecked
                ? unchecked
                : new IllegalStateException(operation, failure);
    }

    /** Adds the remedy to the failure of an eager {@code open}. */
    public static LockUnavailableException suggestLazyConnect(LockUnavailableException failure) {
        return new LockUnavailableException(
                failure.getMessage() + " (an application can start without its servers with the option connect=lazy)",
                failure.getCause(),
                failure.nodes());
    }

    /** Like {@link #translateOpen}, but unmet requirements are a refusal, as they are for any other acquire. */
    public static RuntimeException translateLazyOpen(String operation, Throwable failure, String password) {
        return failure instanceof Shortfall
                ? new LockRefusedException(String.valueOf(failure.getMessage()), failure.getCause())
                : translateOpen(operation, failure, password);
    }

    public static boolean isRetryable(BackendException failure) {
        return failure.isTransient() && linkageErrorIn(failure) == null;
    }

    /** Reports a missing class or method as a version conflict, even if a client library wrapped it as an I/O error. */
    public static void throwIfVersionConflict(String operation, Throwable failure) {
        LinkageError error = linkageErrorIn(failure);
        if (error != null) {
            LockConfigurationException conflict =
                    new LockConfigurationException(operation, List.of(describeConflict(error)));
            conflict.addSuppressed(failure);
            throw conflict;
        }
    }

    /** Describes the failure of a backend call in one line. */
    public static String describe(Throwable failure) {
        LinkageError error = linkageErrorIn(failure);
        if (error != null) {
            return describeConflict(error);
        }
        return failure instanceof BackendException ? String.valueOf(failure.getMessage()) : failure.toString();
    }

    private static String describeConflict(LinkageError error) {
        return "version conflict on the class path: " + error + ". A library that the provider needs is missing or has"
                + " an incompatible version. Find it with mvn dependency:tree or gradle dependencies, and use the"
                + " version that the provider declares";
    }

    private static @Nullable LinkageError linkageErrorIn(Throwable failure) {
        Throwable cause = failure;
        // The depth is limited because causes can form a cycle.
        for (int depth = 0; cause != null && depth < MAX_CAUSES; depth++) {
            if (cause instanceof LinkageError error) {
                return error;
            }
            cause = cause.getCause();
        }
        return null;
    }

    /** Returns the exception for a busy lock. The reason is null unless the cause is inside this client. */
    public static LockTimeoutException timedOut(RequestSpec request, long waitNanos, @Nullable String reason) {
        String waited = "Timed out after " + Durations.show(Duration.ofNanos(waitNanos)) + " waiting for ";
        if (request.permits() > 0) {
            return new LockTimeoutException(waited + "a permit of lock " + Names.quoted(request.name()) + " (permits("
                    + request.permits() + ")); the permits were held, or other callers were ahead");
        }
        return new LockTimeoutException(waited + "lock " + Names.quoted(request.name())
                + (reason != null
                        ? ". " + reason
                        : request.shared()
                                ? ", which a writer holds or waits for"
                                : ", which is held by another owner"));
    }

    public static IllegalStateException upgrade(String name) {
        return new IllegalStateException("Lock " + Names.quoted(name) + " cannot be upgraded: the caller holds it in"
                + " shared mode, and would wait for itself. Release the shared lease first, or request the exclusive"
                + " lock from the start");
    }

    public static UnsupportedOperationException noSharedLocks(
            EngineConfig config, String name, List<String> observations) {
        return new UnsupportedOperationException("Lock " + Names.quoted(name) + " cannot be shared, because "
                + config.options() + " does not offer shared locks"
                + observations.stream()
                        .filter(observation -> observation.contains("shared locks"))
                        .map(observation -> " (" + observation + ")")
                        .collect(Collectors.joining())
                + "; see docs/concepts.md#read-write-locks");
    }

    public static IllegalStateException clientClosed(EngineConfig config) {
        return new IllegalStateException("The lock client for " + config.options() + " is closed");
    }

    /** Runs a callback supplied by the backend. An exception is logged and does not stop the engine's own cleanup. */
    public static void logIfThrown(String operation, Runnable callback) {
        try {
            callback.run();
        } catch (RuntimeException | Error e) {
            Log.LOGGER.log(System.Logger.Level.WARNING, operation + " failed", e);
        }
    }
}
