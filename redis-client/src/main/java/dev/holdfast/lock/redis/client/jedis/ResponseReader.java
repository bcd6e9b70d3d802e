package dev.holdfast.lock.redis.client.jedis;

import dev.holdfast.lock.redis.client.RedisErrors;
import dev.holdfast.lock.redis.client.jedis.PipelinedRequest.State;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;
import redis.clients.jedis.exceptions.JedisDataException;

/** Reads responses from a connection and completes the requests of a {@link PipelineQueue} with them. */
final class ResponseReader {
    private static final byte[] MESSAGE = "message".getBytes(StandardCharsets.US_ASCII);

    /** The result of one read. */
    enum Received {
        RESPONSE,
        ERROR,
        MESSAGE,
        /** A response that does not belong to the oldest request. The connection is unusable. */
        UNEXPECTED
    }

    private final PipelineQueue queue;
    private final @Nullable BiConsumer<String, String> onMessage;

    /** @param onMessage receives the channel and text of each pub/sub message; null if nothing ever subscribes */
    ResponseReader(PipelineQueue queue, @Nullable BiConsumer<String, String> onMessage) {
        this.queue = queue;
        this.onMessage = onMessage;
    }

    /** Blocks until one response or message has arrived, and dispatches it. Throws Jedis' connection errors. */
    Received read(JedisConnection connection) {
        Object response;
        try {
            response = connection.jedis().getUnflushedObject();
        } catch (JedisDataException error) {
            return queue.rejectOldest(error) ? Received.ERROR : Received.UNEXPECTED;
        }
        if (onMessage == null) {
            JedisConnection.requireResponse(response);
        } else if (response instanceof List<?> parts
                && parts.size() == 3
                && parts.get(0) instanceof byte[] kind
                && parts.get(1) instanceof byte[] channel
                && parts.get(2) instanceof byte[] text
                && Arrays.equals(kind, MESSAGE)) {
            onMessage.accept(new String(channel, StandardCharsets.UTF_8), new String(text, StandardCharsets.UTF_8));
            return Received.MESSAGE;
        }
        PipelinedRequest request = queue.takeOldest();
        if (request == null) {
            return Received.UNEXPECTED;
        }
        Object result = request.resultIn(response);
        if (result == null) {
            request.complete(State.UNKNOWN, null, RedisErrors.wrongResponse(queue.server(), request.toString()));
            return Received.UNEXPECTED;
        }
        request.complete(State.RESPONDED, result, null);
        return Received.RESPONSE;
    }
}
