package dev.holdfast.lock.redis.client.jedis;

import dev.holdfast.lock.Credentials;
import dev.holdfast.lock.redis.client.RedisEndpoint;
import dev.holdfast.lock.redis.client.RedisErrors;
import dev.holdfast.lock.redis.client.SerialTask;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import java.io.EOFException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.UnknownHostException;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import javax.net.ssl.SNIHostName;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import org.jspecify.annotations.Nullable;
import redis.clients.jedis.ClientSetInfoConfig;
import redis.clients.jedis.Connection;
import redis.clients.jedis.JedisClientConfig;
import redis.clients.jedis.JedisSocketFactory;
import redis.clients.jedis.exceptions.JedisConnectionException;
import redis.clients.jedis.exceptions.JedisDataException;
import redis.clients.jedis.exceptions.JedisException;

/** Opens connections to one server, with one deadline for DNS, TCP, TLS and login. This class is thread-safe. */
final class ConnectionFactory {
    /** Holds all bytes in flight on a connection, so that a write never blocks on a server that does not read. */
    static final int SEND_BUFFER = 128 * 1024;

    private static final String UNKNOWN_HOST = "the host name has no address";

    private final RedisEndpoint endpoint;
    private final TimeSource time;
    private final Set<DeadlineSocket> sockets = ConcurrentHashMap.newKeySet();
    private final AtomicReference<CompletableFuture<InetAddress[]>> nextLookup =
            new AtomicReference<>(new CompletableFuture<>());
    private final SerialTask resolver;
    private volatile boolean closed;

    ConnectionFactory(RedisEndpoint endpoint, TimeSource time) {
        this.endpoint = endpoint;
        this.time = time;
        resolver = new SerialTask(time, this::lookUp);
    }

    /** Avoids Jedis' builder, which lacks some of these settings in older versions that a framework may impose. */
    private record Config(RedisEndpoint endpoint, Credentials login) implements JedisClientConfig {
        @Override
        public boolean isAutoNegotiateProtocol() {
            return false;
        }

        @Override
        public @Nullable String getUser() {
            return login.user().isEmpty() ? null : login.user();
        }

        @Override
        public @Nullable String getPassword() {
            return login.user().isEmpty() && login.password().isEmpty() ? null : login.password();
        }

        @Override
        public int getDatabase() {
            return endpoint.database();
        }

        @Override
        public String getClientName() {
            return "holdfast";
        }

        @Override
        public ClientSetInfoConfig getClientSetInfoConfig() {
            return ClientSetInfoConfig.DISABLED;
        }
    }

    /** Connects to the first of the host's addresses that responds. */
    JedisConnection open(long deadline, int generation, boolean borrowed)
            throws BackendException, InterruptedException {
        BackendException failure = null;
        InetAddress[] addresses = resolve(deadline);
        for (int i = 0; i < addresses.length; i++) {
            long now = time.nanoTime();
            // An address that drops all packets must leave time for the other addresses.
            long addressDeadline = now + (deadline - now) / (addresses.length - i);
            try {
                return connect(addresses[i], addressDeadline, generation, borrowed);
            } catch (BackendException e) {
                failure = e;
                if (e.kind() == BackendException.Kind.REFUSED) {
                    break;
                }
            }
        }
        throw failure != null ? failure : notSent(UNKNOWN_HOST, null);
    }

    private InetAddress[] resolve(long deadline) throws BackendException, InterruptedException {
        if (RedisEndpoint.isIpAddress(endpoint.host())) {
            return addresses();
        }
        // Callers share one background lookup, so an unresponsive DNS server blocks only one thread.
        CompletableFuture<InetAddress[]> lookup = Objects.requireNonNull(nextLookup.get());
        resolver.request();
        if (!time.await(lookup, deadline)) {
            throw notSent("the host name was not resolved in time", null);
        }
        return lookup.join();
    }

    private void lookUp() {
        InetAddress[] found = addresses();
        nextLookup.getAndSet(new CompletableFuture<>()).complete(found);
    }

    private InetAddress[] addresses() {
        try {
            return InetAddress.getAllByName(endpoint.host());
        } catch (UnknownHostException e) {
            return new InetAddress[0];
        }
    }

