package dev.holdfast.lock.tck;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.spi.LockProvider;
import java.time.Duration;
import java.util.List;
import java.util.function.Supplier;

/**
 * The network path from one client to the servers, with hooks that inject faults on it. Faults last until {@link
 * #mend()}. The hooks are optional, as in {@link Harness}; {@code dev.holdfast.lock.tck.nodes.LinkRoute} implements all
 * of them for TCP.
 */
public interface Route extends AutoCloseable {
    /** Returns the provider under test. */
    LockProvider provider();

    /**
     * Returns a new builder with the options that reach the servers over this route. The TCK adds common options to it.
     */
    LockOptions.Builder options();

    /** Returns a route without hooks. */
    static Route of(LockProvider provider, Supplier<LockOptions.Builder> options) {
        return new Route() {
            @Override
            public LockProvider provider() {
                return provider;
            }

            @Override
            public LockOptions.Builder options() {
                return options.get();
            }
        };
    }

    /**
     * Partitions the client: blocks traffic in both directions without closing connections. Blocked data arrives after
     * {@link #mend()}.
     */
    default void hold() {
        throw new MissingHook("Route.hold");
    }

    /** Resets all connections and refuses new ones. */
    default void cut() {
        throw new MissingHook("Route.cut");
    }

    /** Like {@link #cut}, but only for the server at this index of {@link Harness#nodes()}. */
    default void cutNode(int index) {
        throw new MissingHook("Route.cutNode");
    }

    /** Heals the route: ends all its faults. */
    default void mend() {}

    /** Delays each request and each response by the given time. */
    default void delay(Duration each) {
        throw new MissingHook("Route.delay");
    }

    /** Like {@link #delay}, but only for the server at this index of {@link Harness#nodes()}. */
    default void delayNode(int index, Duration each) {
        throw new MissingHook("Route.delayNode");
    }

    /**
     * Forwards the requests of all connections in their order of arrival and at most at this rate, like a server with
     * little capacity. A request is forwarded even if its client has given up.
     *
     * @param pause the time from now during which no further request is forwarded
     */
    default void limitRequests(int perSecond, Duration pause) {
        throw new MissingHook("Route.limitRequests");
    }

    /**
     * Discards all traffic on the existing connections without closing them, as a NAT does after it has forgotten a
     * connection. New connections work.
     */
    default void dropConnections() {
        throw new MissingHook("Route.dropConnections");
    }

    /** Delivers the next request and drops its response. */
    default void dropNextReply() {
        throw new MissingHook("Route.dropNextReply");
    }

    /** Holds back the next request until {@link #deliver()}, even if the client gives up and closes the connection. */
    default void delayNextRequest() {
        throw new MissingHook("Route.delayNextRequest");
    }

    /**
     * Like {@link #delayNextRequest()}, but only on existing connections, so that the client can still reach another
     * server.
     */
    default void delayNextRequestInUse() {
        delayNextRequest();
    }

    /**
     * Forwards the next {@code count} requests, and holds back all later ones until {@link #deliver()}: on every
     * connection, including new ones, and even if the client gives up. Responses are not affected. Requests
     * that an earlier call held back are forwarded.
     *
     * @param partial whether to forward all but the last byte of the first held request, so that the server executes
     *     only a part of a pipeline
     */
    default void holdRequestsAfter(int count, boolean partial) {
        throw new MissingHook("Route.holdRequestsAfter");
    }

    /**
     * Forwards the next {@code count} requests, and holds back the following one until {@link #deliver()}, with all
     * later data on its connection. Other connections work. The default supports only a count of zero.
     */
    default void delayRequestAfter(int count) {
        if (count > 0) {
            throw new MissingHook("Route.delayRequestAfter");
        }
        holdRequestsAfter(Integer.MAX_VALUE, false);
        delayNextRequest();
    }

    /**
     * Returns the number of requests, forwarded or held, since the last call of {@link #holdRequestsAfter} or {@link
     * #delayRequestAfter}.
     */
    default int requestsSeen() {
        throw new MissingHook("Route.requestsSeen");
    }

    /**
     * Describes the requests that the latest delay held back, also after their delivery, for the report of a failure.
     * The descriptions must not contain secrets. The default returns none.
     */
    default List<String> heldRequests() {
        return List.of();
    }

    /** Forwards the requests that were held back, and returns when they have been sent. */
    default void deliver() {
        throw new MissingHook("Route.deliver");
    }

    /** Returns the number of open connections on this route. */
    default int connections() {
        throw new MissingHook("Route.connections");
    }

    /** Releases the route's resources. Called after its client is closed. */
    @Override
    default void close() throws Exception {}
}
