package dev.holdfast.lock.etcd;

import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.BackendException.Kind;
import io.etcd.jetcd.common.exception.EtcdException;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.net.ConnectException;
import java.net.UnknownHostException;
import java.nio.channels.UnresolvedAddressException;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletionException;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/**
 * Classifies the failures of etcd requests. Several etcd errors share one gRPC status code, and etcd's API tells them
 * apart only by their fixed descriptions, so this class compares those where it must.
 */
final class EtcdErrors {
    static final String NO_RESPONSE = "no response before the timeout";

    private static final String DATABASE_FULL = "database space exceeded";
    private static final String LEARNER = "not supported for learner";

    private static final String LOGIN_REJECTED = "authentication failed";
    private static final String OUTDATED_LOGIN = "the client is reading its credentials again";
    private static final String INVALID_TOKEN = "invalid auth token";
    /** A change to any user or role outdates all JSON web tokens. */
    private static final String OUTDATED_TOKEN = "revision of auth store is old";

    /** Refusals that end with the next login, with an election, once a member has started, or with a new lease ID. */
    private static final List<String> TRANSIENT_REFUSALS = List.of(
            INVALID_TOKEN, OUTDATED_TOKEN, "etcdserver: not leader", "etcdserver: not capable", "lease already exists");

    private static final Map<String, String> REMEDIES = new TreeMap<>(Map.of(
            "permission denied",
            "grant the user readwrite permission on the keys under PREFIX/NAMESPACE/",
            "user name is empty",
            "add user and password to the URI, as in etcd://user:password@host",
            LOGIN_REJECTED,
            "check the user and the password",
            "authentication is not enabled",
            "remove user and password from the URI, or enable authentication",
            DATABASE_FULL,
            "compact and defragment the database, then disarm the alarm",
            LEARNER,
            "list only voting members in the URI"));

    private EtcdErrors() {}

    /**
     * The failure of a request to one member.
     *
     * @param kind whether the request may have been executed
     * @param text the description for error messages, with a remedy if one is known
     * @param connectionBroken whether the connection should be replaced
     */
    record Failure(Kind kind, String text, boolean connectionBroken, Throwable cause) {}

    /** Signals that the responses on a working connection do not prove the result, so the request must be repeated. */
    static final class RetryableException extends RuntimeException {
        private static final long serialVersionUID = 1L;

        RetryableException(String message) {
            super(message);
        }
    }

    static Failure classify(Throwable thrown) {
        LinkageError linkageError = linkageError(thrown);
        if (linkageError != null) {
            return new Failure(Kind.REFUSED, versionConflict(linkageError), false, linkageError);
        }
        if (rootCause(thrown) instanceof RetryableException retryable) {
            return new Failure(Kind.UNCLEAR, String.valueOf(retryable.getMessage()), false, retryable);
        }
        if (rootCause(thrown) instanceof ClusterIdentity.OtherClusterException other) {
            // A new connection resolves the host name again. Other parts of the request may have reached a member.
            return new Failure(Kind.UNCLEAR, String.valueOf(other.getMessage()), true, other);
        }
        Status status = status(thrown);
        String text = describe(status, thrown);
        return switch (status.getCode()) {
            case UNAVAILABLE -> {
                boolean fromServer = text.startsWith("etcdserver:");
                boolean notExecuted = wasNeverSent(thrown) || hasDescription(thrown, LEARNER);
                yield new Failure(notExecuted ? Kind.UNAVAILABLE : Kind.UNCLEAR, text, !fromServer, thrown);
            }
            // The server rejected the request, and will accept it once it has capacity again.
            case RESOURCE_EXHAUSTED -> new Failure(Kind.UNAVAILABLE, text, false, thrown);
            case UNAUTHENTICATED -> {
                // jetcd wraps every failure of its login request in this status.
                Throwable login = status.getCause();
                if (login == null || login == thrown) {
                    yield new Failure(Kind.REFUSED, text, false, thrown);
                }
                Failure loginFailure = classify(login);
                yield new Failure(
                        loginFailure.kind() == Kind.REFUSED ? Kind.REFUSED : Kind.UNAVAILABLE,
                        "login failed: " + loginFailure.text(),
                        loginFailure.connectionBroken(),
                        thrown);
            }
            case PERMISSION_DENIED, INVALID_ARGUMENT, FAILED_PRECONDITION, UNIMPLEMENTED ->
                new Failure(hasDescription(thrown, LEARNER) ? Kind.UNAVAILABLE : Kind.REFUSED, text, false, thrown);
            default -> new Failure(Kind.UNCLEAR, text, true, thrown);
        };
    }

    /** Returns a failure with an unknown outcome, for a request whose other part has been executed. */
    static RuntimeException afterPartialSuccess(Throwable thrown) {
        Failure failure = classify(thrown);
        return failure.kind() == Kind.UNCLEAR
                ? new CompletionException(thrown)
                : new RetryableException(failure.text());
    }

    static boolean isLeaseNotFound(Throwable thrown) {
        return status(thrown).getCode() == Status.Code.NOT_FOUND;
    }

    static boolean isPermissionDenied(Throwable thrown) {
        return status(thrown).getCode() == Status.Code.PERMISSION_DENIED;
    }

    /** Returns whether the parts of a merged transaction may succeed if they are sent separately. */
    static boolean mayBeCausedByMerging(Throwable thrown) {
        return isPermissionDenied(thrown)
                || hasDescription(thrown, "request is too large")
                // gRPC's limit for a response, which only reads can reach.
                || hasDescription(thrown, "message exceeds maximum size");
    }