    private JedisConnection connect(InetAddress address, long deadline, int generation, boolean borrowed)
            throws BackendException {
        long remaining = deadline - time.nanoTime();
        if (remaining <= 0) {
            throw notSent("the deadline passed before a connection was opened", null);
        }
        Credentials login = endpoint.login().current();
        DeadlineSocket socket = new DeadlineSocket(time);
        sockets.add(socket);
        boolean connected = false;
        try {
            if (closed) {
                throw RedisErrors.closed(endpoint.server());
            }
            socket.setTcpNoDelay(true);
            socket.enableKeepAlive();
            socket.setSendBufferSize(SEND_BUFFER);
            int timeoutMillis = (int) Math.min(Integer.MAX_VALUE, TimeUnit.NANOSECONDS.toMillis(remaining) + 1);
            socket.connect(new InetSocketAddress(address, endpoint.port()), timeoutMillis);
            socket.setDeadline(deadline);
            Connection jedis = new Connection(singleUse(withTls(socket)), new Config(endpoint, login));
            socket.markLoggedIn();
            connected = true;
            return new JedisConnection(jedis, socket, generation, borrowed, new HashSet<>());
        } catch (SSLException e) {
            throw e.getCause() instanceof EOFException
                    ? notSent("the connection was closed during the TLS handshake", e)
                    : tlsFailure(e);
        } catch (IOException e) {
            throw notSent("cannot connect: " + e.getMessage(), e);
        } catch (JedisException e) {
            throw loginFailure(e, login);
        } finally {
            if (!connected) {
                destroy(socket);
            }
        }
    }

    /** Prevents Jedis from reconnecting by itself, which it would do without logging in or selecting the database. */
    private static JedisSocketFactory singleUse(Socket socket) {
        AtomicReference<@Nullable Socket> available = new AtomicReference<>(socket);
        return () -> {
            Socket taken = available.getAndSet(null);
            if (taken == null) {
                throw new JedisConnectionException("The connection is closed");
            }
            return taken;
        };
    }

    private Socket withTls(DeadlineSocket socket) throws IOException {
        SSLContext tls = endpoint.tls().orElse(null);
        if (tls == null) {
            return socket;
        }
        SSLSocket secured =
                (SSLSocket) tls.getSocketFactory().createSocket(socket, endpoint.host(), endpoint.port(), true);
        SSLParameters parameters = secured.getSSLParameters();
        parameters.setEndpointIdentificationAlgorithm("HTTPS");
        // The JDK accepts a certificate that has either the indicated name or the host.
        endpoint.certifiedName().ifPresent(name -> indicate(name, parameters));
        secured.setSSLParameters(parameters);
        secured.startHandshake();
        return secured;
    }

    private static void indicate(String name, SSLParameters parameters) {
        try {
            parameters.setServerNames(List.of(new SNIHostName(name)));
        } catch (IllegalArgumentException e) {
            // No certificate can have such a name, so only the host is compared.
        }
    }

    private BackendException loginFailure(JedisException e, Credentials used) {
        if (e instanceof JedisDataException) {
            BackendException failure =
                    RedisErrors.errorReply(endpoint.server(), "the login", String.valueOf(e.getMessage()), e);
            return !failure.isTransient() && endpoint.login().mayBeOutdated(used)
                    ? BackendException.outdatedLogin(String.valueOf(failure.getMessage()), failure.getCause())
                    : failure;
        }
        if (e.getCause() instanceof SSLException rejected) {
            // With TLS 1.3, a server rejects the client certificate only after the handshake.
            return tlsFailure(rejected);
        }
        String remedy = endpoint.tls().isEmpty()
                ? "set tls=true if the server expects TLS"
                : "a server may reject a certificate by disconnecting: check tls-cert";
        return notSent("no response to the login (" + remedy + ")", e);
    }

    private BackendException tlsFailure(SSLException e) {
        return new BackendException(
                BackendException.Kind.REFUSED, endpoint.server() + ": no TLS connection: " + e.getMessage(), e);
    }

    private BackendException notSent(String reason, @Nullable Throwable cause) {
        return RedisErrors.notSent(endpoint.server(), reason, cause);
    }

    /** Aborts a socket that this factory opened. */
    void destroy(DeadlineSocket socket) {
        socket.abort();
        sockets.remove(socket);
    }

    /** Aborts all sockets, including those that are in use or still connecting. */
    void close() {
        closed = true;
        sockets.forEach(this::destroy);
    }
}
