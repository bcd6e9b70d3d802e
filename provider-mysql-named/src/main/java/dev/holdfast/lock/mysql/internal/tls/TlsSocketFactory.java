package dev.holdfast.lock.mysql.internal.tls;

import com.mysql.cj.conf.PropertySet;
import com.mysql.cj.conf.RuntimeProperty;
import com.mysql.cj.log.Log;
import com.mysql.cj.protocol.ServerSession;
import com.mysql.cj.protocol.SocketConnection;
import com.mysql.cj.protocol.StandardSocketFactory;
import dev.holdfast.lock.spi.Tls;
import java.io.Closeable;
import java.io.IOException;
import java.net.Socket;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import org.jspecify.annotations.Nullable;

/**
 * Lets Connector/J use the PEM files of {@link Tls} in place of password-protected key store files, and lets it close
 * a TLS connection without waiting for the server. Connector/J instantiates this class by name.
 */
@SuppressWarnings("TypeParameterUnusedInFormals") // required by Connector/J's interface
public final class TlsSocketFactory extends StandardSocketFactory {
    /** The connection property that holds the key of a registered context, or is empty for the driver's own TLS. */
    public static final String CONTEXT = "holdfastTlsContext";

    private static final Map<String, Tls> CONTEXTS = new ConcurrentHashMap<>();

    private String contextKey = "";

    /** Creates a factory for one connection. */
    public TlsSocketFactory() {}

    /** Registers a context and returns its key, for use as the property {@link #CONTEXT}. */
    public static String register(Tls context) {
        String key = UUID.randomUUID().toString();
        CONTEXTS.put(key, context);
        return key;
    }

    /** Removes the context that has this key. */
    public static void unregister(String key) {
        CONTEXTS.remove(key);
    }

    @Override
    public <T extends Closeable> T connect(String host, int port, PropertySet properties, int loginTimeout)
            throws IOException {
        RuntimeProperty<String> key = properties.getStringProperty(CONTEXT);
        contextKey = key.getValue();
        return super.connect(host, port, properties, loginTimeout);
    }

    /**
     * Closing an {@link SSLSocket} shuts down the output, and then waits for a blocked read or reads once itself. On a
     * silent server, either would take the whole socket timeout.
     */
    @Override
    protected Socket createSocket(PropertySet properties) {
        return new Socket() {
            @Override
            public void shutdownOutput() throws IOException {
                super.shutdownOutput();
                if (!isInputShutdown()) {
                    shutdownInput();
                }
            }
        };
    }

    @Override
    public <T extends Closeable> T performTlsHandshake(SocketConnection connection, ServerSession session)
            throws IOException {
        return performTlsHandshake(connection, session, null);
    }

    @Override
    public <T extends Closeable> T performTlsHandshake(
            SocketConnection connection, ServerSession session, @Nullable Log log) throws IOException {
        return contextKey.isEmpty() ? super.performTlsHandshake(connection, session, log) : handshake();
    }

    @SuppressWarnings("unchecked") // Connector/J's interface lets the caller choose the type
    private <T extends Closeable> T handshake() throws IOException {
        Tls tls = CONTEXTS.get(contextKey);
        if (tls == null) {
            throw new IOException("the lock client is closed");
        }
        SSLSocket secured = (SSLSocket) tls.context().getSocketFactory().createSocket(rawSocket, host, port, true);
        sslSocket = secured;
        if (tls.verifiesHost()) {
            SSLParameters parameters = secured.getSSLParameters();
            parameters.setEndpointIdentificationAlgorithm("HTTPS");
            secured.setSSLParameters(parameters);
        }
        secured.startHandshake();
        return (T) secured;
    }
}
