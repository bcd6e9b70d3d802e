package dev.holdfast.lock.spi;

import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Reports that a backend call failed. {@code LockClient} decides from the {@link Kind} how to recover. */
public final class BackendException extends Exception {
    private static final long serialVersionUID = 1L;

    /** What is known about the outcome of the request. */
    public enum Kind {
        /** No server executed the request, or it changed nothing. A retry may succeed. */
        UNAVAILABLE,
        /** Outcome unknown: no response arrived, and a server may have executed the request or may still do so. */
        UNCLEAR,
        /** A server rejected the request (authentication, permission, read-only, wrong type). See {@link #isTransient}. */
        REFUSED
    }

    private final Kind kind;
    private final boolean isTransient;
    private final boolean isOutage;
    private final TreeMap<String, String> nodes = new TreeMap<>();

    /**
     * Creates an exception without per-node details.
     *
     * @param message the operation, the cause and any remedy; must not contain secrets
     * @param cause the client library's exception
     */
    public BackendException(Kind kind, String message, @Nullable Throwable cause) {
        this(kind, message, cause, Map.of());
    }

    /** Creates an exception with an error description for each node, keyed by node address. */
    public BackendException(Kind kind, String message, @Nullable Throwable cause, Map<String, String> nodes) {
        this(kind, message, cause, nodes, kind != Kind.REFUSED, kind != Kind.REFUSED);
    }

    /**
     * Returns a refusal caused by a server state that may end soon, such as read-only mode during a failover. The client
     * retries within the caller's wait, and throws {@code LockUnavailableException} if the state outlasts it.
     */
    public static BackendException transientRefusal(String message, @Nullable Throwable cause) {
        return new BackendException(Kind.REFUSED, message, cause, Map.of(), true, true);
    }

    /**
     * Returns the refusal of a login whose credentials may be replaced soon. The client retries within the caller's wait,
     * and throws {@code LockRefusedException} if the server still rejects the login then.
     */
    public static BackendException outdatedLogin(String message, @Nullable Throwable cause) {
        return new BackendException(Kind.REFUSED, message, cause, Map.of(), true, false);
    }

    private BackendException(
            Kind kind,
            String message,
            @Nullable Throwable cause,
            Map<String, String> nodes,
            boolean isTransient,
            boolean isOutage) {
        super(message, cause);
        this.isTransient = isTransient;
        this.isOutage = isOutage;
        this.kind = Objects.requireNonNull(kind, "kind");
        this.nodes.putAll(nodes);
    }

    /** Returns what is known about the outcome of the request. */
    public Kind kind() {
        return kind;
    }

    /** Returns whether a retry may succeed: true for an {@linkplain #isOutage outage} and an {@link #outdatedLogin}. */
    public boolean isTransient() {
        return isTransient;
    }

    /** Returns whether the failure ends by itself: true for every kind but REFUSED, and for a {@link #transientRefusal}. */
    public boolean isOutage() {
        return isOutage;
    }

    /** Returns the error of each node by address, or an empty map if there are no per-node details. */
    public Map<String, String> nodes() {
        return Map.copyOf(nodes);
    }
}
