package dev.holdfast.lock.etcd;

import dev.holdfast.lock.spi.TimeSource;
import org.jspecify.annotations.Nullable;

/**
 * The connection to one member, or an application-supplied client.
 *
 * @param channel carries the client's calls; null for an application-supplied client
 * @param transactions merges the concurrent reads and releases on this client
 */
record MemberConnection(MemberClient client, @Nullable MemberChannel channel, TransactionBatcher transactions) {
    MemberConnection(MemberClient client, @Nullable MemberChannel channel, TimeSource time) {
        this(client, channel, new TransactionBatcher(client, time));
    }

    /** Returns the name that error messages use. */
    String member() {
        return client.member();
    }

    /** Returns whether the connection is known to deliver no more responses or events. */
    boolean isDead() {
        return channel != null && channel.isDead();
    }

    /**
     * Returns whether the failure calls for a new connection. A timeout does not while other calls succeed: the member is
     * only overloaded, and restarting every request and watch would add to that.
     */
    boolean isBrokenBy(EtcdErrors.Failure failure) {
        boolean overloaded = failure.text().equals(EtcdErrors.NO_RESPONSE) && channel != null && channel.isResponding();
        return failure.connectionBroken() && !overloaded;
    }

    boolean isLoggingIn() {
        return channel != null && channel.isLoggingIn();
    }

    void close() {
        try {
            client.jetcd().close();
        } finally {
            if (channel != null) {
                channel.close();
            }
        }
    }
}
