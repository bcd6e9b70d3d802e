package dev.holdfast.lock.redis.client.jedis;

import dev.holdfast.lock.redis.client.RedisErrors;
import dev.holdfast.lock.redis.client.ServerInfo;
import dev.holdfast.lock.spi.BackendException;
import java.nio.charset.StandardCharsets;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import redis.clients.jedis.CommandArguments;
import redis.clients.jedis.Protocol.Command;
import redis.clients.jedis.exceptions.JedisDataException;
import redis.clients.jedis.util.KeyValue;

/** Runs INFO and CONFIG GET on a Jedis connection. */
final class ServerInfoReader {
    private ServerInfoReader() {}

    /**
     * Reads the server's description. The caller sets the connection's deadline, and handles Jedis' connection errors.
     *
     * @param parameters the parameters for CONFIG GET
     * @throws BackendException if the server is in a transient state, such as LOADING
     */
    static ServerInfo read(JedisConnection connection, String server, List<String> parameters) throws BackendException {
        String infoError = "";
        Map<String, String> info = Map.of();
        try {
            info = ServerInfo.parseInfo(text(connection.execute(new CommandArguments(Command.INFO))));
        } catch (JedisDataException e) {
            infoError = refusal(server, "INFO", e);
        }
        String configError = "";
        Map<String, String> config = Map.of();
        try {
            config = config(connection, parameters);
        } catch (JedisDataException e) {
            configError = refusal(server, "CONFIG GET", e);
        }
        return new ServerInfo(info, infoError, config, configError);
    }

    /** Returns the message of a permanent refusal, and throws any other error. */
    private static String refusal(String server, String command, JedisDataException e) throws BackendException {
        if (RedisErrors.isConnectionSpecific(e)) {
            throw e;
        }
        BackendException failure = RedisErrors.errorReply(server, command, String.valueOf(e.getMessage()), e);
        if (failure.isTransient()) {
            throw failure;
        }
        return String.valueOf(failure.getMessage());
    }

    /** Takes one round trip, so that a probe ends in time on a server with a backlog. */
    private static Map<String, String> config(JedisConnection connection, List<String> parameters) {
        Map<String, String> values = new TreeMap<>();
        for (String parameter : parameters) {
            connection.jedis().sendCommand(new CommandArguments(Command.CONFIG).addObjects("GET", parameter));
        }
        Iterator<Object> responses =
                connection.jedis().getMany(parameters.size()).iterator();
        for (String parameter : parameters) {
            Object response = responses.next();
            if (response instanceof JedisDataException error) {
                throw error;
            }
            List<?> pair = (List<?>) response;
            if (pair.size() == 2 && text(pair.get(0)).equals(parameter)) {
                values.put(parameter, text(pair.get(1)));
            } else if (pair.size() == 1 && pair.get(0) instanceof KeyValue<?, ?> entry) {
                // An application's connection may use RESP3, which responds with a map.
                values.put(text(entry.getKey()), text(entry.getValue()));
            } else {
                JedisConnection.requireResponse(pair);
            }
        }
        return values;
    }

    private static String text(Object bytes) {
        return new String((byte[]) bytes, StandardCharsets.UTF_8);
    }
}
