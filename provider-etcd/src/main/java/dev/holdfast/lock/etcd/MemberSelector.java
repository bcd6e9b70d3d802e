package dev.holdfast.lock.etcd;

import dev.holdfast.lock.spi.BackendException;
import java.util.List;

/** Chooses the connection on which requests are sent. Implementations are thread-safe. */
interface MemberSelector extends AutoCloseable {
    /** Returns the connection to use. Throws only after {@link #close}. */
    MemberConnection current() throws BackendException;

    /** Switches away from a slow member, if there are other members. Does not block. */
    void avoid(MemberConnection connection);

    /** Gives up a broken connection, which fails its pending requests. Does not block. */
    void discard(MemberConnection connection);

    /** Returns the identity that all connections of this selector and of {@link #withOwnConnections} check. */
    ClusterIdentity cluster();

    /** Returns how many members can be tried in turn. */
    int size();

    /** Returns the configured members as jetcd targets; empty if they are unknown. */
    List<String> targets();

    /** Sets a non-blocking action to run at each sign that a member may have restarted. */
    void onReconnect(Runnable action);

    /** Returns a selector with connections of its own, or this one if it cannot open any. */
    default MemberSelector withOwnConnections(long callTimeoutNanos) {
        return this;
    }

    /** Closes the connections that this object opened. */
    @Override
    void close();

    /** Returns the jetcd target for an address. A target is a URI, whose path must not contain IPv6 brackets. */
    static String target(String hostAndPort) {
        return "ip:///" + hostAndPort.replace("[", "%5B").replace("]", "%5D");
    }
}
