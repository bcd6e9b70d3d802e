package dev.holdfast.lock.tck;

import java.net.InetSocketAddress;
import java.time.Duration;

/**
 * Connects an existing lock class to {@link AdapterTck}, without a Holdfast provider. The server must free the
 * lock of a silent client: after the requested lease, a {@linkplain AdapterTck#lease constant one}, a {@linkplain
 * AdapterTck#watchdog watchdog's lease} or a {@linkplain AdapterTck#session session}.
 *
 * <p>An adapter is one client of the server, and must be thread-safe. All calls for one acquisition come from the same
 * thread and have the same {@code owner}, so the lock may identify its holder by either. That thread
 * makes no other acquisition until {@link #unlock} has returned or thrown. Any method may throw when the
 * server does not respond.
 */
public interface LockAdapter extends AutoCloseable {
    /** Creates adapters. */
    interface Connector {
        /** Returns a new client that connects only to this address, which is a proxy for the server. */
        LockAdapter connect(InetSocketAddress server) throws Exception;
    }

    /**
     * Tries once to acquire a lock, without waiting, and returns whether it was granted.
     *
     * @param owner an ID that is unique to this acquisition
     * @param lease how long the server must keep the lock; always the declared length, if there is one
     */
    boolean tryLock(String name, String owner, Duration lease) throws Exception;

    /** Releases a lock. The TCK also calls this after the lease has expired; the method may then throw. */
    void unlock(String name, String owner) throws Exception;

    /** Optional: makes a held lock last for {@code lease} from now, and returns false if it is no longer held. */
    default boolean extend(String name, String owner, Duration lease) throws Exception {
        throw new MissingHook("LockAdapter.extend");
    }

    /** Optional: returns the fencing token of an acquisition. The TCK calls this right after {@link #tryLock}. */
    default long token(String name, String owner) throws Exception {
        throw new MissingHook("LockAdapter.token");
    }

    /**
     * Optional: returns whether the library still tells the holder to rely on the lock. The result replaces the TCK's
     * own estimate of the lease. The TCK calls this often and from any thread, so it must not block or send a request.
     */
    default boolean isHeld(String name, String owner) {
        throw new MissingHook("LockAdapter.isHeld");
    }

    /** Closes the client. */
    @Override
    default void close() throws Exception {}
}
