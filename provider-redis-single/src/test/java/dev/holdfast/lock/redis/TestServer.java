package dev.holdfast.lock.redis;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.spi.Tls;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.tck.nodes.Ready;
import dev.holdfast.lock.testing.Wait;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.testcontainers.images.builder.Transferable;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.exceptions.JedisException;

/** A Redis server in a container. Its published address survives restarts. */
final class TestServer implements AutoCloseable {
    private static @Nullable TestServer shared;

    private final Node node;

    private TestServer(String name, String image, Map<String, String> files, String... arguments) {
        node = Node.of(name, image, 6379, Ready.connected(), container -> {
                    if (arguments.length > 0) {
                        // The images pass leading options to their server executable.
                        container.withCommand(arguments);
                    }
                    files.forEach((path, text) -> container.withCopyToContainer(Transferable.of(text, 0644), path));
                })
                .withClock(RedisHarness::time)
                .start();
    }

    /** Starts a server with these command-line options, such as {@code --appendonly yes}. */
    static TestServer with(String... arguments) {
        return withFiles(Map.of(), arguments);
    }

    static TestServer valkey(String... arguments) {
        return new TestServer("valkey", "valkey/valkey:8.1", Map.of(), arguments);
    }

    static TestServer ofImage(String image, String... arguments) {
        return new TestServer("redis", image, Map.of(), arguments);
    }

    static TestServer withFiles(Map<String, String> files, String... arguments) {
        return new TestServer("redis", "redis:8.0", files, arguments);
    }

    /** Returns the default server that all tests share, after deleting its data. */
    static TestServer shared() {
        TestServer server = shared;
        if (server == null) {
            server = with();
            shared = server;
        }
        try (Jedis admin = server.admin()) {
            admin.flushAll();
        }
        return server;
    }

    static int freePort() {
        try (ServerSocket socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            return socket.getLocalPort();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    int port() {
        return node.published().getPort();
    }

    String uri() {
        return "redis://127.0.0.1:" + port();
    }

    LockOptions options(String query) {
        return LockOptions.parse(uri() + query);
    }

    LockOptions options() {
        return options("");
    }

    /** Returns options that bypass the published port, where the container's own address is reachable. */
    LockOptions directOptions() {
        return LockOptions.builder("redis").hosts(List.of(node.address())).build();
    }

    /** Opens an unrestricted connection. */
    Jedis admin() {
        return new Jedis(
                new HostAndPort("127.0.0.1", port()),
                DefaultJedisClientConfig.builder().autoNegotiateProtocol(false).build());
    }

    /** Opens an unrestricted TLS connection, with options such as {@code tls-ca=FILE}. */
    // Newer versions of Jedis deprecate ssl and sslSocketFactory.
    @SuppressWarnings("deprecation")
    Jedis tlsAdmin(String options) {
        Tls tls = Tls.read(LockOptions.parse("redis://?tls=true&" + options).reader(Tls.OPTIONS))
                .orElseThrow();
        return new Jedis(
                new HostAndPort("localhost", port()),
                DefaultJedisClientConfig.builder()
                        .autoNegotiateProtocol(false)
                        .ssl(true)
                        .sslSocketFactory(tls.context().getSocketFactory())
                        .build());
    }

    /** Returns the address at which other containers reach the server. */
    String bridgeAddress() {
        return node.internalAddress().getHostString();
    }

    void kill() {
        node.kill();
    }

    void start() throws Exception {
        node.restart();
        Wait.until("the server responds", this::responds);
    }

    void pause() {
        node.pause();
    }

    void unpause() {
        node.resume();
    }

    boolean responds() {
        try (Jedis jedis = new Jedis(
                new HostAndPort("127.0.0.1", port()),
                DefaultJedisClientConfig.builder()
                        .autoNegotiateProtocol(false)
                        .timeoutMillis(500)
                        .build())) {
            return jedis.ping().equals("PONG");
        } catch (JedisException e) {
            // A server that demands a password is running.
            return String.valueOf(e.getMessage()).startsWith("NOAUTH");
        }
    }

    /** Returns the fields of an INFO section. */
    Map<String, String> info(String section) {
        Map<String, String> fields = new TreeMap<>();
        try (Jedis admin = admin()) {
            for (String line : admin.info(section).split("\r\n", -1)) {
                int colon = line.indexOf(':');
                if (colon > 0) {
                    fields.put(line.substring(0, colon), line.substring(colon + 1));
                }
            }
        }
        return fields;
    }

    /** Counts the calls of a command since {@code CONFIG RESETSTAT}. */
    long calls(String command) {
        String stats = info("commandstats").get("cmdstat_" + command);
        return stats == null ? 0 : Long.parseLong(stats.replaceFirst("calls=(\\d+),.*", "$1"));
    }

    /** Counts the scripts that have read a lock since {@code CONFIG RESETSTAT}. Background probes do not count. */
    long lockScriptCalls() {
        return calls("get");
    }

    /** Counts the connections that have this library's client name. */
    long connections() {
        try (Jedis admin = admin()) {
            return admin.clientList()
                    .lines()
                    .filter(l -> l.contains("name=holdfast"))
                    .count();
        }
    }

    /** Counts the channels on which clients wait for a release. */
    int channels() {
        try (Jedis admin = admin()) {
            return admin.pubsubChannels("holdfast:*").size();
        }
    }

    /** Waits until all lock clients have disconnected. */
    void awaitNoClients() throws Exception {
        Wait.until("no subscription is left", () -> channels() == 0);
        Wait.until("no connection is left", () -> connections() == 0);
    }

    @Override
    public void close() {
        node.close();
    }
}
