package dev.holdfast.lock.redis.client.jedis;

import dev.holdfast.lock.redis.client.RedisScript;
import dev.holdfast.lock.redis.client.ScriptCall;
import java.net.SocketTimeoutException;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import redis.clients.jedis.CommandArguments;
import redis.clients.jedis.Connection;
import redis.clients.jedis.Protocol.Command;
import redis.clients.jedis.exceptions.JedisConnectionException;
import redis.clients.jedis.exceptions.JedisException;

/** One Jedis connection, with its read deadline and the scripts that have been sent over it. */
public final class JedisConnection {
    private final Connection connection;
    private final @Nullable DeadlineSocket socket;
    private final int originalTimeout;
    private final int generation;
    private final boolean borrowed;
    private final Set<RedisScript> sentScripts;
    private long lastUsed;
    private boolean hasPermit;

    /**
     * Wraps a connection.
     *
     * @param socket its socket, or null if the application's client owns the connection
     * @param generation the pool's generation when the connection was opened
     * @param borrowed true for a borrowed connection, false for a dedicated one
     */
    JedisConnection(
            Connection connection,
            @Nullable DeadlineSocket socket,
            int generation,
            boolean borrowed,
            Set<RedisScript> sentScripts) {
        this.connection = connection;
        this.socket = socket;
        this.generation = generation;
        this.borrowed = borrowed;
        this.sentScripts = sentScripts;
        this.originalTimeout = socket == null ? connection.getSoTimeout() : 0;
    }

    /** Builds EVAL with the script's source, or EVALSHA with its hash. */
    static CommandArguments scriptCommand(ScriptCall call, boolean withSource) {
        byte[][] words = call.command(withSource);
        // Jedis 5 lacks the typed overloads of CommandArguments.add.
        return new CommandArguments(withSource ? Command.EVAL : Command.EVALSHA)
                .addObjects((Object[]) Arrays.copyOfRange(words, 1, words.length));
    }

    /** Returns an upper bound of the bytes that EVALSHA with these arguments needs on the wire. */
    static int encodedSize(byte[][] arguments) {
        int bytes = 130;
        for (byte[] argument : arguments) {
            bytes += argument.length + 10;
        }
        return bytes;
    }

    /**
     * Rejects a pub/sub message that arrives in place of a response. An application may have returned a subscribed
     * connection to its pool, and every later response on it would match the wrong request.
     */
    static Object requireResponse(Object received) {
        if (received instanceof List<?> parts && !parts.isEmpty() && parts.get(0) instanceof byte[]) {
            throw new JedisConnectionException(
                    "Received a pub/sub message instead of a response: the connection is still subscribed");
        }
        return received;
    }

    static boolean isTimeout(JedisException e) {
        return e.getCause() instanceof SocketTimeoutException;
    }

    Connection jedis() {
        return connection;
    }

    /** Sends a command and reads its response. */
    Object execute(CommandArguments command) {
        return requireResponse(connection.executeCommand(command));
    }

    /** Sends the buffered commands. Jedis has no public flush, but reading zero responses has that effect. */
    void flush() {
        connection.getMany(0);
    }

    /**
     * Records the script, and returns whether this is its first use on this connection. The first use sends the source:
     * a restarted server has no cached scripts, and finding that out costs a round trip that a short lease may lack.
     */
    boolean firstUse(RedisScript script) {
        return sentScripts.add(script);
    }

    int generation() {
        return generation;
    }

    boolean isBorrowed() {
        return borrowed;
    }

    /** Records whether the connection counts toward its pool's size, and returns the previous state. */
    boolean setPermit(boolean counted) {
        boolean previous = hasPermit;
        hasPermit = counted;
        return previous;
    }

    long lastUsed() {
        return lastUsed;
    }

    void markUsed(long now) {
        lastUsed = now;
    }

    /** Makes reads fail at the deadline. */
    void setDeadline(long deadline, long now) {
        if (socket != null) {
            socket.setDeadline(deadline);
        } else {
            setJedisTimeout(deadline - now);
        }
    }

    /** Makes each read fail after this many nanoseconds. */
    void setReadTimeout(long nanos) {
        if (socket != null) {
            socket.setReadTimeout(nanos);
        } else {
            setJedisTimeout(nanos);
        }
    }

    private void setJedisTimeout(long nanos) {
        connection.setSoTimeout((int) Math.max(1, Math.min(Integer.MAX_VALUE, TimeUnit.NANOSECONDS.toMillis(nanos))));
    }

    /** Restores the timeout that the application configured for its connection. */
    void restoreTimeout() {
        connection.setSoTimeout(originalTimeout);
    }

    /** Closes the connection immediately. A read that is blocked in another thread fails. */
    void abort() {
        if (socket != null) {
            socket.abort();
        } else {
            JedisInternals.forceDisconnect(connection);
        }
    }

    @Nullable
    DeadlineSocket socket() {
        return socket;
    }
}
