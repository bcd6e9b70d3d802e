package dev.holdfast.lock.postgresql.internal;

import dev.holdfast.lock.spi.Tls;
import java.io.IOException;
import java.net.Socket;
import java.util.Map;
import java.util.Objects;
import java.util.Properties;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import org.postgresql.ssl.WrappedFactory;

/**
 * Gives the PostgreSQL driver a client's TLS context.
 *
 * <p>The driver's own loading of keys would differ from that of the other providers.
 */
public final class TlsSocketFactory extends WrappedFactory {
    private static final String KEY = "sslfactoryarg";
    /** The driver passes only text to a factory, so each open client registers its context under a random key. */
    private static final Map<String, Tls> CONTEXTS = new ConcurrentHashMap<>();

    private final boolean verifiesHost;

    /** Is called by the driver for each connection. */
    public TlsSocketFactory(Properties properties) {
        Tls tls = Objects.requireNonNull(CONTEXTS.get(properties.getProperty(KEY)), "The lock client is closed");
        factory = tls.context().getSocketFactory();
        verifiesHost = tls.verifiesHost();
    }

    /** Registers a context, and sets the connection properties that select it. */
    public static void register(Tls tls, Properties properties) {
        String key = UUID.randomUUID().toString();
        CONTEXTS.put(key, tls);
        properties.setProperty("sslmode", tls.verifiesHost() ? "verify-full" : "verify-ca");
        properties.setProperty("sslfactory", TlsSocketFactory.class.getName());
        properties.setProperty(KEY, key);
    }

    /** Removes the context that the properties select. */
    public static void unregister(Properties properties) {
        CONTEXTS.remove(properties.getProperty(KEY, ""));
    }

    /** Verifies the host name during the handshake, because the driver's own check fails like a network error. */
    @Override
    public Socket createSocket(Socket plain, String host, int port, boolean autoClose) throws IOException {
        SSLSocket socket = (SSLSocket) super.createSocket(plain, host, port, autoClose);
        SSLParameters parameters = socket.getSSLParameters();
        parameters.setEndpointIdentificationAlgorithm(verifiesHost ? "HTTPS" : null);
        socket.setSSLParameters(parameters);
        return socket;
    }
}
