package dev.holdfast.lock.mongodb;

import com.mongodb.MongoCommandException;
import com.mongodb.MongoConnectionPoolClearedException;
import com.mongodb.MongoException;
import com.mongodb.MongoIncompatibleDriverException;
import com.mongodb.MongoNodeIsRecoveringException;
import com.mongodb.MongoNotPrimaryException;
import com.mongodb.MongoSecurityException;
import com.mongodb.MongoSocketException;
import com.mongodb.MongoTimeoutException;
import com.mongodb.connection.ClusterConnectionMode;
import com.mongodb.connection.ClusterDescription;
import com.mongodb.connection.ServerDescription;
import dev.holdfast.lock.Option;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.BackendException.Kind;
import java.security.cert.CertificateException;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Classifies the driver's failures. An outcome is unknown unless the failure proves otherwise (rule P4). */
final class MongoErrors {
    private static final int UNAUTHORIZED = 13;

    /** The errors that reject a command before it changes anything, and that a retry cannot cure. */
    private static final Set<Integer> PERMANENT = Set.of(
            2, // BadValue
            9, // FailedToParse
            14, // TypeMismatch
            59, // CommandNotFound
            73, // InvalidNamespace
            115, // CommandNotSupported
            121, // DocumentValidationFailure
            241, // ConversionFailure, when a token overflows
            323, // APIStrictError
            8000, // AtlasError, such as a missing permission or a full quota
            13297); // DatabaseDifferCase

    /** The errors of a write concern whose primary has stepped down or is shutting down. */
    private static final Set<Integer> STEPPED_DOWN = Set.of(
            91, // ShutdownInProgress
            189, // PrimarySteppedDown
            11600, // InterruptedAtShutdown
            11602); // InterruptedDueToReplStateChange

    private MongoErrors() {}

    static BackendException translate(Throwable failure, ClusterDescription cluster) {
        if (failure instanceof MongoTimeoutException) {
            return new BackendException(Kind.UNCLEAR, "The request timed out: " + explainTimeout(cluster), null);
        }
        if (failure instanceof NoSuchMethodError) {
            return driverTooOld();
        }
        if (failure instanceof MongoIncompatibleDriverException) {
            return refused("The driver does not support this MongoDB server: " + failure.getMessage(), failure);
        }
        if (failure instanceof MongoSecurityException && !isOutage(failure.getCause())) {
            return refused("MongoDB rejected the login; check the user, the password and authSource", failure);
        }
        if (failure instanceof MongoCommandException error) {
            // A refusal quotes the whole command.
            String text = error.getErrorMessage().replaceFirst("(?s) to execute command .*", "");
            String message = "MongoDB reported error " + error.getErrorCode() + ": " + text;
            if (error.getErrorCode() == UNAUTHORIZED) {
                return refused("The MongoDB user needs the role readWrite on the database. " + message, error);
            }
            if (error instanceof MongoNotPrimaryException
                    && cluster.getConnectionMode() == ClusterConnectionMode.SINGLE) {
                message += "; to follow the primary, set replicaSet and leave out directConnection";
            }
            return new BackendException(isPermanent(error) ? Kind.REFUSED : Kind.UNCLEAR, message, error);
        }
        return new BackendException(Kind.UNCLEAR, "The request to MongoDB failed: " + failure, failure);
    }

    /** Returns whether the connection was closed, or no longer leads to the primary. The driver then chooses another. */
    static boolean needsAnotherConnection(Throwable failure) {
        return failure instanceof MongoSocketException
                || failure instanceof MongoConnectionPoolClearedException
                || failure instanceof MongoNotPrimaryException
                || failure instanceof MongoNodeIsRecoveringException
                || (failure instanceof MongoException error && STEPPED_DOWN.contains(error.getCode()));
    }

    static boolean isPermanent(MongoCommandException error) {
        return error.getErrorCode() == UNAUTHORIZED || PERMANENT.contains(error.getErrorCode());
    }

    /** Describes each server, because the driver reports a refused connection or certificate only as a timeout. */
    static String explainTimeout(ClusterDescription cluster) {
        String servers = cluster.getServerDescriptions().stream()
                .map(server -> server.getAddress() + ": " + describe(server))
                .collect(Collectors.joining(", "));
        if (servers.isEmpty()) {
            servers = Objects.toString(cluster.getSrvResolutionException(), "no server was found");
        }
        String cause = cluster.hasWritableServer()
                ? "a majority of MongoDB's members may be down or lagging, or the operation-timeout may be too short"
                : "no primary was found; check the servers, the hosts and replicaSet";
        return cause + " (" + servers + ")";
    }

    /** Has no cause, because the engine would replace the message of a linkage error by a general one. */
    static BackendException driverTooOld() {
        return refused("The MongoDB driver is too old; use mongodb-driver-sync 5.2 or newer", null);
    }

    /** Returns a refusal if the client has rejected a server's certificate and has reached no other server. */
    static Optional<BackendException> untrustedCertificate(ClusterDescription cluster) {
        if (cluster.getServerDescriptions().stream().anyMatch(ServerDescription::isOk)) {
            return Optional.empty();
        }
        return cluster.getServerDescriptions().stream()
                .flatMap(server -> Stream.iterate(server.getException(), Objects::nonNull, Throwable::getCause))
                .filter(CertificateException.class::isInstance)
                .findFirst()
                .map(cause -> refused(
                        "MongoDB's certificate is not trusted; check tls-ca and the host name: " + cause.getMessage(),
                        cause));
    }

    private static String describe(ServerDescription server) {
        Throwable failure = server.getException();
        if (failure != null) {
            return Objects.requireNonNullElse(failure.getCause(), failure).toString();
        }
        return server.isOk() ? Option.word(server.getType()) : "no response";
    }

    /** The driver also wraps these failures in a security exception, if they interrupt a login. */
    private static boolean isOutage(@Nullable Throwable cause) {
        return cause instanceof MongoSocketException
                || cause instanceof MongoTimeoutException
                || cause instanceof MongoNodeIsRecoveringException;
    }

    private static BackendException refused(String message, @Nullable Throwable cause) {
        return new BackendException(Kind.REFUSED, message, cause);
    }
}