    /** Returns whether a member has rejected the user or the password. */
    static boolean isLoginRejected(Throwable thrown) {
        return hasDescription(rootCause(thrown), LOGIN_REJECTED);
    }

    /** Returns the transient failure for a rejected login that newer credentials may repair. */
    static StatusRuntimeException outdatedLogin() {
        return Status.UNAUTHENTICATED
                .withDescription(LOGIN_REJECTED + ", and " + OUTDATED_LOGIN)
                .asRuntimeException();
    }

    /** Returns whether a failed request leaves open that a member is alive: errors have no cluster ID. */
    static boolean mayHideAMember(Throwable thrown) {
        return status(thrown).getCode() == Status.Code.UNAUTHENTICATED || hasDescription(thrown, "etcdserver:");
    }

    /** Returns whether the request would be accepted after a new login. */
    static boolean needsNewLogin(Throwable thrown) {
        return hasDescription(thrown, INVALID_TOKEN) || hasDescription(thrown, OUTDATED_TOKEN);
    }

    /** Returns the linkage error among the causes of a failure, or null. */
    static @Nullable LinkageError linkageError(Throwable thrown) {
        for (Throwable t = thrown; t != null; t = t.getCause()) {
            if (t instanceof LinkageError error) {
                return error;
            }
        }
        return null;
    }

    static String versionConflict(LinkageError error) {
        return "a version conflict among jetcd, Vert.x, gRPC and Netty (" + error
                + "); use io.etcd:jetcd-grpc 0.8.5 with Vert.x 4 or 0.8.7 with Vert.x 5, and one version each of gRPC"
                + " and Netty";
    }

    /** Returns whether the NOSPACE alarm rejected the request. */
    static boolean isDatabaseFull(Throwable thrown) {
        return hasDescription(thrown, DATABASE_FULL);
    }

    /** Returns whether the NOSPACE alarm rejected the request on any member that was tried. */
    static boolean anyMemberIsFull(BackendException e) {
        return e.nodes().values().stream().anyMatch(text -> text.contains(DATABASE_FULL));
    }

    /** Returns whether a transaction exceeded {@code --max-txn-ops}. */
    static boolean hasTooManyOperations(Throwable thrown) {
        return hasDescription(thrown, "too many operations in txn request");
    }

    /** Returns the exception for a request that no member completed. */
    static BackendException allMembersFailed(
            String request, boolean mayHaveExecuted, Map<String, String> failuresByMember, @Nullable Throwable cause) {
        return new BackendException(
                mayHaveExecuted ? Kind.UNCLEAR : Kind.UNAVAILABLE,
                "No etcd member confirmed " + request + (mayHaveExecuted ? "; its outcome is unknown: " : ": ")
                        + failuresByMember,
                cause,
                failuresByMember);
    }

    /** Returns the same failure for an attempt that may have left keys, which the engine must retry or abandon. */
    static BackendException withUnknownOutcome(BackendException e) {
        return new BackendException(Kind.UNCLEAR, String.valueOf(e.getMessage()), e, e.nodes());
    }

    /** Returns the exception for a request that a member refused. */
    static BackendException refused(String member, String request, Failure failure) {
        if (failure.cause() instanceof LinkageError) {
            return new BackendException(
                    Kind.REFUSED, "Sending " + request + " failed because of " + failure.text(), failure.cause());
        }
        String message = member + " refused " + request + ": " + failure.text();
        if (failure.text().contains(OUTDATED_LOGIN)) {
            return BackendException.outdatedLogin(message, failure.cause());
        }
        return TRANSIENT_REFUSALS.stream().anyMatch(failure.text()::contains)
                ? BackendException.transientRefusal(message, failure.cause())
                : new BackendException(Kind.REFUSED, message, failure.cause());
    }

    private static boolean hasDescription(Throwable thrown, String text) {
        return String.valueOf(status(thrown).getDescription()).contains(text);
    }

    private static Status status(Throwable thrown) {
        for (Throwable t = thrown; t != null; t = t.getCause()) {
            if (t instanceof StatusRuntimeException e) {
                return e.getStatus();
            }
            if (t instanceof StatusException e) {
                return e.getStatus();
            }
            if (t instanceof EtcdException e) {
                return Status.fromCodeValue(
                                Status.Code.valueOf(e.getErrorCode().name()).value())
                        .withDescription(e.getMessage())
                        .withCause(e.getCause());
            }
        }
        return Status.UNKNOWN.withCause(thrown);
    }

    private static String describe(Status status, Throwable thrown) {
        if (status.getCode() == Status.Code.DEADLINE_EXCEEDED) {
            return NO_RESPONSE;
        }
        String text = status.getDescription() == null
                ? status.getCode() + (thrown.getMessage() == null ? "" : ": " + thrown.getMessage())
                : status.getDescription();
        Throwable root = rootCause(thrown);
        if (root instanceof IOException && root.getMessage() != null && !text.contains(root.getMessage())) {
            text += " (" + root.getMessage() + ")";
        }
        for (Map.Entry<String, String> remedy : REMEDIES.entrySet()) {
            if (text.contains(remedy.getKey())) {
                return text + "; " + remedy.getValue();
            }
        }
        return text;
    }

    private static boolean wasNeverSent(Throwable thrown) {
        Throwable root = rootCause(thrown);
        return root instanceof ConnectException
                || root instanceof UnknownHostException
                || root instanceof UnresolvedAddressException
                || root instanceof SSLException;
    }

    private static Throwable rootCause(Throwable thrown) {
        Throwable root = thrown;
        while (root.getCause() != null && root.getCause() != root) {
            root = root.getCause();
        }
        return root;
    }
}
