package dev.holdfast.lock.redis.client;

import dev.holdfast.lock.spi.BackendException;
import java.net.InetSocketAddress;
import java.util.List;

/**
 * A connector to one server, from which the package {@code topology} builds Sentinel and Cluster connectors. It follows
 * no redirect: MOVED, ASK and TRYAGAIN are reported through {@link RedisErrors#errorReply} like any other error.
 *
 * <p>{@link #close()} makes the calls in flight fail, because a former primary must not be used any longer.
 */
public interface NodeConnector extends RedisConnector {
    /** Creates connectors. */
    @FunctionalInterface
    interface Factory {
        /** Returns a connector that connects on demand. Does not block. The address is unresolved. */
        NodeConnector create(InetSocketAddress address);
    }

    @Override
    default List<NodeConnector> primaries(long deadline) {
        return List.of(this);
    }

    @Override
    default NodeConnector primaryOf(int slot, long deadline) {
        return this;
    }

    /** Returns a slot that this server owns. On a Cluster the choice is random, because any one slot may be migrating. */
    default int anySlot() {
        return 0;
    }

    /**
     * Sends commands on one connection, with no other command between them, as ASKING requires.
     *
     * @param operation the name of the operation in messages
     * @param commands the name and the arguments of each command
     * @param priority whether the commands run a script {@linkplain RedisScript#withPriority with priority}
     * @return for each command a {@code Long}, a {@code byte[]}, null, or a list of such values; a map is a list of
     *     alternating keys and values
     * @throws BackendException for the first error response, or if the connection fails
     */
    List<?> exchange(String operation, List<byte[][]> commands, boolean priority, long deadline)
            throws BackendException, InterruptedException;

    /** Sends commands without priority. */
    default List<?> exchange(String operation, List<byte[][]> commands, long deadline)
            throws BackendException, InterruptedException {
        return exchange(operation, commands, false, deadline);
    }

    /** Like {@link #exchange}, but on a connection that no other call uses meanwhile, because WAIT blocks it. */
    List<?> exchangeBlocking(String operation, List<byte[][]> commands, boolean priority, long deadline)
            throws BackendException, InterruptedException;

    /** Returns how many calls of {@link #exchangeBlocking} may run at a time; at least one. */
    int blockingLimit();

    /** Returns the server's name in messages. */
    @Override
    String toString();
}
