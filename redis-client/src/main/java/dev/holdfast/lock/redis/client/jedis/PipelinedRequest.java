package dev.holdfast.lock.redis.client.jedis;

import dev.holdfast.lock.redis.client.RedisScript;
import dev.holdfast.lock.redis.client.ScriptCall;
import dev.holdfast.lock.spi.BackendException;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import redis.clients.jedis.CommandArguments;
import redis.clients.jedis.Protocol.Command;

/** A script call or command for a pipelined connection, with the state that tells whether it may have run. */
public final class PipelinedRequest {
    /** Receives the result of a request, at most once. */
    @FunctionalInterface
    public interface ResponseHandler {
        /** Ignores the result. */
        ResponseHandler NONE = (response, failure) -> {};

        /** Receives either the response or the failure. Must not block. */
        void completed(@Nullable Object response, @Nullable BackendException failure);
    }

    enum State {
        QUEUED,
        /** Cancelled while it was queued; the callback never runs. */
        DROPPED,
        SENT,
        RESPONDED,
        /** Never sent, or rejected by the server. */
        NO_EFFECT,
        /** Sent on a connection that failed before the response arrived. */
        UNKNOWN
    }

    private final @Nullable RedisScript script;
    private final Command command;
    private Supplier<byte[][]> arguments;
    private ResponseHandler callback;
    /** The latest transmission of the script, until the request completes. */
    private volatile @Nullable ScriptCall call;

    volatile State state = State.QUEUED;

    // Guarded by the queue's mutex.
    long sentAt;
    int encodedSize;
    boolean withSource;
    boolean cancelled;
    boolean inFlight;
    /** Whether the output buffer was flushed directly after this request. */
    boolean flushed;

    private PipelinedRequest(
            @Nullable RedisScript script, Command command, Supplier<byte[][]> arguments, ResponseHandler callback) {
        this.script = script;
        this.command = command;
        this.arguments = arguments;
        this.callback = callback;
    }

    /**
     * Creates a script call.
     *
     * @param keysAndArguments is evaluated when the request is written, so it may depend on the connection's handshake;
     *     must not block
     */
    public static PipelinedRequest script(
            RedisScript script, Supplier<byte[][]> keysAndArguments, ResponseHandler callback) {
        return new PipelinedRequest(script, Command.EVALSHA, keysAndArguments, callback);
    }

    /** Creates an INFO command, whose response is a {@code byte[]}. */
    public static PipelinedRequest info(ResponseHandler callback) {
        return new PipelinedRequest(null, Command.INFO, PipelinedRequest::noArguments, callback);
    }

    static PipelinedRequest command(Command command, byte[][] arguments, ResponseHandler callback) {
        return new PipelinedRequest(null, command, () -> arguments, callback);
    }

    private static byte[][] noArguments() {
        return new byte[0][];
    }

    /** Returns whether the server has run this request, or may have run it, or may still run it. */
    public boolean mayHaveRun() {
        State now = state;
        return now != State.QUEUED && now != State.DROPPED && now != State.NO_EFFECT;
    }

    boolean isScript() {
        return script != null;
    }

    boolean hasPriority() {
        return script != null && script.hasPriority();
    }

    /** Returns whether the request was cancelled before it was sent. */
    boolean wasDropped() {
        return state == State.DROPPED;
    }

    /** Returns whether the request was sent on a connection that failed before the response arrived. */
    public boolean isOutcomeUnknown() {
        return state == State.UNKNOWN;
    }

    /** Builds the command for this connection and records its size. */
    CommandArguments encode(JedisConnection connection) {
        byte[][] values = arguments.get();
        encodedSize = JedisConnection.encodedSize(values);
        if (script == null) {
            return new CommandArguments(command).addObjects((Object[]) values);
        }
        withSource |= connection.firstUse(script);
        encodedSize += withSource ? script.source().length : 0;
        ScriptCall sent = new ScriptCall(script, values);
        call = sent;
        return JedisConnection.scriptCommand(sent, withSource);
    }

    /** Returns the result in a response, or null if that belongs to another request. Only a script can tell. */
    @Nullable
    Object resultIn(Object response) {
        ScriptCall sent = call;
        return sent == null ? response : sent.resultIn(response);
    }

    /** Runs the callback, and drops the references to it and the arguments, because callers may keep the request. */
    void complete(State end, @Nullable Object response, @Nullable BackendException failure) {
        state = end;
        ResponseHandler receiver = callback;
        callback = ResponseHandler.NONE;
        arguments = PipelinedRequest::noArguments;
        call = null;
        receiver.completed(response, failure);
    }

    /** Returns the name of the script or command, for messages. */
    @Override
    public String toString() {
        return script != null ? script.toString() : command.name();
    }
}
