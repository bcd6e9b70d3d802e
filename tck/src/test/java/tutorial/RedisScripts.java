package tutorial;

import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.BackendException.Kind;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import redis.clients.jedis.Connection;
import redis.clients.jedis.ConnectionPool;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.exceptions.JedisAccessControlException;
import redis.clients.jedis.exceptions.JedisException;

/** Runs Lua scripts whose keys are a lock and the namespace's token counter. */
final class RedisScripts {
    private final ConnectionPool pool;
    private final String namespace;

    RedisScripts(InetSocketAddress host, String namespace, Duration connectTimeout) {
        var config = DefaultJedisClientConfig.builder().timeoutMillis((int) connectTimeout.toMillis());
        this.namespace = namespace;
        pool = new ConnectionPool(new HostAndPort(host.getHostString(), host.getPort()), config.build());
        pool.setMaxTotal(-1); // the backend limits the requests; a limit here would delay renewals
        pool.setMaxIdle(-1);
    }

    long eval(Duration timeout, String script, String name, Object... arguments) throws BackendException {
        List<String> keys = List.of(namespace + ":lock:" + name, namespace + ":token");
        List<String> values = Stream.of(arguments).map(String::valueOf).toList();
        try (Connection connection = pool.getResource()) {
            connection.setSoTimeout((int) timeout.toMillis());
            return (Long) new Jedis(connection).eval(script, keys, values);
        } catch (JedisAccessControlException e) {
            throw new BackendException(Kind.REFUSED, "Redis refused the request: " + e.getMessage(), e);
        } catch (JedisException e) {
            pool.clear(); // the idle connections may be broken too
            throw new BackendException(Kind.UNCLEAR, "The request to Redis failed: " + e.getMessage(), e);
        }
    }

    void close() {
        pool.close();
    }
}
