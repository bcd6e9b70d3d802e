package dev.holdfast.lock.redis.client;

import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.BackendException.Kind;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Translates Redis error responses and connection failures into {@link BackendException}s. */
public final class RedisErrors {
    /** Redis 6 prefixes an error from inside a script with the script's line number. */
    private static final Pattern IN_SCRIPT = Pattern.compile("@user_script: ?\\d+: ?-?([A-Z]+) ");

    /** Sharding proxies put ERR before CROSSSLOT. */
    private static final Pattern CODE = Pattern.compile("-?(?:ERR (?=CROSSSLOT))?([A-Z]+)\\b.*", Pattern.DOTALL);

    /** Error codes of a transient server state. The command had no effect and may succeed later. */
    private static final Set<String> TRANSIENT = Set.of(
            "BUSY", "CLUSTERDOWN", "LOADING", "MASTERDOWN", "MISCONF", "NOREPLICAS", "NOSCRIPT", "OOM", "TRYAGAIN");

    /**
     * Transient states that have only the code ERR: the connection limit, SCRIPT KILL before the first write, and the
     * states that a Cluster reports as CLUSTERDOWN or TRYAGAIN outside a script.
     */
    private static final Pattern TRANSIENT_TEXT = Pattern.compile("max number of clients|Script killed by user"
            + "|while the cluster is down|a slot not served|a non local key|during rehashing of the slot");

    /** Error codes of a replica. Valkey sends REDIRECT to the clients that ask for it. */
    private static final Set<String> NOT_PRIMARY = Set.of("READONLY", "REDIRECT");

    /** The response to an unknown command echoes its arguments after this text. For AUTH they are credentials. */
    private static final String ECHOED_ARGUMENTS = ", with args beginning with";

    private static final String REJECTED = " rejected ";

    private static final String CLUSTER = "; the server is a member of a Redis Cluster: use redis-cluster://";

    private static final Map<String, String> REMEDIES = Map.of(
            "NOAUTH", "; put user and password into the URI, as in redis://user:password@host",
            "WRONGPASS", "; check user and password",
            "NOPERM", "; the backend's page in docs/backends lists the required permissions",
            "READONLY",
                    "; the server is a replica: use the primary's address, or redis-sentinel:// if Sentinels manage it",
            "WRONGTYPE", "; another application uses the key: move that application's data to another key",
            "MISCONF", "; the server cannot write to its disk",
            "OOM", "; the server has reached its maxmemory",
            "MOVED", CLUSTER,
            "CROSSSLOT", "; the database is sharded: set hash-tags=true on all clients",
            "ASK", CLUSTER);

    private RedisErrors() {}

    /**
     * Translates an error response: UNAVAILABLE for a transient server state, otherwise REFUSED. A replica's refusal
     * is transient, because a failover may end it.
     */
    public static BackendException errorReply(String server, String operation, String error, Throwable cause) {
        String code = code(error);
        boolean isTransient = TRANSIENT.contains(code)
                || (code.equals("ERR") && TRANSIENT_TEXT.matcher(error).find());
        int echo = error.indexOf(ECHOED_ARGUMENTS);
        String message = server + REJECTED + operation + ": " + (echo < 0 ? error : error.substring(0, echo))
                + REMEDIES.getOrDefault(code, "");
        Throwable safeCause = echo < 0 ? cause : null;
        return NOT_PRIMARY.contains(code)
                ? BackendException.transientRefusal(message, safeCause)
                : new BackendException(isTransient ? Kind.UNAVAILABLE : Kind.REFUSED, message, safeCause);
    }

    /**
     * Returns the error response that {@link #errorReply} translated, followed by any remedy; or an empty string for
     * another failure.
     */
    public static String errorResponse(BackendException failure) {
        String message = String.valueOf(failure.getMessage());
        int rejected = message.indexOf(REJECTED);
        int colon = rejected < 0 ? -1 : message.indexOf(": ", rejected);
        return colon < 0 ? "" : message.substring(colon + 2);
    }

    /**
     * Carries a linkage error from a background thread to the caller, who would otherwise see a timeout. The engine
     * reports any failure with such a cause as a version conflict.
     */
    public static BackendException versionConflict(LinkageError cause) {
        return new BackendException(Kind.REFUSED, "The Redis client library has a version conflict: " + cause, cause);
    }

    /** Returns the failure of a request that was sent and got no response, so that its outcome is unknown. */
    public static BackendException noReply(
            String server, String operation, boolean timedOut, @Nullable Throwable cause) {
        String failure =
                timedOut ? " did not respond to " + operation + " in time" : " disconnected during " + operation;
        return new BackendException(Kind.UNCLEAR, server + failure + "; the outcome is unknown", cause);
    }

    /** Returns the failure of a request that received the response to another one. */
    public static BackendException wrongResponse(String server, String operation) {
        return new BackendException(
                Kind.UNCLEAR,
                "The connection to " + server + " passed another request's response to " + operation
                        + "; the outcome is unknown",
                null);
    }

    /** Returns the failure of a request that was not sent. */
    public static BackendException notSent(String server, String reason, @Nullable Throwable cause) {
        return new BackendException(Kind.UNAVAILABLE, server + ": " + reason, cause);
    }

    /** Returns the failure of a request whose deadline passed before it was sent. */
    public static BackendException deadlinePassed(String server) {
        return notSent(server, "the deadline passed before the request was sent", null);
    }

    /** Returns the failure of a request that was not sent because the lock client is closed. */
    public static BackendException closed(String server) {
        return notSent(server, "the client is closed", null);
    }

    /**
     * Returns whether the request may succeed on another connection. This connection either leads to a former primary
     * whose address has moved to its successor, or an application left it in subscriber mode.
     */
    public static boolean isConnectionSpecific(Throwable error) {
        String message = String.valueOf(error.getMessage());
        // Redis has no error code for subscriber mode.
        return NOT_PRIMARY.contains(code(message)) || message.endsWith("allowed in this context");
    }

    /** Returns the error code, which by convention is the first word, in upper case. */
    private static String code(String error) {
        Matcher inScript = IN_SCRIPT.matcher(error);
        if (inScript.find()) {
            return inScript.group(1);
        }
        Matcher plain = CODE.matcher(error);
        return plain.matches() ? plain.group(1) : "";
    }
}
